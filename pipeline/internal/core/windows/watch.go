package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/symptoms"
)

// This file shows the samples of counters and gauges to checks, which change no result.

// Show gives the rows that Accumulate has just taken to the series that are watched.
func (cs *Store) Show(to *symptoms.Shard, p *Panes, b *stream.Batch, rows Selection) {
	r, d := cs.programs[p.Source], &cs.grouper
	evaluated := symptoms.Batch{Batch: b, Source: p.Source, Inputs: r.columns}
	if len(r.groups) == 0 {
		if s := to.Series("", new(symptoms.Mark), groupValuesOf); s != nil {
			s.Add(evaluated, rows.listedIn(&d.sortedRows))
		}
		return
	}
	from := 0
	for i, l := range d.ranges {
		if g := d.runGroups[i]; !to.Passes(g.watchVerdict) {
			if s := to.Series(string(g.id), &g.watchVerdict, groupValuesOf); s != nil {
				s.Add(evaluated, d.sortedRows[from:l.end])
			}
		}
		from = l.end
	}
}

func groupValuesOf(key string) []stream.GroupValue { return groupID(key).values() }

// listedIn lists the rows, in the memory of room.
func (s Selection) listedIn(room *[]int32) []int32 {
	*room = resize(*room, s.Length())
	for k := range *room {
		(*room)[k] = int32(s.At(k))
	}
	return *room
}

// HeldValues is how many values a batch would add to what integral and time_weighted_mean keep.
func (cs *Store) HeldValues(source int, b *stream.Batch) (n int64) {
	cs.Evaluate(source, b)
	rows := cs.Passing(source, 0, len(b.Offsets))
	for input, column := range cs.programs[source].columns {
		if column == nil || !slices.Contains(cs.plan.KindsOf(input), functions.Held) {
			continue
		}
		for k := range rows.Length() {
			if !missing(column[rows.At(k)]) {
				n += 2 // with its time
			}
		}
	}
	return n
}
