package serieschecks

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file takes the rows of a watched series.

// Series is one watched series.
type Series struct {
	shard         *Shard
	key           string
	values        []stream.GroupValue
	tracks        map[*argument]*track // nil once it is no longer watched
	ordered       []*track
	mayBeOld      bool  // it may have had rows before it was watched
	made          int   // tracks, ever
	first, newest int64 // times of rows
	spent         int64 // values that were looked at
}

// Batch is an evaluated batch.
type Batch struct {
	*stream.Batch
	Source int
	Inputs [][]float64 // the column of each input; nil if the source does not have it
}

// Add takes some rows of a batch, at least one.
func (s *Series) Add(b Batch, rows []int32) {
	s.cover(b.Times, rows)
	o := s.shard.Observer
	for _, a := range o.arguments {
		s.add(a, a.Input, b, rows)
	}
	for _, f := range b.Fields {
		for _, a := range o.argumentsOf(b.Source, f) {
			s.add(a, f.Input, b, rows)
		}
	}
	if s.spent > s.budget() {
		s.end()
	}
}

// budget is the series' share of the values. One that ends leaves its share of each second to the others, but not that
// of valuesAtFirst, which it has spent.
func (s *Series) budget() int64 {
	o := s.shard.Observer
	return int64(valuesAtFirst*s.places()/o.places) + valuesPerSecond*((s.newest-s.first)/second)/int64(len(o.watched))
}

func (s *Series) cover(times []int64, rows []int32) {
	for _, i := range rows {
		s.first, s.newest = earlier(s.first, times[i]), max(s.newest, times[i])
	}
	s.shard.first, s.shard.newest = earlier(s.shard.first, s.first), max(s.shard.newest, s.newest)
}

func earlier(known, t int64) int64 {
	if known == stream.None {
		return t
	}
	return min(known, t)
}

// add takes the values of one argument. Its track begins with its first value.
func (s *Series) add(a *argument, input int, b Batch, rows []int32) {
	column, t := b.Inputs[input], s.tracks[a]
	if column == nil {
		return
	}
	if s.spent += int64(len(rows)); t == nil {
		if !slices.ContainsFunc(rows, func(i int32) bool { return !missing(column[i]) }) || !s.takePlace() {
			return
		}
		t = newTrack(s, a, b)
		s.tracks[a], s.ordered = t, append(s.ordered, t)
	}
	var starts functions.Rows
	if at := a.plan.Starts; at != planner.Absent {
		starts.Starts = b.Inputs[at]
	}
	for _, i := range rows {
		t.waiting.Append(functions.Point{Time: b.Times[i], Value: column[i]}, starts.Mark(int(i)))
		if !missing(column[i]) {
			t.arrive(b.Partition, b.Times[i])
			t.hasLate = t.hasLate || b.Times[i] < s.shard.lateBefore
		}
	}
	t.added()
}

// takePlace reports whether there is room for another track. The first one has the place of its series.
func (s *Series) takePlace() bool {
	if s.made > 0 {
		if s.shard.places >= mostTracks {
			return false
		}
		s.shard.places++
	}
	s.made++
	return true
}

func (s *Series) places() int { return max(s.made, 1) }

// end judges what a series has shown, and stops watching it. It keeps its places, or another series as fast would
// take them.
func (s *Series) end() {
	for _, t := range s.ordered {
		t.show(t.sorted() / 2) // later samples may be those of only some partitions
		t.judge()
	}
	s.release()
}

func (s *Series) release() {
	if s.tracks == nil {
		return
	}
	o := s.shard.Observer
	s.tracks, s.ordered = nil, nil
	o.watched = slices.DeleteFunc(o.watched, func(other *Series) bool { return other == s })
	if o.keys[s.key]--; o.keys[s.key] == 0 {
		delete(o.keys, s.key)
	}
}

// longestName limits the name of a series in a message, bytes.
const longestName = 200

// seriesName is like host="a", port=1. It is "" if all records are one series.
func seriesName(plan *planner.Plan, values []stream.GroupValue) string {
	var parts []string
	names := plan.KeyNames()
	for i, name := range names {
		if !slices.Contains(names[i+1:], name) { // with without, the group is a part of the later value
			parts = append(parts, name+"="+string(values[i].AppendJSON(nil)))
		}
	}
	name := strings.Join(parts, ", ")
	if len(name) > longestName {
		return strings.ToValidUTF8(name[:longestName], "") + "..."
	}
	return name
}

func missing(v float64) bool { return v != v }
