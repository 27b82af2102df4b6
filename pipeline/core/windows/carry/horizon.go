package carry

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file says how far back the carry (the last sample of each series) knows its series, and removes the series
// that it no longer has to know. All times are event times in ns.
//
// How far back it knows them matters for the first sample of a counter. That sample may count in full, as growth from
// 0, only if the counter is really new, and not merely one that the table has never seen or has forgotten.
//
// A series is silent if it has had no sample for max_gap. It is still remembered for much longer, so that a meter which
// comes back after weeks loses no growth. Silent series leave the table in two steps:
//
//  1. LimitSilent drops the oldest ones if there are too many. It only moves a boundary, the horizon, up to which Last
//     ignores samples. So an aborted commit can take the step back.
//  2. Expire frees the memory of the series that are dropped or too old, after a commit.

// MaxSilent is how many silent series a table keeps.
const MaxSilent = 100_000

// horizon says which samples a table may lack.
type horizon struct {
	// firstSampleTime is the time of the first sample of any counter that the table has seen. It is None if there was
	// none, or if no result depends on it.
	firstSampleTime int64
	// droppedThrough is the latest sample that is dropped. All samples up to it count as gone, although their series may
	// still be in the table. Its time is None if nothing was dropped.
	droppedThrough sampleAge
}

var noHorizon = horizon{firstSampleTime: stream.None, droppedThrough: sampleAge{time: stream.None}}

// sampleAge orders the samples of all series from the oldest to the latest. The key of the series breaks ties, so that
// an exact number of series can be dropped even if many have the same time.
type sampleAge struct {
	time int64
	key  string
}

// compare returns a negative number if a is older than b, and a positive one if it is later.
func (a sampleAge) compare(b sampleAge) int {
	if a.time != b.time {
		return cmp.Compare(a.time, b.time)
	}
	return cmp.Compare(a.key, b.key)
}

// First returns the time since which the table has seen all samples of counters, or None if that is not known.
func (t *Table) First() int64 { return t.horizon.firstSampleTime }

// Begin sets the time that First returns. Like Set, it is provisional until Keep or Discard is called.
func (t *Table) Begin(firstSampleTime int64) { t.horizon.firstSampleTime = firstSampleTime }

// Dropped returns the time of the latest sample that LimitSilent has dropped, or None.
func (t *Table) Dropped() int64 { return t.horizon.droppedThrough.time }

// Last returns the last sample of a series in a column. Unlike Series.Last, it also reports false if the sample has
// been dropped.
func (t *Table) Last(s *Series, column int) (functions.Point, bool) {
	p, ok := s.Last(column)
	return p, ok && sampleAge{p.Time, s.Key}.compare(t.horizon.droppedThrough) > 0
}

// LimitSilent drops the oldest silent series, so that at most limit of them are left. A series counts as silent if it
// has no sample after silentThrough.
//
// It is called for each window, so that results depend neither on how windows are grouped into commits nor on other
// shards. Expire frees the memory later.
func (t *Table) LimitSilent(silentThrough int64, limit int) {
	if len(t.series) <= limit {
		return
	}
	silent := 0
	t.eachSilent(silentThrough, func(sampleAge) { silent++ })
	excess := silent - limit
	if excess <= 0 {
		return
	}

	// Find the excess oldest series without sorting all of them. Candidates are collected until there are twice as many
	// as needed, and then the later half is thrown out. No series that is later than bound can be among the oldest.
	oldest := make([]sampleAge, 0, 2*excess)
	bound := sampleAge{time: silentThrough + 1}
	keepOldest := func() {
		slices.SortFunc(oldest, sampleAge.compare)
		oldest = oldest[:excess]
		bound = oldest[excess-1]
	}
	t.eachSilent(silentThrough, func(age sampleAge) {
		if age.compare(bound) > 0 {
			return
		}
		oldest = append(oldest, age)
		if len(oldest) == cap(oldest) {
			keepOldest()
		}
	})
	keepOldest()
	t.horizon.droppedThrough = bound
}

// eachSilent calls visit with the age of the latest sample of each series that has none after silentThrough. It leaves
// out the series that are dropped already, and those without any sample, which a discarded commit leaves behind.
func (t *Table) eachSilent(silentThrough int64, visit func(sampleAge)) {
	for _, s := range t.series {
		age := sampleAge{s.Newest(), s.Key}
		if age.time <= silentThrough && age.compare(t.horizon.droppedThrough) > 0 && age.time != stream.None {
			visit(age)
		}
	}
}

// Size estimates the memory of the table in values of 8 bytes, to be compared with max_samples. It leaves out the
// series that Expire has found silent, since LimitSilent bounds those.
func (t *Table) Size() int64 { return t.size }

// Expire removes each series whose latest sample is dropped or is before removeBefore. It marks a series as silent if
// its latest sample is before silentBefore, and counts Size anew without these. The table must have no uncommitted
// changes. The engine counts back from the start of the first window that is not final. silentBefore is max_gap before
// it, and removeBefore is as far before it as series are remembered.
//
// Expire walks through all series. To save that work, it does nothing until removeBefore has advanced by the duration
// slack since the last walk. No result depends on when it runs, because readers check the times of samples themselves.
func (t *Table) Expire(removeBefore, silentBefore, slack int64) {
	sweptRecently := t.sweptBefore != stream.None && removeBefore-t.sweptBefore < slack
	if sweptRecently {
		return
	}
	t.sweptBefore = removeBefore
	t.size = 0
	t.series = slices.DeleteFunc(t.series, func(s *Series) bool {
		newest := s.Newest()
		s.silent = newest < silentBefore // a series without samples has None, which is before any time
		if !s.silent {
			t.size += s.size()
		}
		return newest < removeBefore || sampleAge{newest, s.Key}.compare(t.horizon.droppedThrough) <= 0
	})
}
