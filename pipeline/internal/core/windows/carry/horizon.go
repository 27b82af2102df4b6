package carry

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file says how far back a table knows its series, and removes those that it no longer has to know.

// MaxSilent is how many silent series a table keeps.
const MaxSilent = 100_000

// horizon is what a table may lack.
type horizon struct {
	firstSampleTime int64     // the time of the first sample of a counter; None: there was none, or it does not matter
	droppedThrough  sampleAge // samples up to this age are dropped, though their series may still be in the table
}

var noHorizon = horizon{stream.None, sampleAge{time: stream.None}}

// sampleAge orders the samples of all series.
type sampleAge struct {
	time int64
	key  string
}

func (a sampleAge) compare(b sampleAge) int {
	if a.time != b.time {
		return cmp.Compare(a.time, b.time)
	}
	return cmp.Compare(a.key, b.key)
}

// First is the time from which on the table has seen all samples of counters, or None.
func (t *Table) First() int64 { return t.horizon.firstSampleTime }

// Begin sets First, until the change is kept or discarded.
func (t *Table) Begin(first int64) { t.horizon.firstSampleTime = first }

// Dropped is the time of the latest sample that LimitSilent has dropped, or None.
func (t *Table) Dropped() int64 { return t.horizon.droppedThrough.time }

// Last returns the last sample of a series in a column, if the table still has one.
func (t *Table) Last(s *Series, column int) (functions.Point, bool) {
	p, ok := s.Last(column)
	return p, ok && sampleAge{p.Time, s.Key}.compare(t.horizon.droppedThrough) > 0
}

// LimitSilent drops the oldest of the series that have no sample after a time, if there are more than most. It is called
// for each window, so results depend neither on commits nor on other shards. Expire frees the memory later.
func (t *Table) LimitSilent(through int64, most int) {
	if len(t.series) <= most {
		return
	}
	excess := -most
	t.eachSilent(through, func(sampleAge) { excess++ })
	if excess <= 0 {
		return
	}
	oldest, bound := make([]sampleAge, 0, 2*excess), sampleAge{time: through + 1}
	cut := func() {
		slices.SortFunc(oldest, sampleAge.compare)
		oldest, bound = oldest[:excess], oldest[excess-1]
	}
	t.eachSilent(through, func(a sampleAge) {
		if a.compare(bound) > 0 {
			return
		}
		if oldest = append(oldest, a); len(oldest) == cap(oldest) {
			cut()
		}
	})
	cut()
	t.horizon.droppedThrough = bound
}

func (t *Table) eachSilent(through int64, visit func(sampleAge)) {
	for _, s := range t.series {
		if a := (sampleAge{s.Newest(), s.Key}); a.time <= through && a.compare(t.horizon.droppedThrough) > 0 && a.time != stream.None {
			visit(a)
		}
	}
}

// Size is about how many values of 8 bytes the table takes, without the series that Expire has found silent.
func (t *Table) Size() int64 { return t.size }

// Expire removes the series whose samples are all dropped or before a time, and notes those as silent whose samples are
// all before another. It does nothing if it has done so less than slack earlier. No result depends on that, since
// readers look at the times. Nothing may be uncommitted.
func (t *Table) Expire(before, silentBefore, slack int64) {
	if t.sweptBefore != stream.None && before-t.sweptBefore < slack {
		return
	}
	t.sweptBefore, t.size = before, 0
	t.series = slices.DeleteFunc(t.series, func(s *Series) bool {
		newest := s.Newest()
		if s.silent = newest < silentBefore; !s.silent {
			t.size += s.size()
		}
		return newest < before || sampleAge{newest, s.Key}.compare(t.horizon.droppedThrough) <= 0
	})
}
