package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file remembers which final windows lack late records, under updates.revise. The engine keeps no state of these
// windows. Instead, the owner of the worker computes them again from the source topics, in a revision run that goes on
// beside the worker:
//
//	a late row (noteLateRow) -> Unrevised -> BeginRevision -> a backfill of the shard -> EndRevision
//
// A shard is the set of partitions whose records are aggregated together, and its windows are final up to the event time
// committed-through. A pane is a stretch of event time that no window boundary divides, and each parameter pane is the
// event time at which one starts. In this file, a Gap stands for the windows that end in (From, To].
// plan.Pane rounds a time down to the start of its pane, which is also where a window ends. plan.FirstEnd and
// plan.LastEnd give the ends of the first and the last window that contain a pane.
//
// The range of unrevised windows is in the checkpoint, which is the metadata of a partition's committed offset. It gets
// there with the commit that passes the late record, and stays until a run has ended that began after the record was
// read. So it survives any crash. At worst a run is repeated, and finds nothing that differs.
//
// For example, take windows of 10 s that are final up to 60 s, and are all recent enough to be revised:
//
//	what happens                   all         sinceRunBegan
//	a late record of 24 s comes    (20, 30]    (20, 30]
//	a run begins for (20, 30]      (20, 30]    none
//	a late record of 47 s comes    (20, 50]    (40, 50]
//	the run ends                   (40, 50]    (40, 50]

// RevisionInterval is the least time from one round of revision runs to the next, in ns.
const RevisionInterval = int64(60e9)

// unrevisedRange is a range of windows that have to be revised. The zero value has none.
type unrevisedRange struct {
	Gap
	// since is the clock time at which the first of their late records was read. For a range from a checkpoint, it is
	// the time at which the partition was assigned.
	since int64
}

// with returns the smallest range that covers both.
func (r unrevisedRange) with(other unrevisedRange) unrevisedRange {
	return unrevisedRange{Gap: r.With(other.Gap), since: earliest(r.since, other.since)}
}

// earliest returns the earlier of two times. A time of 0 stands for none, so the other one is returned.
func earliest(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// unrevisedRanges says which windows lack late records of one partition.
type unrevisedRanges struct {
	// all covers the windows that no run has revised yet. It is stored in the checkpoint.
	all unrevisedRange
	// sinceRunBegan is the part of all that was added after the last run began. That run may miss these records.
	sinceRunBegan unrevisedRange
}

// restoreUnrevised returns the ranges of a partition that is assigned with a checkpoint at the clock time now. A run that
// is already under way did not begin with the stored range, so all of it counts as added since.
func (s *shard) restoreUnrevised(c *checkpoint.Checkpoint, now int64) unrevisedRanges {
	after, through := c.Unrevised() // Both are 0 if the checkpoint has no range.
	// A stored range is dropped if the spec no longer has updates.revise.
	if s.plan.Spec.Updates.Revise == 0 || through <= after {
		return unrevisedRanges{}
	}
	stored := unrevisedRange{Gap: Gap{From: after, To: through}, since: now}
	return unrevisedRanges{all: stored, sinceRunBegan: stored}
}

// revisableAfter returns an event time, or None: only windows that end after it may be replaced by a revision. Earlier
// ones were skipped, were written before the group lost its offsets, or have another basis. That means that they were
// written with other topics, rows, groups or another window size, so a revision would not compute the same thing.
func (s *shard) revisableAfter() int64 { return max(s.skippedThrough(), s.basis.since) }

// hasWindow reports whether any window ends in (g.From, g.To].
func (s *shard) hasWindow(g Gap) bool {
	return g.From < g.To && s.plan.FirstEnd(s.plan.Pane(g.From)) <= g.To
}

// recentWindows returns the final windows of a pane that ended less than updates.revise before the present batch came.
// The range may contain no window, and never does without revise.
func (s *shard) recentWindows(pane int64) Gap {
	revise := int64(s.plan.Spec.Updates.Revise)
	if revise == 0 {
		return Gap{}
	}
	return Gap{
		From: max(pane, s.scratch.now-revise), // scratch.now is the clock time of the present batch.
		To:   min(s.plan.LastEnd(pane), s.committedThrough),
	}
}

// revisableWindows returns those of the recent windows of a pane that a revision may replace, and whether there are any.
func (s *shard) revisableWindows(pane int64) (revisable Gap, found bool) {
	revisable = s.recentWindows(pane)
	revisable.From = max(revisable.From, s.revisableAfter())
	return revisable, s.hasWindow(revisable)
}

// isLateForUnrevisable reports whether the record at an offset is late for a window of its pane that is recent enough
// for a revision, but must not be replaced. A window that was skipped, and so has no result, makes no record late.
func (s *shard) isLateForUnrevisable(p *partition, offset, pane int64) bool {
	unrevisable := s.recentWindows(pane)
	unrevisable.To = min(unrevisable.To, s.revisableAfter())
	if !s.hasWindow(unrevisable) {
		return false
	}
	// These are the ends of the first and the last window in that range.
	firstEnd := s.plan.FirstEnd(s.plan.Pane(unrevisable.From))
	lastEnd := s.plan.Pane(unrevisable.To)
	return s.isLateForAny(p, offset, firstEnd, lastEnd)
}

// noteLateRow is called for a row that is read for the first time, and is late for some or all windows of its pane. It
// adds the windows that may be revised to the partition's ranges. It returns the reason under which the row is reported,
// also without updates.revise. A window that cannot be revised is reported even if others can, since it stays incomplete.
func (s *shard) noteLateRow(p *partition, offset, pane int64) Reason {
	revisable, willBeRevised := s.revisableWindows(pane)
	if willBeRevised {
		added := unrevisedRange{Gap: revisable, since: s.scratch.now}
		p.unrevised.all = p.unrevised.all.with(added)
		p.unrevised.sinceRunBegan = p.unrevised.sinceRunBegan.with(added)
	}
	switch {
	case s.isLateForUnrevisable(p, offset, pane):
		return Unrevisable
	case willBeRevised:
		return Revisable
	case s.isLateDueToIdle(p, pane) && !s.wasClosedEarly(p, pane): // A window has closed because the partition was silent.
		return Idle
	}
	return Late
}

// reviseForBad marks the final windows of a bad record for a revision, which gives them the warning that a backfill would.
// Nothing says that a record is late if its event time cannot be read.
func (s *shard) reviseForBad(p *partition, bad *stream.BadRecord) {
	if s.plan.Spec.Updates.Revise == 0 {
		return
	}
	for _, eventTime := range s.plan.RejectionOf(p.Source, bad, warned.Farthest, s.scratch.now).Times {
		if eventTime < s.committedThrough {
			s.noteLateRow(p, bad.Offset, s.plan.Pane(eventTime))
		}
	}
}

// lateRowsBecomeDeadLetters reports whether the late rows of a pane become dead letters. Rows that a revision will count
// do not, because they would count twice if somebody produced the dead letters again. The exception is an offline run
// such as aggrun test, which sets LettersAllLate because it learns about late records from their dead letters.
func (s *shard) lateRowsBecomeDeadLetters(pane int64) bool {
	if s.plan.Spec.Late != spec.LateDeadLetter {
		return false
	}
	_, willBeRevised := s.revisableWindows(pane)
	return !willBeRevised || s.plan.LettersAllLate
}

// deadLetterRows returns the rows of the record at an offset that belong in its dead letter. finalRows are those of its
// rows that have no open window. They are sorted by pane, so any skipped rows come first, and any that will be revised
// come last. The latter are left out, and if only skipped rows remain after that, there is nothing for a dead letter. A
// row is skipped if its last window began before reading did, and so got no result.
//
// If all of finalRows are skipped and none is left out, they are returned all the same. The caller, countRecord, covers
// that case: it makes a dead letter only if it has counted at least one row of the record as late.
func (s *shard) deadLetterRows(p *partition, offset int64, finalRows []paneRow) []paneRow {
	n := len(finalRows)
	for n > 0 && !s.lateRowsBecomeDeadLetters(finalRows[n-1].pane) {
		n--
	}
	someLeftOut := n > 0 && n < len(finalRows)
	if someLeftOut && s.isSkipped(p, offset, s.plan.LastEnd(finalRows[n-1].pane)) {
		return nil
	}
	return finalRows[:n]
}

// unrevised returns the range that covers the unrevised windows of all partitions of the shard.
func (s *shard) unrevised() unrevisedRange {
	var all unrevisedRange
	for _, p := range s.partitions {
		all = all.with(p.unrevised.all)
	}
	return all
}

// ShardID names a shard in one window size.
type ShardID struct {
	Size int // the index in Plan.Sizes
	Name string
}

// Revision is what a revision run has to compute again: the windows of a shard that end in (After, Through]. Both are
// event times in ns.
type Revision struct {
	ShardID
	Topics         []string // the source topics of the shard
	After, Through int64
	// Outdated has the windows that lack late records but must not be revised any more, because the basis of the shard
	// (its topics, rows, groups or window size) has changed since these records were read. If that is true of all
	// windows, After equals Through.
	Outdated Gap
}

// Unrevised returns the shards that have unrevised windows, and for which a revision run may begin.
func (w *Worker) Unrevised() []ShardID {
	var ids []ShardID
	for i, size := range w.sizes {
		for _, s := range size.shards {
			if s.needsRevision() {
				ids = append(ids, ShardID{Size: i, Name: s.name})
			}
		}
	}
	return ids
}

// needsRevision reports whether the shard has unrevised windows, has all its partitions, and has finished rebuilding its
// open windows. s is nil if the worker has lost the shard.
func (s *shard) needsRevision() bool {
	return s != nil && s.unrevised() != unrevisedRange{} && s.readyToCommit()
}

// shard returns a shard, or nil if the worker has none of its partitions.
func (w *Worker) shard(id ShardID) *shard { return w.sizes[id.Size].byName[id.Name] }

// Owns reports whether the worker has a partition of a shard.
func (w *Worker) Owns(id ShardID) bool { return w.shard(id) != nil }

// BeginRevision returns the work of a revision run, unless the shard no longer needs one. The run has to ask for the end
// offsets of the partitions after this call, so that it reads all late records that have come so far. A shard may have
// only one run at a time.
func (w *Worker) BeginRevision(id ShardID) (r Revision, needed bool) {
	s := w.shard(id)
	if !s.needsRevision() {
		return Revision{}, false
	}
	all := s.unrevised()
	r = Revision{ShardID: id, After: all.From, Through: all.To}
	outdated := Gap{From: all.From, To: min(all.To, s.revisableAfter())}
	if outdated.From < outdated.To {
		r.Outdated = outdated
		r.After = outdated.To
	}
	for _, p := range s.partitions {
		p.unrevised.sinceRunBegan = unrevisedRange{}
		r.Topics = append(r.Topics, p.ID.Topic)
	}
	r.Topics = slices.Compact(r.Topics) // The partitions are sorted by topic.
	return r, true
}

// EndRevision notes that the shard's revision run has succeeded, so that only the windows of newer late records remain
// unrevised. It is not called for a run that has failed.
func (w *Worker) EndRevision(id ShardID) {
	s := w.shard(id)
	if s == nil {
		return
	}
	for _, p := range s.partitions {
		if p.unrevised.all != p.unrevised.sinceRunBegan {
			p.unrevised.all = p.unrevised.sinceRunBegan
			p.commitAgain() // The range is a part of the checkpoint.
		}
	}
}
