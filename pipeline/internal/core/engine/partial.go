package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file writes the partial results of open windows (updates.every).
//
// They have transactions of their own, which decide no window and leave the carry as it is. Such a transaction has
// the offsets of all records in its results. So the next owner of the shard rebuilds at least these, and no partial
// result has less than the one before. And since the group fences it, none comes after a final one.

// partials is what a shard knows of its partial results. The zero value has written none.
type partials struct {
	stale   bool     // records have come since they were last listed
	nextAt  int64    // when they may be listed again, ns
	written []uint64 // sorted: the digests of those that were last listed, which the updates topic has
	listed  []uint64 // the same of the commit that is being made
}

// partialsPause is the least time between a size's transactions with partial results, ns. Shards whose records come
// at different times would else have one each.
const partialsPause = int64(1e9)

// owesPartials reports whether open windows may have changed, and show all that the source has.
func (s *shard) owesPartials() bool {
	return s.partials.stale && s.plan.PartialEvery() > 0 && s.blocked == nil && s.readyToCommit() && !s.inBacklog()
}

func (s *shard) inBacklog() bool {
	return slices.ContainsFunc(s.partitions, func(p *partition) bool { return !p.atBound() && !p.progress.isLive() })
}

// partialsDue reports whether it is time for them. At the end of a bounded run nobody is there to wait.
func (s *shard) partialsDue(now int64) bool {
	return s.partials.stale && (now >= s.partials.nextAt || s.bounded()) && s.owesPartials()
}

// commitPartials writes the partial results that are due. While the broker completes the last transaction, they wait
// for a moment.
func (w *Worker) commitPartials(z *Size) error {
	every := z.plan.PartialEvery()
	if every == 0 {
		return nil
	}
	pause := min(every, partialsPause)
	if z.brokerBusy {
		pause = every + partialsPause
	}
	if w.now-pause < z.partialsListedAt && !z.allRead() {
		return nil
	}
	return w.flushPartials(z)
}

func (w *Worker) flushPartials(z *Size) error {
	for due := func(t *shard) bool { return t.partialsDue(w.now) }; slices.ContainsFunc(z.shards, due); {
		c, err := z.buildPartials(due)
		if err != nil {
			return err
		}
		if z.partialsListedAt = w.now; c == nil {
			continue
		}
		if how, err := w.send(z, c, true); how != committed || err != nil {
			return err
		}
		z.applyCommitted()
	}
	return nil
}

// buildPartials makes a commit of the wanted shards, as far as they fit. It is nil if none of those has changed.
func (z *Size) buildPartials(wanted func(*shard) bool) (*Commit, error) {
	b := &z.builder
	b.begin(z.lastPoll)
	z.store.ResetResults()
	for _, t := range z.shards {
		if len(z.store.Results()) >= z.maxResults() || !wanted(t) {
			continue
		}
		if err := b.addPartials(t, z.offsetLimit.bytes); err != nil {
			return nil, err
		}
	}
	if c := b.finish(); len(c.Offsets) > 0 {
		return c, nil
	}
	return nil, nil
}

// addPartials adds the partial results of a shard that have changed. If its offsets are too many for one commit,
// it adds only some of these, and the results follow with the last ones.
func (b *commitBuilder) addPartials(t *shard, mostBytes int) error {
	fit := t.fitOffsets(mostBytes-b.offsetBytes, b.offsetBytes > 0, b.chosen)
	if b.leftSomeOut = b.leftSomeOut || !fit.allFit; !fit.allFit && b.offsetBytes > 0 {
		return nil
	}
	if before := len(b.commit.Updates); fit.resultsFit {
		if b.commit.Updates = t.appendPartials(b.commit.Updates); len(b.commit.Updates) == before {
			t.wrotePartials(b.now)
			return nil
		}
	}
	if p := t.partitions[0]; len(fit.partitions) == len(b.chosen) { // without an offset, the group could not refuse the commit
		fit.partitions, fit.bytes = append(fit.partitions, p), p.offsetSize()
	}
	part := commitPart{shard: t, partitions: fit.partitions[len(b.chosen):], committingThrough: t.committedThrough, hasPartials: fit.resultsFit}
	b.offsetBytes, b.chosen = b.offsetBytes+fit.bytes, fit.partitions
	return b.addAll(part)
}

// appendPartials appends the results of open windows that differ from those last written. Closed windows are left
// out, since their final results are about to follow.
func (s *shard) appendPartials(dst []stream.Result) []stream.Result {
	own, first, from := &s.partials, len(s.store.Results()), len(dst)
	if latest := s.largestTime(); latest != stream.None {
		s.emitOpen(latest)
	}
	dst, own.listed = s.store.AppendVersions(dst, first, stream.Partial), own.listed[:0]
	changed := dst[:from]
	for _, r := range dst[from:] {
		if _, same := slices.BinarySearch(own.written, r.Digest); same {
			own.listed = append(own.listed, r.Digest)
		} else if r.End > s.closedThrough {
			own.listed, changed = append(own.listed, r.Digest), append(changed, r)
		}
	}
	slices.Sort(own.listed)
	return changed
}

// emitOpen lists the undecided windows as of an event time.
func (s *shard) emitOpen(until int64) {
	e := s.emission()
	if s.keeper != nil {
		e.Carry = s.keeper.table
		e.Carry.Discard() // what an aborted commit has set
		defer e.Carry.Discard()
	}
	s.store.EmitOpen(s.panes, e, s.committedThrough, until)
}

// wrotePartials notes that the updates topic has what was listed. If no window is open, the first one need not wait.
func (s *shard) wrotePartials(now int64) {
	own := &s.partials
	if len(own.listed) > 0 {
		own.nextAt = now + s.plan.PartialEvery()
	}
	own.stale, own.written, own.listed = false, own.listed, own.written
}

// NextPartials returns when the next partial results are due unless more records come, or math.MaxInt64.
func NextPartials(w *Worker) int64 {
	next := int64(math.MaxInt64)
	for _, size := range w.sizes {
		for _, t := range size.shards {
			if t.owesPartials() {
				next = min(next, t.partials.nextAt)
			}
		}
	}
	return next
}
