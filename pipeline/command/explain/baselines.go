package explain

import (
	"cmp"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the baselines: the samples that are not counted in the selected results, but from which their counters
// and gauges continue.
//
// Usually that is the last sample of each series before the window. But a lookup table can also move a device from one
// group to another, which then continues from the last sample in the old group. A stay is a run of samples in one group.
// For the group B and a window from 10:
//
//	time       0    5    10   20   30   40   50
//	group      B    B    B    A    A    B    B
//	stay       1    1    2    3    3    4    4
//	baseline        yes            yes
//
// A held value does not move with its device. It ends with the first sample in the next group, here at 20, so that sample
// is shown without its values instead.
//
// Only a few samples before the window are kept, so memory grows with the series and their moves, and not with the rows.

// mostBaselines is how many earlier samples are shown of a counter that drops near the start of the window. The last one
// alone may be a glitch, such as the 0 in 100, 110, 0, 120.
const mostBaselines = 5

// track identifies the samples that one device has of one input. Each input has its own baseline, since rows may lack it.
type track struct {
	sink   string
	device string // the values of group_by and series that come from no table
	input  int    // one of the plan's own inputs, or -1 for a field of operations
	field  string
}

// sample is a counted row that has a value for a track.
type sample struct {
	position
	time  int64
	value float64
	owner owner
}

func (s sample) compare(o sample) int {
	return cmp.Or(cmp.Compare(s.time, o.time), s.partition.Compare(o.partition), cmp.Compare(s.offset, o.offset), cmp.Compare(s.nth, o.nth))
}

type stay struct{ first, last sample }

// history has the samples of a track that can be baselines.
type history struct {
	before []sample // the last ones before the window, in order
	within []stay
	names  []string // the values that make up a sample

	// These say which kinds of function read the track.
	isDifference, isCounter, isHeld bool
}

// noteSamples adds the counted rows of a batch to the histories of their tracks. inputs has their numbers.
func (e *explainer) noteSamples(b *batch, inputs [][]float64, counted []int) {
	for input, numbers := range inputs {
		if numbers == nil || !e.plan.FollowsSamples(input) {
			continue
		}
		t := track{sink: b.sink, input: input}
		var names []string
		if input < len(e.plan.Inputs) {
			names = e.plan.NamesInInput(b.source, input)
		} else {
			i := slices.IndexFunc(b.Fields, func(f stream.Field) bool { return f.Input == input })
			if i < 0 { // The field has had only numeric strings.
				continue
			}
			t = track{sink: b.sink, input: -1, field: b.source.ShownName(b.Fields[i].Path)}
			names = []string{t.field}
		}
		gap := e.plan.MaxGap
		isDifference, isCounter := e.plan.DifferencesOf(input)
		if isDifference {
			gap = e.plan.DifferenceGap
		}
		for _, row := range counted {
			if math.IsNaN(numbers[row]) || e.window.start-b.Times[row] > gap {
				continue
			}
			t.device = b.deviceOf(row)
			if e.histories[t] == nil {
				e.histories[t] = &history{names: names, isDifference: isDifference, isCounter: isCounter, isHeld: e.plan.HoldsSamples(input)}
			}
			s := sample{b.positionOf(row), b.Times[row], numbers[row], e.ownerOf(b.sink, b.groupOf(row))}
			e.histories[t].add(s, e.window.start)
		}
	}
}

func (b *batch) deviceOf(row int) string {
	var key []byte
	for part, column := range b.source.Groups {
		if b.plan.Moving == nil || !b.plan.Moving[part] {
			key = stream.AppendElementText(key, b.groupValue(column, row))
		}
	}
	return string(key)
}

func (h *history) add(s sample, windowStart int64) {
	if s.time < windowStart {
		i, _ := slices.BinarySearchFunc(h.before, s, sample.compare)
		h.before = slices.Insert(h.before, i, s)
		h.before = slices.Delete(h.before, 0, max(len(h.before)-mostBaselines, 0))
		return
	}
	// Partitions are read in turns, so a sample continues the last stay in its own partition.
	i := len(h.within) - 1
	for i >= 0 && h.within[i].last.partition != s.partition {
		i--
	}
	switch {
	case i < 0 || h.within[i].last.owner != s.owner:
		h.within = append(h.within, stay{s, s})
	case s.compare(h.within[i].last) > 0:
		h.within[i].last = s
	case s.compare(h.within[i].first) < 0:
		h.within[i].first = s
	}
}

// earlier returns the samples before the window that explain its first step. The stays must be sorted.
func (h *history) earlier() []sample {
	around := slices.Clone(h.before)
	if len(h.within) > 0 {
		around = append(around, h.within[0].first)
	}
	drops := !slices.IsSortedFunc(around, func(a, b sample) int { return cmp.Compare(a.value, b.value) })
	if h.isCounter && drops {
		return h.before
	}
	return h.before[max(len(h.before)-1, 0):]
}

// findBaselines returns the baselines of the selected results, each with the names that make up its samples.
func (e *explainer) findBaselines() map[position][]string {
	baselines := map[position][]string{}
	show := func(s sample, names []string) { baselines[s.position] = append(baselines[s.position], names...) }
	for _, h := range e.histories {
		slices.SortFunc(h.within, func(a, b stay) int { return a.first.compare(b.first) })
		var previous *sample
		for _, s := range h.earlier() {
			if e.owners[s.owner] {
				show(s, h.names)
			}
			previous = &s
		}
		for _, next := range h.within {
			isOwn := e.owners[next.first.owner]
			hasMoved := previous != nil && e.owners[previous.owner] != isOwn
			if hasMoved && isOwn && h.isDifference {
				show(*previous, h.names)
			}
			if hasMoved && !isOwn && h.isHeld {
				show(next.first, nil)
			}
			if previous == nil || next.last.compare(*previous) > 0 {
				previous = &next.last
			}
		}
	}
	return baselines
}

// namesDevice reports whether a name identifies a device, whatever group it is in.
func (e *explainer) namesDevice(name string) bool {
	part := slices.IndexFunc(slices.Concat(e.plan.Spec.GroupBy, e.plan.Spec.Series), func(written string) bool {
		return written == name || written == name+stream.AllEntries
	})
	return part >= 0 && e.plan.Moving != nil && !e.plan.Moving[part]
}
