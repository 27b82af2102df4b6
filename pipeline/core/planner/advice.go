package planner

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file says what to write in a source so that numbers are aggregated.

// additions are what a source lacks.
type additions struct {
	source          *Source
	fields, exclude []string
	booleans        bool
	derive          []advice.Edit
	names           map[string]bool // of the results that it adds
	replaced        [2]string       // the names of the first field that a derived one replaces, and of that one
}

// Limits of one advice. Records of plain JSON may have only 1,000 fields with operations.
const (
	maxItems   = 20
	maxAdvised = 500
)

// advise says what to write for some numbers, as far as the limits allow.
func (c *Coverage) advise(places []*place) additions {
	a := c.noAdditions()
	rest := c.adviseWhole(&a, places)
	return c.adviseSingly(a, rest)
}

func (c *Coverage) noAdditions() additions {
	return additions{source: c.source, names: map[string]bool{}}
}

// adviseSingly adds names, ranges, globs into objects and derived fields.
func (c *Coverage) adviseSingly(a additions, places []*place) additions {
	globs, room := c.globs(places), maxAdvised
	for _, at := range places {
		l := at.leaf
		switch glob := globOf(l); {
		case globs[glob] > 0 && slices.Contains(a.fields, glob):
		case len(a.fields)+len(a.derive) == maxItems || room <= 0 || l.Unreadable:
		case globs[glob] > 0 && globs[glob] <= room:
			a.fields, room = append(a.fields, glob), room-globs[glob]
		case !nameable(l) || c.harms(at):
		case c.listable(at) && (at.taken || !a.names[c.source.result(l.First())]):
			item, n := within(l, room)
			a.fields, room, a.names[c.source.result(l.First())] = append(a.fields, item), room-n, true
		default:
			a.addDerived(at, c.names)
		}
	}
	return a
}

// harms reports whether each way to name a number would lose other records: if they have an object
// there, if some schemas have an array in its place, or a single number in place of its array or record, or if some have a string there and others
// a boolean, which number(x) does not take.
func (c *Coverage) harms(at *place) bool {
	if c.plain() {
		return c.nests[at.leaf.Name()]
	}
	for n := 1; n < len(at.leaf.Steps); n++ {
		outer := c.byName[stream.Leaf{Steps: at.leaf.Steps[:n]}.Name()]
		if outer != nil && outer.has(stream.LeafPlain) {
			return true
		}
	}
	isArrayElsewhere := c.byName[at.leaf.Name()+"[]"] != nil
	return isArrayElsewhere || at.has(stream.LeafString) && at.has(stream.LeafBoolean)
}

// listable reports whether fields can list a number without harm. It must not make records bad, and
// its results need names of their own. Where a string has held a number, the next one may be "N/A", and few records
// are looked at. Only in an array is that risk taken, since a derived field has but one element.
func (c *Coverage) listable(at *place) bool {
	hasStrings := at.has(stream.LeafWord, stream.LeafString, stream.LeafMixed) || at.has(stream.LeafQuoted) && !at.leaf.InArray()
	return !hasStrings && (at.taken || !c.names[c.source.result(at.leaf.First())])
}

// globs returns the globs that can stand for plain numbers in objects, and how many each takes. In
// plain JSON a glob is better than a path, since other values there do not make a record bad.
func (c *Coverage) globs(places []*place) map[string]int {
	globs, by := map[string]int{}, map[string]bool{}
	for _, at := range places {
		glob, name := globOf(at.leaf), c.source.result(at.leaf.First())
		if itself, _ := c.reach(at.leaf); itself || c.names[name] || by[name] {
			globs[glob] = -len(places) // it would take too much, or it is there already
		}
		globs[glob]++
		by[name] = true
	}
	delete(globs, "")
	return globs
}

// globOf returns the glob that takes a leaf and its neighbours, or "" if none does.
func globOf(l stream.Leaf) string {
	last := len(l.Steps) - 1
	in := stream.Leaf{Steps: l.Steps[:last]}
	_, key := mapOf(l)
	isReached := last > 0 && nameable(in) && !strings.Contains(l.Steps[last].Key, ".") && stream.CanJoin(l.Name())
	if l.Kind != stream.LeafPlain || l.InArray() || key != "" || !isReached {
		return ""
	}
	return in.Name() + ".*"
}

// nameable reports whether a path can be written for a leaf, which is no glob.
func nameable(l stream.Leaf) bool {
	odd := func(s stream.Step) bool { return !s.Array && (s.Key == "" || strings.ContainsAny(s.Key, `*?[]\`)) }
	return !slices.ContainsFunc(l.Steps, odd) && l.Steps[0].Key != metaKey && stream.CanJoin(l.Name())
}

// within returns the range of at most so many of a leaf's elements, and their number.
func within(l stream.Leaf, most int) (item string, n int) {
	l.Steps, n = slices.Clone(l.Steps), 1
	for i, s := range slices.Backward(l.Steps) {
		if s.Array && s.To > 0 {
			l.Steps[i].To = min(s.To, s.From+most/n)
			n *= l.Steps[i].To - s.From
		}
	}
	return l.Range(), n
}

// addDerived adds a derived field with a number's value. It replaces a field that is partial.
func (a *additions) addDerived(at *place, taken map[string]bool) {
	name := stream.AvroName(strings.ReplaceAll(at.leaf.First(), "]", "")) + "_number"
	for a.names["_"+name] || taken["_"+name] {
		name += "_"
	}
	text := a.source.reference(at.leaf)
	if at.has(stream.LeafWord, stream.LeafQuoted, stream.LeafMixed, stream.LeafString) {
		text = "number(" + text + ")"
	}
	a.derive, a.names["_"+name] = append(a.derive, advice.Set(a.source.Spec.Path+".derive."+name, text)), true
	if at.taken {
		a.exclude = append(a.exclude, at.leaf.First())
		a.replaced = cmp.Or(a.replaced, [2]string{a.source.rename(stream.Field{Path: at.leaf.First()}).Name, name})
	}
}

var identifier = regexp.MustCompile(`^[\pL_$][\pL\pN_]*$`)

// reference returns how an expression names the first element of a leaf.
func (s *Source) reference(l stream.Leaf) (text string) {
	for _, step := range l.Steps {
		switch {
		case step.Array:
			text += fmt.Sprintf("[%d]", step.From)
		case identifier.MatchString(step.Key):
			text += "." + step.Key
		default:
			text += "[" + strconv.Quote(step.Key) + "]"
		}
	}
	if tree, err := Parser(spec.Window{}).Parse(text[1:]); err == nil {
		if path, _ := tree.Field(); path == l.First() { // and no keyword
			return text[1:]
		}
	}
	return strings.TrimSuffix(stream.Outer+s.Spec.Within, ".") + text
}

// edits returns the settings to write. Lists are complete: a source that gets fields no longer takes
// the other numbers at the top.
func (a additions) edits() (all []advice.Edit) {
	s := a.source.Spec
	if have := s.Fields; len(a.fields) > 0 {
		if len(have) == 0 {
			have = []string{"*"}
		}
		all = append(all, advice.Set(s.Path+".fields", once(slices.Concat(have, a.fields))))
	}
	if a.booleans {
		all = append(all, advice.Set(s.Path+".booleans", true))
	}
	all = append(all, a.derive...)
	if len(a.exclude) > 0 {
		all = append(all, advice.Set(s.Path+".exclude_fields", slices.Concat(s.ExcludeFields, a.exclude)))
	}
	return all
}
