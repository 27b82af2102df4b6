package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
)

// gate holds the records of a shard back until their spans are known. The first record at or after the horizon
// stays in Kafka: the partition's offset stops there, and it is read again when the horizon has moved.
//
// The records after it are looked at all the same, until the watermark shows that none before the horizon
// follows. Otherwise grace would keep each span open until the next one is declared. A record among them
// that belongs to a known span is applied early, and is passed over when it is read again:
//
//	offset    7    8    9    10   11
//	time      28   31   29   32   33      horizon 30, grace 2: 8 waits, 9 is early, 10 closes the span
type gate struct {
	shard *shard
	holds map[*partition]*hold
}

// hold is the state of a partition whose records may have to wait.
type hold struct {
	state          spans.State
	digestIsStored bool  // Digest is still to be compared with the ledger
	digestThrough  int64 // the committed-through of Digest
	runStartedAt   int64 // in a bounded run, the clock at the start; else MaxInt64

	nextOffset        int64       // the offset that comes next; if it is above the partition's applied, records wait
	earliestWaiting   int64       // the earliest time of those that wait; MaxInt64
	wakeHorizon       int64       // one of them can be applied when the horizon is above this; MaxInt64
	earliestRereading int64       // what waiting was, until all that was looked at is read again; MaxInt64
	hasUnknownSchema  bool        // one of them may have rows when it is read again
	earlyInPanes      spans.Early // the early records that the panes have; after a restart, fewer than are counted
	earlyEndOffset    int64       // after a restart, the panes lack early records until the partition is read to here
	paused            bool
}

func (g *gate) restore(p *partition, pos checkpoint.Position) {
	h := &hold{
		state: pos.Checkpoint.Spans(), digestIsStored: true, digestThrough: pos.Checkpoint.Closed,
		nextOffset: p.offsets.applied, earliestWaiting: math.MaxInt64, wakeHorizon: math.MaxInt64, earliestRereading: math.MaxInt64, runStartedAt: math.MaxInt64,
	}
	if pos.Stop != stream.None {
		h.runStartedAt = pos.End.Asked
	}
	for _, run := range h.state.Early {
		h.earlyEndOffset = max(h.earlyEndOffset, run.Offset)
	}
	g.holds[p] = h
}

// horizon is the time before which the records of a partition can be applied. With --close-open, no more
// spans are waited for.
func (g *gate) horizon(p *partition) int64 {
	if g.shard.closeOpen && p.bounded() {
		return math.MaxInt64
	}
	return g.shard.declared.horizon
}

// completeFrom is the time from which the shard has all records. A span that begins before it is skipped.
func (g *gate) completeFrom() int64 {
	whole := int64(stream.None)
	for _, h := range g.holds {
		whole = max(whole, h.state.Whole)
	}
	return whole
}

// maxClosedThrough is the largest closed-through. It lies before spans that are not known, and before records
// that wait or are counted and not read again.
func (g *gate) maxClosedThrough() int64 {
	limit := int64(math.MaxInt64)
	for p, h := range g.holds {
		if p.reachedOffset() < h.earlyEndOffset {
			return stream.None
		}
		limit = min(limit, g.horizon(p), h.earliestWaiting, h.earliestRereading)
	}
	return limit
}

// applyOrHold applies the records before the first one that has to wait, and looks at the others.
func (g *gate) applyOrHold(p *partition, b *stream.Batch, now int64) (err error) {
	h := g.holds[p]
	if h.nextOffset == p.offsets.applied {
		head := *b
		if stop := g.firstHeld(p, b, now); stop < b.Next {
			cutBatch(&head, stop)
			head.End, head.Floor = p.endAtFetch(b, now), nil
		}
		g.passEarly(p, &head)
		err = g.shard.applyBatch(p, &head, now)
		h.nextOffset, h.earlyInPanes = p.offsets.applied, h.earlyInPanes.From(p.offsets.applied)
	}
	if err == nil && h.nextOffset < b.Next {
		err = g.lookAhead(p, b, now)
	}
	if h.nextOffset >= p.offsets.lookedAhead {
		h.earliestRereading = math.MaxInt64
	}
	return err
}

// firstHeld returns the offset of the first record that has to wait. One that is refused for being
// ahead of the clock does not.
func (g *gate) firstHeld(p *partition, b *stream.Batch, now int64) int64 {
	horizon := g.horizon(p)
	from, _ := slices.BinarySearch(b.Offsets, max(p.offsets.applied, p.offsets.committed))
	if from == len(b.Offsets) {
		return b.Next
	}
	p.updateTick(b.Offsets[from], now, g.shard.plan.MaxFuture, false)
	for i := from; i < len(b.Offsets); i++ {
		if b.Times[i] < horizon {
			continue
		}
		if limit, _ := p.timeLimit(b.Offsets[i], g.shard.plan.MaxFuture); b.Times[i] <= limit {
			return b.Offsets[i]
		}
	}
	return b.Next
}

// lookAhead takes the records of a batch that follow one which waits.
func (g *gate) lookAhead(p *partition, b *stream.Batch, now int64) error {
	s, h := g.shard, g.holds[p]
	if p.idle.notWaitedFor && b.Next > p.offsets.lookedAhead {
		p.idle.notWaitedFor = false
		s.resetClosedThrough()
		s.noteSilence(p, b, now)
	}
	before, evaluated := p.progress, false
	limit, _ := p.timeLimit(b.Next-1, s.plan.MaxFuture)
	horizon := g.horizon(p)
	h.hasUnknownSchema = h.hasUnknownSchema || slices.ContainsFunc(b.Bad, func(r stream.BadRecord) bool { return r.Unknown && r.Offset >= h.nextOffset })
	from, _ := slices.BinarySearch(b.Offsets, h.nextOffset)
	var to int
	for i := from; i < len(b.Offsets); i = to {
		_, to = b.RecordAt(i)
		first, last := slices.Min(b.Times[i:to]), slices.Max(b.Times[i:to])
		if h.earlyInPanes.Has(b.Offsets[i], last) {
			continue
		}
		run, early := g.earlyRun(h, b.Offsets[i], last, min(horizon, limit))
		if !early {
			h.earliestWaiting, h.wakeHorizon = min(h.earliestWaiting, first), min(h.wakeHorizon, max(min(last, limit), horizon))
			continue
		}
		if !evaluated {
			s.store.Evaluate(p.Source, b)
			evaluated = true
		}
		if err := g.applyEarly(p, b, i, to, run); err != nil {
			return err
		}
	}
	if h.earliestWaiting < s.closedThrough {
		s.resetClosedThrough()
	}
	g.readAhead(p, b, max(h.nextOffset, p.offsets.lookedAhead), limit, now)
	s.noteProgress(p, &before, b, now)
	if h.nextOffset, p.offsets.lookedAhead = b.Next, max(p.offsets.lookedAhead, b.Next); p.bounded() {
		p.lastCommit.own = false // the commit says how far the partition was looked at
	}
	return nil
}

// earlyRun reports whether a record can be applied before those that wait. That is so if it shares no
// span with them: each span gets its records in the order of their offsets.
func (g *gate) earlyRun(h *hold, offset, last, horizon int64) (run spans.Run, ok bool) {
	if last >= min(horizon, h.earliestWaiting) || h.hasUnknownSchema {
		return run, false
	}
	run = spans.Run{Offset: offset + 1, Time: g.shard.declared.Gap(min(horizon, h.earliestWaiting), g.shard.committedThrough)}
	return run, last < run.Time && h.state.Early.Fits(run)
}

// applyEarly applies the record in rows [from, to).
func (g *gate) applyEarly(p *partition, b *stream.Batch, from, to int, run spans.Run) (err error) {
	s, h := g.shard, g.holds[p]
	s.noteFields(p, b.Fields)
	if !h.state.Early.Has(b.Offsets[from], slices.Max(b.Times[from:to])) {
		p.countEarly(b, from, 1)
	}
	if b.Several {
		err = s.applyRecords(p, b, from, to, math.MaxInt64, true)
	} else {
		_, _, err = s.kind.applyRun(p, b, from, to, math.MaxInt64, true)
	}
	h.state.Early, h.earlyInPanes, p.lastCommit.own = h.state.Early.With(run), h.earlyInPanes.With(run), false
	return err
}

// passEarly notes the records of a batch that were counted early.
func (g *gate) passEarly(p *partition, b *stream.Batch) {
	early := g.holds[p].state.Early
	from, _ := slices.BinarySearch(b.Offsets, max(p.offsets.applied, p.offsets.committed))
	var to int
	for i := from; i < len(b.Offsets) && early.Has(b.Offsets[i], stream.None); i = to {
		if _, to = b.RecordAt(i); early.Has(b.Offsets[i], slices.Max(b.Times[i:to])) {
			p.countEarly(b, i, -1)
		}
	}
}

// countEarly keeps the accounts equal to the offsets, for the record that begins at a row.
func (p *partition) countEarly(b *stream.Batch, from int, sign int64) {
	m, to := b.RecordAt(from)
	p.uncommitted.counts.Early += sign
	p.uncommitted.counts.Further += sign * int64(to-from+m.Filtered+m.Deleted-1)
}

// readAhead moves event time on by the records from an offset on, which are seen for the first time.
func (g *gate) readAhead(p *partition, b *stream.Batch, offset, limit, now int64) {
	s := g.shard
	s.scratch.ignoredRows = s.scratch.ignoredRows[:0]
	from, _ := slices.BinarySearch(b.Offsets, offset)
	for i := from; i < len(b.Offsets); i++ {
		if b.Times[i] > limit {
			s.ignoreTimes(i, i+1)
		} else {
			p.progress.largestTime = max(p.progress.largestTime, b.Times[i])
		}
	}
	timed, from := s.timedRows(b, from)
	p.progress.noteRecords(timed, from, p.endAtFetch(b, now), s.plan.LastRecords())
}

// request has partitions read again whose records can be applied now, and pauses those of which enough is known.
func (g *gate) request(r *Request) {
	for _, p := range g.shard.partitions {
		h := g.holds[p]
		if h.nextOffset == p.offsets.applied {
			continue
		}
		horizon := g.horizon(p)
		enough := h.nextOffset >= max(p.offsets.lookedAhead, h.earlyEndOffset) && !p.bounded() && p.progress.watermark > horizon && p.progress.watermark-horizon >= g.shard.plan.Grace
		switch {
		case horizon > h.wakeHorizon:
			r.Again = append(r.Again, Offset{Partition: p.ID, At: p.offsets.applied})
			h.nextOffset, h.earliestRereading, h.earliestWaiting, h.wakeHorizon = p.offsets.applied, min(h.earliestRereading, h.earliestWaiting), math.MaxInt64, math.MaxInt64
			h.hasUnknownSchema, h.paused, p.flow.paused = false, false, false
		case enough && !h.paused:
			h.paused, r.Pause = true, append(r.Pause, p.ID)
		case !enough && h.paused:
			h.paused, r.Resume = false, append(r.Resume, p.ID)
		}
	}
}

// gateHoldsBack reports whether closed-through waits for records of p that were read before, and are not applied.
func (s *shard) gateHoldsBack(p *partition) bool {
	return s.gate != nil && max(p.offsets.lookedAhead, s.gate.holds[p].earlyEndOffset) > p.offsets.applied
}
