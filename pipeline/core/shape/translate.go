package shape

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
)

// This file matches the accumulators of a snapshot with those of the plan that reads it.

// Field is a field of the stored layout.
type Field struct {
	Meaning     Meaning
	Stored, Own int // its inputs. Own is negative if the plan computes no operations of it
}

// Translation says where the contents of stored group states go.
type Translation struct {
	Inputs    []Stored // by their numbers in the snapshot
	Fixed     int      // how many of them are the plan's. The others are stored without accumulators if they have no values
	MinSample int      // of the snapshot

	from  *Description
	own   Shape
	feeds []feed
	// Arrays is nil if the group states of the snapshot have none.
	Arrays *Arrays
}

// Arrays says where the arrays of stored group states go.
type Arrays struct {
	Numbers []int  // for each stored array, that of the plan; negative if the plan has no operations of it
	Element Stored // the accumulators of one position, whose only target has the number 0
}

// Marks returns those of the snapshot's description.
func (t *Translation) Marks() []byte { return t.from.Marks }

// Stored is an input of a snapshot.
type Stored struct {
	Kinds []functions.Kind
	To    []Target // none, if the plan no longer computes anything of it
}

// Target is an input of the plan that continues a stored one.
type Target struct {
	Input int
	Slots []int // for each stored accumulator, the input's own; -1: none
}

// feed says which stored accumulator one of the plan continues.
type feed struct {
	own, stored Accumulator
	found       bool
}

// Translate matches a snapshot with a plan's own shape. inputs is how many inputs the stored layout has. arrays is
// Arrays.Numbers.
func Translate(from *Description, inputs int, own Shape, fields []Field, arrays []int) *Translation {
	t := &Translation{Fixed: len(from.Inputs), MinSample: from.MinSample, from: from, own: own, Inputs: make([]Stored, inputs)}
	if from.HasArrays {
		t.Arrays = &Arrays{Numbers: arrays, Element: elementOf(from.Kinds, own.Kinds)}
	}
	byMeaning := map[Meaning][]int{}
	for i := range t.Inputs {
		switch {
		case i < t.Fixed:
			t.Inputs[i].Kinds = from.Inputs[i].Kinds
			if !from.holdsRests(i) {
				byMeaning[from.Inputs[i].Meaning] = append(byMeaning[from.Inputs[i].Meaning], i)
			}
		case !from.Rests || (i-t.Fixed)%2 == 0:
			t.Inputs[i].Kinds = from.Kinds
		}
	}
	for _, f := range fields {
		byMeaning[f.Meaning] = append(byMeaning[f.Meaning], f.Stored)
	}
	for i, in := range own.Inputs {
		if !own.holdsRests(i) {
			t.match(i, in, byMeaning[in.Meaning])
		}
	}
	for _, kind := range own.Kinds { // also of the fields that come later: the snapshot would have had these
		t.feeds = append(t.feeds, feed{Accumulator{Fields, kind}, Accumulator{Fields, kind}, slices.Contains(from.Kinds, kind)})
	}
	for _, f := range fields {
		if f.Own >= len(own.Inputs) {
			t.match(f.Own, Input{Fields, own.Kinds, own.restsOf(f.Own)}, []int{f.Stored})
		}
	}
	return t
}

// elementOf matches the accumulators of one element of an array.
func elementOf(stored, own []functions.Kind) Stored {
	var slots []int
	for _, kind := range stored {
		slots = append(slots, slices.Index(own, kind))
	}
	return Stored{Kinds: stored, To: []Target{{Slots: slots}}}
}

// holdsRests reports whether an input of the plan has the rests of another.
func (s Shape) holdsRests(input int) bool {
	return input > 0 && slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.Rests == input })
}

// restsOf is the input that has the rests of an input, or 0.
func (s Shape) restsOf(input int) int {
	switch {
	case input < len(s.Inputs):
		return s.Inputs[input].Rests
	case s.Rests:
		return input + 1
	}
	return 0
}

// match connects an input of the plan to the stored ones that have the same values.
func (t *Translation) match(input int, in Input, candidates []int) {
	if len(candidates) > 0 {
		t.target(candidates[0], input) // a state that keeps its few records as they are has no accumulators
	}
	if i := slices.IndexFunc(candidates, func(c int) bool { return t.from.restsOf(c) > 0 }); i >= 0 && in.Rests > 0 {
		t.target(t.from.restsOf(candidates[i]), in.Rests)
	}
	for slot, kind := range in.Kinds {
		f := feed{own: Accumulator{in.Meaning, kind}}
		for _, c := range candidates {
			if at := slices.Index(t.Inputs[c].Kinds, kind); at >= 0 {
				t.target(c, input).Slots[at] = slot
				if f.stored, f.found = (Accumulator{Fields, kind}), true; c < t.Fixed {
					f.stored.Of = t.from.Inputs[c].Meaning
				}
				break
			}
		}
		if f.found || in.Meaning != Fields {
			t.feeds = append(t.feeds, f)
		}
	}
}

// target returns the connection from a stored input to one of the plan, which it adds the first time.
func (t *Translation) target(stored, input int) *Target {
	s := &t.Inputs[stored]
	i := slices.IndexFunc(s.To, func(to Target) bool { return to.Input == input })
	if i < 0 {
		i, s.To = len(s.To), append(s.To, Target{input, slices.Repeat([]int{-1}, len(s.Kinds))})
	}
	return &s.To[i]
}

// Inherits returns what the stored pane with a start has inherited, once the plan continues it.
func (t *Translation) Inherits(start int64) (is Inherited) {
	was := t.from.Panes[start]
	for _, f := range t.feeds {
		if (!f.found || slices.Contains(was.Lacks, f.stored)) && !slices.Contains(is.Lacks, f.own) {
			is.Lacks = append(is.Lacks, f.own)
		}
	}
	if gap := max(was.MaxGap, t.from.MaxGap); t.own.MaxGap > 0 && gap > t.own.MaxGap {
		is.MaxGap = gap
	}
	gainsCount := t.from.WithoutCount && !t.own.WithoutCount
	is.Narrow = t.own.Wide && (was.Narrow || !t.from.Wide || gainsCount)
	return is
}
