package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file writes partial results, which show the current values of windows that are still open. They go to the
// updates topic, at most once per updates.every for each shard. A shard is the set of partitions whose records are
// aggregated together, and a Size holds the shards of one window size. All times are in nanoseconds.
//
// Partial results have transactions of their own. These make no window final, and they leave the series state, or
// carry, as it is: that is the last sample of each counter or gauge, which one window hands to the next. Such a
// transaction commits the offsets of all records in its results, which gives two guarantees:
//
//   - The next owner of the shard replays at least these records, so a partial result never has fewer records than the
//     one before it.
//   - The consumer group refuses the offsets of a worker that has lost the shard, so no partial result follows the
//     final one that the new owner writes.
//
// A result is only written if it has changed. To tell that, the shard remembers a digest (a hash) of each. With having,
// it is only written if it qualifies, and the planner has made sure that its later versions qualify too.
//
// A shard's windows are final up to the event time committed-through. Up to closed-through, they are closed and wait
// for a commit. plan.PartialEvery is updates.every, or 0 if that is not set or the size's windows are no longer than
// it.

// partials is what a shard remembers about its partial results. The zero value has written none.
type partials struct {
	stale   bool     // the open windows may have changed since their results were last written
	nextAt  int64    // the clock time from which they may be written again
	written []uint64 // the sorted digests of the open windows' results that the updates topic has
	listed  []uint64 // what written will be if the commit that is being built succeeds
	leftOut bool     // having has left out some results when they were last listed
}

// partialsPause is the least time between two transactions with partial results of one size, unless updates.every is
// shorter. Without it, shards whose records arrive at different times would each get a transaction of their own.
const partialsPause = int64(1e9)

// owesPartials reports whether the shard has partial results to write, now or after a wait. It has none during a replay
// or a backlog, because its open windows then lack records that the source already has. Nor has it any while it is
// blocked, which means that its sink refuses results.
func (s *shard) owesPartials() bool {
	mayHaveChanged := s.partials.stale && s.plan.PartialEvery() > 0
	return mayHaveChanged && s.blocked == nil && s.readyToCommit() && !s.inBacklog()
}

// inBacklog reports whether a partition is behind: it has neither been read to its end lately, nor reached the offset
// at which a bounded run, such as one under --until-end, stops.
func (s *shard) inBacklog() bool {
	return slices.ContainsFunc(s.partitions, func(p *partition) bool { return !p.atBound() && !p.progress.isLive() })
}

// partialsDue reports whether the shard should write its partial results at the clock time now. A bounded run does not
// wait for updates.every, because it is about to end.
func (s *shard) partialsDue(now int64) bool {
	if !s.partials.stale {
		return false
	}
	waitIsOver := now >= s.partials.nextAt || s.bounded()
	return waitIsOver && s.owesPartials()
}

// commitPartials writes the partial results of a size that are due, unless it has only just written some. It waits
// longer while the broker is still completing the last transaction, and not at all at the end of a bounded run.
func (w *Worker) commitPartials(size *Size) error {
	every := size.plan.PartialEvery()
	if every == 0 {
		return nil
	}
	pause := min(every, partialsPause)
	if size.brokerBusy { // A commit would have to wait for the broker, and reading would stop in the meantime.
		pause = every + partialsPause
	}
	listedLately := w.now-pause < size.partialsListedAt
	if listedLately && !size.allRead() {
		return nil
	}
	return w.flushPartials(size)
}

// flushPartials commits partial results until no shard of the size has any that are due, which takes several
// transactions if they do not fit into one. If a transaction does not succeed, the rest waits for a later poll.
func (w *Worker) flushPartials(size *Size) error {
	due := func(s *shard) bool { return s.partialsDue(w.now) }
	for slices.ContainsFunc(size.shards, due) {
		c, err := size.buildPartials(due)
		if err != nil {
			return err
		}
		size.partialsListedAt = w.now
		if c == nil {
			continue // These shards had no changes, and are no longer due.
		}
		// If a sink refuses, send blocks the shard. A bounded run that has no other work gives a blocked shard one last
		// try, which a refused partial result must not use up.
		const otherWork = true
		status, err := w.send(size, c, otherWork)
		if status != committed || err != nil {
			return err
		}
		size.applyCommitted()
	}
	return nil
}

// buildPartials builds a commit with the partial results of as many wanted shards as fit. It returns nil if none of
// their results has changed. The limit on results is checked only between shards, so the results of one shard stay
// together.
func (size *Size) buildPartials(wanted func(*shard) bool) (*Commit, error) {
	b := &size.builder
	b.begin(size.lastPoll)
	size.store.ResetResults()
	for _, s := range size.shards {
		commitIsFull := len(size.store.Results()) >= size.maxResults()
		if commitIsFull || !wanted(s) {
			continue
		}
		if err := b.addPartials(s, size.offsetLimit.bytes); err != nil {
			return nil, err
		}
	}
	c := b.finish()
	if len(c.Offsets) == 0 {
		return nil, nil
	}
	return c, nil
}

// addPartials adds a shard's changed partial results and its offsets to the commit. maxBytes limits the size of all
// offsets in the commit. If the shard has too many offsets even for a commit of its own, only some of them are added,
// and the results follow in the commit that has the last ones.
func (b *commitBuilder) addPartials(s *shard, maxBytes int) error {
	hasOtherShards := b.offsetBytes > 0
	// fit.partitions is b.chosen, the partitions of the earlier shards, followed by those of this shard that fit.
	// resultsFit says that these include all with an uncommitted offset. allFit says that they also include all whose
	// last commit only lacks the shard's latest committed-through.
	fit := s.fitOffsets(maxBytes-b.offsetBytes, hasOtherShards, b.chosen)
	if !fit.allFit {
		b.leftSomeOut = true
		if hasOtherShards {
			return nil // The shard gets more room in the next commit.
		}
	}

	if fit.resultsFit {
		before := len(b.commit.Updates)
		b.commit.Updates = s.appendPartials(b.commit.Updates)
		nothingChanged := len(b.commit.Updates) == before
		if nothingChanged {
			s.wrotePartials(b.now)
			return nil
		}
	}

	// The consumer group can only refuse a former owner's transaction if it has an offset, so at least one is added.
	hasNoOffset := len(fit.partitions) == len(b.chosen)
	if hasNoOffset {
		p := s.partitions[0]
		fit.partitions = append(fit.partitions, p)
		fit.bytes = p.offsetSize()
	}
	part := commitPart{
		shard:             s,
		partitions:        fit.partitions[len(b.chosen):],
		committingThrough: s.committedThrough, // no window becomes final
		hasPartials:       fit.resultsFit,
	}
	b.offsetBytes += fit.bytes
	b.chosen = fit.partitions
	return b.addAll(part)
}

// appendPartials appends to dst the results of open windows that the updates topic does not have yet, and notes the
// digests of the changed and the unchanged ones in partials.listed. A changed result of a window that is already closed
// is left out, because its final result is about to follow.
func (s *shard) appendPartials(dst []stream.Result) []stream.Result {
	firstResult := len(s.store.Results()) // The store also has the results of the other shards in this commit.
	consideredBefore := s.store.Considered()
	if latest := s.largestTime(); latest != stream.None {
		s.emitOpen(latest)
		s.addWarnings(s.store.Results()[firstResult:])
	}
	firstAppended := len(dst)
	// A version is a copy of a result for the updates topic, with its digest.
	dst = s.store.AppendVersions(dst, firstResult, stream.Partial)

	own := &s.partials
	own.leftOut = s.store.Considered()-consideredBefore > len(dst)-firstAppended
	own.listed = own.listed[:0]
	changed := dst[:firstAppended] // filters dst in place
	for _, r := range dst[firstAppended:] {
		_, unchanged := slices.BinarySearch(own.written, r.Digest)
		switch {
		case unchanged:
			own.listed = append(own.listed, r.Digest)
		case r.End > s.closedThrough:
			own.listed = append(own.listed, r.Digest)
			changed = append(changed, r)
		}
	}
	slices.Sort(own.listed)
	return changed
}

// lastPartialEnd returns the end of the last window that the records of a partition can give partial results under
// window.empty, or None if that window is final. Records that where leaves out count too, as they do in appendPartials.
func (s *shard) lastPartialEnd(p *partition) int64 {
	if s.plan.PartialEvery() == 0 || p.progress.largestTime == stream.None {
		return stream.None
	}
	end := s.plan.LastEnd(s.plan.Pane(p.progress.largestTime))
	if end <= s.committedThrough {
		return stream.None
	}
	return end
}

// emitOpen adds the results of all windows that are not final to the store's list, as they are at the event time until.
// Listing a window moves the carry on, and only a final result may do that, so these changes are discarded.
func (s *shard) emitOpen(until int64) {
	e := s.emission()
	if s.keeper != nil { // The keeper holds the carry, if the plan needs one.
		e.Carry = s.keeper.table
		e.Carry.Discard() // An aborted commit may have left changes behind.
		defer e.Carry.Discard()
	}
	s.store.EmitOpen(s.panes, e, s.committedThrough, until)
}

// wrotePartials notes that the updates topic has all the listed results at the clock time now. If the open windows had
// no results, the first result of the next window does not have to wait for updates.every. Results that having has left
// out count here, or an alert that rarely fires would have all its groups computed every second.
func (s *shard) wrotePartials(now int64) {
	own := &s.partials
	if len(own.listed) > 0 || own.leftOut {
		own.nextAt = now + s.plan.PartialEvery()
	}
	own.stale = false
	own.written, own.listed = own.listed, own.written // a swap, so that the memory is reused
}

// NextPartials returns the clock time at which the worker's next partial results are due if no more records arrive, or
// math.MaxInt64 if it owes none. An offline run, whose clock is simulated, uses it to find the next time at which there
// is something to do.
func (w *Worker) NextPartials() int64 {
	next := int64(math.MaxInt64)
	for _, size := range w.sizes {
		for _, s := range size.shards {
			if s.owesPartials() {
				next = min(next, s.partials.nextAt)
			}
		}
	}
	return next
}
