package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/verify/truncation"
)

// This file judges which windows are skipped because logs have lost their first records. It goes by the records
// that were really removed. Package truncation says what a reader can be expected to see in the rest of a log.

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

// head returns the first records that a log has now, by their timestamps or by their event times.
func (j *judge) head(s *session, b *partitionModel, byEventTime bool) []truncation.Record {
	first := b.begin(j.w.now)
	last := max(first, min(first+truncation.HeadLength, b.stable(j.w.now)))
	var kept []truncation.Record
	for _, e := range b.entries[first:last] {
		at := e.stamp
		readable := e.what == record || e.what == garbage
		if byEventTime && j.s.timed(b.id.Topic) {
			at = e.time
			readable = e.what == record && j.w.knows(e.schema)
		}
		if readable {
			kept = append(kept, truncation.Record{Time: at, Straggler: at < e.at-stragglerAge/2})
		}
	}
	return truncation.Head(kept, j.latestClock(s))
}

// mayBeSkipped returns the end of the last window that a session may skip because of a partition, or none. That is
// a window which has really lost a record, or one that the rest of the log gives a reason to doubt.
func (j *judge) mayBeSkipped(s *session, b *partitionModel) int64 {
	first := b.begin(j.w.now)
	if first == 0 {
		return none
	}
	grace, clock := int64(j.s.spec.Window.Grace), j.latestClock(s)
	latest := truncation.Doubtful(j.head(s, b, false), grace, clock)
	if byEventTime := j.head(s, b, true); len(byEventTime) > 0 {
		latest = max(latest, truncation.Doubtful(byEventTime, grace, clock))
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
	// earlier is the shard if it has begun before. The records that it has not read then have been judged then, as far as
	// they were in windows that it kept.
	earlier *shardModel
	// oldCells has the partitions whose windows continue across an edit of a table, with a warning.
	oldCells []*partitionModel
}

// checkCut checks that no window is kept although the logs show that it may have lost a record, and one really was
// removed. It also counts what the decision has cost.
func (j *judge) checkCut(s *session, c cut) {
	if !c.resumes && !slices.ContainsFunc(c.books, func(b *partitionModel) bool { return b.begin(j.w.now) > 0 }) {
		return
	}
	complete := map[int64]bool{} // by the ends of the windows that have records
	for _, b := range c.books {
		for o := b.begin(j.w.now); o < b.high(j.w.now); o++ {
			if e := &b.entries[o]; j.counts(s, b, e) {
				for _, end := range j.windowsOf(j.s.when(b.id.Topic, e), c.wanted) {
					complete[end] = true
				}
			}
		}
	}
	for _, b := range c.books {
		for _, end := range j.checkRemoved(s, b, c) {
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

// checkRemoved judges the windows that have lost records of one partition, and returns their ends.
func (j *judge) checkRemoved(s *session, b *partitionModel, c cut) (ends []int64) {
	evident := truncation.Evident(j.head(s, b, true))
	for o := range b.begin(j.w.now) {
		e := &b.entries[o]
		// A removed record may have been a duplicate. Once a filter has lost rows, their identities are gone,
		// and the judge only knows which of them were copies.
		mayBeDuplicate := e.copied && (e.n == 0 || len(j.originals(b, o, false)) > 0)
		wasRefused := e.future.refused() // It was in no result, although the clock may have reached it since.
		if !j.counts(s, b, e) || mayBeDuplicate || wasRefused {
			continue
		}
		if slices.Contains(c.oldCells, b) && !c.earlier.holds(e) {
			continue // It did not count under the old table, and may stay out.
		}
		judgedBefore := c.earlier != nil && o < b.first && c.earlier.keeps(b, e)
		for _, end := range j.windowsOf(j.s.when(b.id.Topic, e), c.wanted) {
			ends = append(ends, end)
			if start := end - j.size(); end > c.skipped && start <= evident && !judgedBefore {
				j.violate("%v: window %s is not skipped, although it has lost offset %d and the log begins at %s", b.id, j.w.clockTime(start), o, j.w.clockTime(evident))
			}
		}
	}
	return ends
}

// holds reports whether an open window has a record.
func (l *shardModel) holds(e *entry) bool {
	return slices.ContainsFunc(l.windows, func(w *window) bool {
		return slices.ContainsFunc(w.samples, func(s sample) bool { return s.e == e })
	})
}

// keeps reports whether a record is in a window that the shard has not skipped, under the spec of its last commit.
func (l *shardModel) keeps(b *partitionModel, e *entry) bool {
	return l.script.pane(l.script.when(b.id.Topic, e))+int64(l.script.spec.Window.Size) > l.skipped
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
				// rollupJudge lowers Closed if it has judged a skip itself, and only Skipped shows that skip then.
				c.skipped = max(c.skipped, pos.Checkpoint.Closed, pos.Checkpoint.Skipped)
				// A shard goes on even if all its committed topics were recreated. A partition then joins it, so the
				// windows that may lack records are named, and not skipped.
				if j.hasOffsets(l) && pos.Partial != 0 {
					c.skipped = max(c.skipped, pos.Partial)
				}
			case pos.Committed && pos.Takeover != nil && pos.Snapshot == nil:
				c.earlier = l
				if j.w.keepsOldCells(&pos) {
					c.oldCells = append(c.oldCells, b)
				}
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
		j.checkCut(s, c)
	}
}

// hasOffsets reports whether the group has an offset of a shard, which may be that of an earlier topic.
func (j *judge) hasOffsets(l *shardModel) bool {
	return slices.ContainsFunc(l.books, func(b *partitionModel) bool {
		_, has := j.w.group.offsets[b.id]
		return has
	})
}
