package windows

import (
	"github.com/aggrun/aggrun/pipeline/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file shows the samples of counters and gauges to checks, which can warn but never change a result. Package
// serieschecks watches a limited number of series for signs that the spec does not fit its devices. A series is the samples
// of one counter or gauge, and is identified by the values of group_by and series.

// Show hands the rows that Accumulate has just taken to those of their series that watcher watches. It has to be called
// right after Accumulate, with the same partition, batch and rows, because it reads how that call has sorted the rows
// by series.
func (s *Store) Show(watcher *serieschecks.Shard, p *Panes, b *stream.Batch, rows Selection) {
	prog := s.programs[p.Source]
	gr := &s.grouper
	evaluated := serieschecks.Batch{Batch: b, Source: p.Source, Inputs: prog.columns}

	// Without group_by and series, all rows are of one series, whose key is "". There is no group that could remember a
	// verdict, and the grouper is not in use, so its memory is free for the list of rows.
	if len(prog.groups) == 0 {
		series := watcher.Series("", new(serieschecks.Mark), groupValuesOf)
		if series != nil {
			series.Add(evaluated, rows.listedIn(&gr.sortedRows))
		}
		return
	}

	// Each range has the rows of one series, which is a group of its own here. They are in gr.sortedRows, from the end
	// of the previous range on. The index of a range is also that of its group in gr.runGroups.
	from := 0
	for place, r := range gr.ranges {
		g := gr.index.detailsOf(gr.runGroups[place])
		knownUnwatched := watcher.Passes(g.watchVerdict)
		if !knownUnwatched {
			// This begins to watch the series if there is room. It returns nil if the series is not watched.
			series := s.watched(watcher, g)
			if series != nil {
				series.Add(evaluated, gr.sortedRows[from:r.end])
			}
		}
		from = r.end
	}
}

// watched returns what watcher knows of a series, or nil. A device that moves between groups is watched as one series,
// because that is how it is counted.
func (s *Store) watched(watcher *serieschecks.Shard, g *groupDetails) *serieschecks.Series {
	if s.plan.Moving == nil {
		return watcher.Series(string(g.id), &g.watchVerdict, groupValuesOf)
	}
	device := appendDevice(nil, s.plan.Moving, string(g.id))
	return watcher.Series(string(device), &g.watchVerdict, func(string) []stream.GroupValue { return g.id.values() })
}

// groupValuesOf returns the values of group_by and series that the key of a series consists of.
func groupValuesOf(key string) []stream.GroupValue { return groupID(key).values() }

// listedIn returns the selected rows as a list, even if they are a plain range. It uses the memory of *buf, which grows
// as needed.
func (sel Selection) listedIn(buf *[]int32) []int32 {
	*buf = resize(*buf, sel.Length())
	for k := range *buf {
		(*buf)[k] = int32(sel.At(k))
	}
	return *buf
}
