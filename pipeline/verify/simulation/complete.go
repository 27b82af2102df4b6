package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/verify/truncation"
)

// This file checks that no window is skipped without a reason when logs have lost their first records. A reason is a
// record that was really removed, or a doubt that the rest of the log gives (package truncation). A window that has lost
// records need not be skipped, as long as it carries a warning (warnings.go).

// stragglerAge is how long before its arrival a straggler is dated. Other records are at most hours behind.
const stragglerAge = 24 * 3600 * sec

// drawOutliers gives some truncated logs misleading first records: stragglers, or a record that is ahead of the clock.
func (s *script) drawOutliers(d dice) {
	for _, src := range s.sources {
		for _, t := range src.trims {
			s.plantOutliers(d, src, t.offset)
		}
	}
}

func (s *script) plantOutliers(d dice, src *source, from int64) {
	n, shift := 0, int64(0)
	switch d.IntN(10) {
	case 0, 1:
		n = 1 + d.IntN(3)
		shift = -stragglerAge
	case 2:
		n = 1
		shift = stragglerAge
	}
	for o := from; o < min(from+int64(n), int64(len(src.entries))); o++ {
		if e := &src.entries[o]; e.what == record {
			e.time = e.at + shift
			e.stamp = e.time
		}
	}
}

// latestClock is the latest time that a session can take a right clock to show.
func (j *judge) latestClock(s *session) int64 { return j.w.now + s.life.skew + 5*sec }

// head returns the timestamps or the event times of the first records that a log has now. It leaves out those that are
// ahead of the clock.
func (j *judge) head(s *session, b *partitionModel, byEventTime bool) []int64 {
	first := b.begin(j.w.now)
	last := max(first, min(first+truncation.FirstRecords, b.stable(j.w.now)))
	var kept []int64
	for _, e := range b.entries[first:last] {
		at := e.stamp
		readable := e.isData()
		if byEventTime && j.s.timed(b.id.Topic) {
			at = e.time
			readable = e.what == record && j.w.knows(e.schema)
		}
		if readable && at <= j.latestClock(s) {
			kept = append(kept, at)
		}
	}
	return kept
}

// mayBeSkipped returns the end of the last window that a session may skip because of a partition, or none. That is
// a window which has really lost a record, or one that the rest of the log gives a reason to doubt.
func (j *judge) mayBeSkipped(s *session, b *partitionModel) int64 {
	first := b.begin(j.w.now)
	if first == 0 {
		return none
	}
	grace, clock := int64(j.s.spec.Window.Grace), j.latestClock(s)
	latest := truncation.Doubted(j.head(s, b, false), grace, clock)
	if byEventTime := j.head(s, b, true); len(byEventTime) > 0 {
		latest = max(latest, truncation.Doubted(byEventTime, grace, clock))
	}
	latest = j.furthest(s, b, latest)
	for o := range first {
		e := &b.entries[o]
		// A record that max_future has accepted is really lost, even if it is still ahead of the clock.
		wasDecided := e.future.clock != 0 || slices.Contains(b.raised, o)
		wasAccepted := wasDecided && j.usable(b, o)
		if wasAccepted || j.counts(s, b, e) {
			latest = max(latest, j.s.when(b.id.Topic, e))
		}
	}
	return j.s.pane(latest) + j.size()
}

// counts reports whether a record belongs in the results of its windows.
func (j *judge) counts(s *session, b *partitionModel, e *entry) bool {
	return e.what == record && e.schema < firstUnknown && !j.ahead(s, b.id, *e) && j.passes(b.id.Topic, e)
}

// windowsOf returns the ends of the windows of a time that end after another.
func (j *judge) windowsOf(at, after int64) (ends []int64) {
	pane := j.s.pane(at)
	for end := pane + j.s.advance(); end <= pane+j.size(); end += j.s.advance() {
		if end > after {
			ends = append(ends, end)
		}
	}
	return ends
}

// cut is a decision on the windows of some partitions of a shard: of those that end after wanted, the ones that end
// by skipped are left out.
type cut struct {
	books           []*partitionModel
	wanted, skipped int64
	resumes         bool // the shard continues after its sink
}

// countCut counts what a decision has cost: the complete windows that it skips, and the incomplete ones that it keeps.
func (j *judge) countCut(s *session, c cut) {
	hasLostRecords := slices.ContainsFunc(c.books, func(b *partitionModel) bool { return b.begin(j.w.now) > 0 })
	if !c.resumes && !hasLostRecords {
		return
	}
	complete := map[int64]bool{} // by the ends of the windows that have records
	for _, b := range c.books {
		for _, end := range j.windowsWith(s, b, b.begin(j.w.now), b.high(j.w.now), c.wanted) {
			complete[end] = true
		}
	}
	for _, b := range c.books {
		for _, end := range j.windowsWith(s, b, 0, b.begin(j.w.now), c.wanted) {
			complete[end] = false
		}
	}
	var n truncation.Counts
	for end, isComplete := range complete {
		n.Add(isComplete, end <= c.skipped)
	}
	j.w.reached[completeWindow] += n.Complete
	j.w.reached[completeSkipped] += n.Skipped
	j.w.reached[shortKept] += n.Short
}

// windowsWith returns the ends of the windows that end after a time, and in which a record counts whose offset is in
// [from, to). An end is listed once for each such record.
func (j *judge) windowsWith(s *session, b *partitionModel, from, to, after int64) (ends []int64) {
	for offset := from; offset < to; offset++ {
		e := &b.entries[offset]
		if j.counts(s, b, e) {
			ends = append(ends, j.windowsOf(j.s.when(b.id.Topic, e), after)...)
		}
	}
	return ends
}

// checkCuts judges the positions of shards that begin, continue after their sinks, or are taken over by another spec.
func (j *judge) checkCuts(s *session, positions []checkpoint.Position) {
	for _, l := range j.ledgers {
		c := cut{wanted: l.closed, skipped: none, resumes: l.follows && !l.begun()}
		most := l.closed
		for _, pos := range positions {
			b := l.book(pos.Partition)
			switch {
			case b == nil:
				continue
			case !l.begun():
				c.wanted = max(c.wanted, j.unwanted(s, l, b))
				// rollupJudge lowers CommittedThrough if it has judged a skip itself, and only Skipped shows that skip then.
				c.skipped = max(c.skipped, pos.Checkpoint.CommittedThrough, pos.Checkpoint.Skipped)
				// A shard goes on even if all its committed topics were recreated. A partition then joins it, so the
				// windows that may lack records are named, and not skipped.
				if j.hasOffsets(l) && pos.Partial != 0 {
					c.skipped = max(c.skipped, pos.Partial)
				}
			case pos.Committed && pos.Takeover != nil && pos.Snapshot == nil:
				c.skipped = max(c.skipped, pos.Incomplete)
				most = max(most, j.mayBeSkipped(s, b))
			default:
				continue
			}
			c.books = append(c.books, b)
		}
		if l.begun() && c.skipped > most {
			j.violate("%s: the new spec skips windows to %s, and only those to %s may lack records", l.sink, j.w.clockTime(c.skipped), j.w.clockTime(most))
		}
		j.countCut(s, c)
	}
}

// hasOffsets reports whether the group has an offset of a shard, which may be that of an earlier topic.
func (j *judge) hasOffsets(l *shardModel) bool {
	return slices.ContainsFunc(l.books, func(b *partitionModel) bool {
		_, has := j.w.group.offsets[b.id]
		return has
	})
}
