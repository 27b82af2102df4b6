package explain

import (
	"cmp"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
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
// All samples before the window form one stay, so memory grows with the series and their moves, and not with the rows.

// track identifies the samples that one device has of one input. Each input has its own baseline, since rows may lack it.
type track struct {
	sink   string
	device string // the values of group_by and series that come from no table
	input  int    // one of the plan's own inputs, or -1 for a field of operations
	field  string
}

// stay describes the last sample of a stay.
type stay struct {
	position
	time  int64
	owner owner
}

func (s stay) compare(o stay) int {
	return cmp.Or(cmp.Compare(s.time, o.time), s.partition.Compare(o.partition), cmp.Compare(s.offset, o.offset), cmp.Compare(s.nth, o.nth))
}

// history has the stays of a track.
type history struct {
	before *stay // nil if no earlier sample still holds
	within []stay
	names  []string // the values that make up a sample
}

// noteSamples adds the counted rows of a batch to the histories of their tracks. inputs has their numbers.
func (e *Explainer) noteSamples(b *batch, inputs [][]float64, counted []int) {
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
			t = track{sink: b.sink, input: -1, field: b.source.ShownName(b.Fields[i].Path)}
			names = []string{t.field}
		}
		gap := e.plan.MaxGap
		if isDifference, _ := e.plan.DifferencesOf(input); isDifference {
			gap = e.plan.DifferenceGap
		}
		for _, row := range counted {
			if math.IsNaN(numbers[row]) || e.window.start-b.Times[row] > gap {
				continue
			}
			t.device = b.deviceOf(row)
			if e.histories[t] == nil {
				e.histories[t] = &history{names: names}
			}
			sample := stay{b.positionOf(row), b.Times[row], e.ownerOf(b.sink, b.groupOf(row))}
			e.histories[t].add(sample, e.window.start)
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

func (h *history) add(sample stay, windowStart int64) {
	if sample.time < windowStart {
		if h.before == nil || sample.compare(*h.before) > 0 {
			h.before = &sample
		}
		return
	}
	// Partitions are read in turns, so a sample continues the last stay in its own partition.
	i := len(h.within) - 1
	for i >= 0 && h.within[i].partition != sample.partition {
		i--
	}
	if i < 0 || h.within[i].owner != sample.owner {
		h.within = append(h.within, sample)
	} else if sample.compare(h.within[i]) > 0 {
		h.within[i] = sample
	}
}

// findBaselines returns the baselines of the selected results, each with the names that make up its samples.
func (e *Explainer) findBaselines() map[position][]string {
	baselines := map[position][]string{}
	for _, h := range e.histories {
		previous := h.before
		if previous != nil && e.owners[previous.owner] { // A value holds even if the window has no further sample.
			baselines[previous.position] = append(baselines[previous.position], h.names...)
		}
		slices.SortFunc(h.within, stay.compare)
		for i, s := range h.within {
			if previous != nil && e.owners[s.owner] && !e.owners[previous.owner] {
				baselines[previous.position] = append(baselines[previous.position], h.names...)
			}
			previous = &h.within[i]
		}
	}
	return baselines
}

// namesDevice reports whether a name identifies a device, whatever group it is in.
func (e *Explainer) namesDevice(name string) bool {
	part := slices.IndexFunc(slices.Concat(e.plan.Spec.GroupBy, e.plan.Spec.Series), func(written string) bool {
		return written == name || written == name+stream.AllEntries
	})
	return part >= 0 && e.plan.Moving != nil && !e.plan.Moving[part]
}
