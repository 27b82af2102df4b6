package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/spec"
)

// This file remembers which decided windows lack late records (updates.revise). It keeps nothing of these windows.
// The owner of the worker computes them again from the log, in a pass beside it:
//
//	a late record marks its windows -> Unrevised -> BeginRevision -> a backfill -> EndRevision
//
// A mark is in the checkpoint from the commit that passes its record on, until a pass has ended that began after the
// record was read. So it outlives any crash, and at worst a pass is repeated, and finds nothing that differs.

// RevisionInterval is the least time from one round of passes to the next, ns.
const RevisionInterval = int64(60e9)

// unrevisedRange is the windows that end in (From, To]. The zero mark has none.
type unrevisedRange struct {
	Gap
	since int64 // when the first of its records was read, or the partition was assigned
}

func (m unrevisedRange) with(other unrevisedRange) unrevisedRange {
	return unrevisedRange{m.With(other.Gap), earliest(m.since, other.since)}
}

// earliest returns the least of two times, of which 0 stands for none.
func earliest(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// unrevisedRanges are those of one partition.
type unrevisedRanges struct {
	all           unrevisedRange // that no pass has revised
	sinceRunBegan unrevisedRange // those of them that came after the last pass began, which may have missed their records
}

// restoreUnrevised takes the mark of a checkpoint. No pass that is under way can have begun with it.
func (s *shard) restoreUnrevised(c *checkpoint.Checkpoint, now int64) unrevisedRanges {
	after, through := c.Unrevised()
	if s.plan.Spec.Updates.Revise == 0 || through <= after {
		return unrevisedRanges{}
	}
	m := unrevisedRange{Gap{after, through}, now}
	return unrevisedRanges{m, m}
}

// revisableAfter is the event time after which the windows end that a revision may replace. Earlier ones were skipped,
// were written before the offsets were lost, or have another basis.
func (s *shard) revisableAfter() int64 { return max(s.skippedThrough(), s.basis.since) }

// hasWindow reports whether a window ends in (g.From, g.To].
func (s *shard) hasWindow(g Gap) bool {
	return g.From < g.To && s.plan.FirstEnd(s.plan.Pane(g.From)) <= g.To
}

// recentWindows returns the decided windows of a pane that ended less than updates.revise ago. It has none without revise.
func (s *shard) recentWindows(pane int64) Gap {
	revise := int64(s.plan.Spec.Updates.Revise)
	if revise == 0 {
		return Gap{}
	}
	return Gap{max(pane, s.scratch.now-revise), min(s.plan.LastEnd(pane), s.committedThrough)}
}

// revisableWindows returns those of the recent windows of a pane that a revision may replace.
func (s *shard) revisableWindows(pane int64) (g Gap, found bool) {
	g = s.recentWindows(pane)
	g.From = max(g.From, s.revisableAfter())
	return g, s.hasWindow(g)
}

// missesOutdated reports whether a record is late for a recent window of its pane that no revision may replace.
func (s *shard) missesOutdated(p *partition, offset, pane int64) bool {
	g := s.recentWindows(pane)
	g.To = min(g.To, s.revisableAfter())
	return s.hasWindow(g) && s.isLateForAny(p, offset, s.plan.FirstEnd(s.plan.Pane(g.From)), s.plan.Pane(g.To))
}

// noteLateRow takes a live row of a pane that decided windows lack. It marks those that will be revised, and returns
// the reason under which the row is reported.
func (s *shard) noteLateRow(p *partition, offset, pane int64) Reason {
	g, revised := s.revisableWindows(pane)
	if revised {
		m := unrevisedRange{g, s.scratch.now}
		p.unrevised = unrevisedRanges{p.unrevised.all.with(m), p.unrevised.sinceRunBegan.with(m)}
	}
	switch {
	case s.missesOutdated(p, offset, pane):
		return Unrevisable
	case revised:
		return Revisable
	case s.isLateDueToIdle(p, pane):
		return Idle
	}
	return Late
}

// lateRowsBecomeDeadLetters reports whether the late rows of a pane become dead letters. Those that will be revised do not:
// produced again, they would count twice.
func (s *shard) lateRowsBecomeDeadLetters(pane int64) bool {
	if s.plan.Spec.Late != spec.LateDeadLetter {
		return false
	}
	_, revised := s.revisableWindows(pane)
	return !revised || s.plan.LettersAllLate
}

// deadLetterRows returns those of a record's closed rows that its dead letter holds, or none. They are sorted by pane, so
// the last ones may be revised, and the first ones skipped.
func (s *shard) deadLetterRows(p *partition, offset int64, closed []paneRow) []paneRow {
	n := len(closed)
	for n > 0 && !s.lateRowsBecomeDeadLetters(closed[n-1].pane) {
		n--
	}
	if n > 0 && n < len(closed) && s.isSkipped(p, offset, s.plan.LastEnd(closed[n-1].pane)) {
		return nil
	}
	return closed[:n]
}

// unrevised returns the marks of all partitions.
func (s *shard) unrevised() (all unrevisedRange) {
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

// Revision is what a pass has to compute again: the windows of a shard that end in (After, Through].
type Revision struct {
	ShardID
	Topics         []string // of the shard
	After, Through int64
	// Outdated are the marked windows that must not be revised any more, since the basis of the shard has changed
	// after their late records were read. If these are all, After equals Through.
	Outdated Gap
}

// Unrevised returns the shards that have marks, and for which a pass may begin.
func Unrevised(w *Worker) (all []ShardID) {
	for i, size := range w.sizes {
		for _, t := range size.shards {
			if t.needsRevision() {
				all = append(all, ShardID{i, t.name})
			}
		}
	}
	return all
}

func (s *shard) needsRevision() bool {
	return s != nil && s.unrevised() != unrevisedRange{} && s.readyToCommit()
}

func (w *Worker) shard(id ShardID) *shard { return w.sizes[id.Size].byName[id.Name] }

// Owns reports whether the worker has a partition of a shard.
func Owns(w *Worker, id ShardID) bool { return w.shard(id) != nil }

// BeginRevision returns the work of a pass, unless the shard needs none any more. The pass has to find the ends of the
// logs after this call. A shard may have only one pass at a time.
func BeginRevision(w *Worker, id ShardID) (r Revision, needed bool) {
	t := w.shard(id)
	if !t.needsRevision() {
		return r, false
	}
	all := t.unrevised()
	r = Revision{ShardID: id, After: all.From, Through: all.To}
	if outdated := (Gap{all.From, min(all.To, t.revisableAfter())}); outdated.From < outdated.To {
		r.Outdated = outdated
		r.After = outdated.To
	}
	for _, p := range t.partitions {
		p.unrevised.sinceRunBegan, r.Topics = unrevisedRange{}, append(r.Topics, p.ID.Topic)
	}
	r.Topics = slices.Compact(r.Topics)
	return r, true
}

// EndRevision removes the marks that a pass has revised. It is not called for one that has failed.
func EndRevision(w *Worker, id ShardID) {
	t := w.shard(id)
	if t == nil {
		return
	}
	for _, p := range t.partitions {
		if p.unrevised.all != p.unrevised.sinceRunBegan {
			p.unrevised.all = p.unrevised.sinceRunBegan
			p.commitAgain()
		}
	}
}
