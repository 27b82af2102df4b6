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
	s     *shard
	holds map[*partition]*hold
}

// hold is the state of a partition whose records may have to wait.
type hold struct {
	spans.State
	restored bool  // Digest is still to be compared with the ledger
	closed   int64 // the committed-through of Digest
	began    int64 // in a bounded run, the clock at the start; else MaxInt64

	next    int64       // the offset that comes next; if it is above the partition's applied, records wait
	waiting int64       // the earliest time of those that wait; MaxInt64
	wake    int64       // one of them can be applied when the horizon is above this; MaxInt64
	again   int64       // what waiting was, until all that was looked at is read again; MaxInt64
	blind   bool        // one of them may have rows when it is read again
	folded  spans.Early // the early records that the panes have; after a restart, fewer than are counted
	owed    int64       // after a restart, the panes lack early records until the partition is read to here
	paused  bool
}

func (g *gate) restore(p *partition, pos checkpoint.Position) {
	h := &hold{
		State: pos.Checkpoint.Spans(), restored: true, closed: pos.Checkpoint.Closed,
		next: p.applied, waiting: math.MaxInt64, wake: math.MaxInt64, again: math.MaxInt64, began: math.MaxInt64,
	}
	if pos.Stop != stream.None {
		h.began = pos.End.Asked
	}
	for _, run := range h.Early {
		h.owed = max(h.owed, run.Offset)
	}
	g.holds[p] = h
}

// horizon is the time before which the records of a partition can be applied. With --close-open, no more
// spans are waited for.
func (g *gate) horizon(p *partition) int64 {
	if g.s.closeOpen && p.bounded() {
		return math.MaxInt64
	}
	return g.s.declared.horizon
}

// whole is the time from which the shard has all records. A span that begins before it is skipped.
func (g *gate) whole() int64 {
	whole := int64(stream.None)
	for _, h := range g.holds {
		whole = max(whole, h.Whole)
	}
	return whole
}

// closable is the largest closed-through. It lies before spans that are not known, and before records
// that wait or are counted and not read again.
func (g *gate) closable() int64 {
	limit := int64(math.MaxInt64)
	for p, h := range g.holds {
		if p.reached() < h.owed {
			return stream.None
		}
		limit = min(limit, g.horizon(p), h.waiting, h.again)
	}
	return limit
}

// take applies the records before the first one that has to wait, and looks at the others.
func (g *gate) take(p *partition, b *stream.Batch, now int64) (err error) {
	h := g.holds[p]
	if h.next == p.applied {
		head := *b
		if stop := g.firstHeld(p, b, now); stop < b.Next {
			cut(&head, stop)
			head.End, head.Floor = p.end(b, now), nil
		}
		g.passEarly(p, &head)
		err = g.s.apply(p, &head, now)
		h.next, h.folded = p.applied, h.folded.From(p.applied)
	}
	if err == nil && h.next < b.Next {
		err = g.lookAhead(p, b, now)
	}
	if h.next >= p.front {
		h.again = math.MaxInt64
	}
	return err
}

// firstHeld returns the offset of the first record that has to wait. One that is refused for being
// ahead of the clock does not.
func (g *gate) firstHeld(p *partition, b *stream.Batch, now int64) int64 {
	horizon := g.horizon(p)
	from, _ := slices.BinarySearch(b.Offsets, max(p.applied, p.committed))
	if from == len(b.Offsets) {
		return b.Next
	}
	p.tick(b.Offsets[from], now, g.s.plan.MaxFuture, false)
	for i := from; i < len(b.Offsets); i++ {
		if b.Times[i] < horizon {
			continue
		}
		if limit, _ := p.limit(b.Offsets[i], g.s.plan.MaxFuture); b.Times[i] <= limit {
			return b.Offsets[i]
		}
	}
	return b.Next
}

// lookAhead takes the records of a batch that follow one which waits.
func (g *gate) lookAhead(p *partition, b *stream.Batch, now int64) error {
	s, h := g.s, g.holds[p]
	if p.wasIdle && b.Next > p.front {
		p.wasIdle = false
		s.discardUncommitted()
		s.noteSilence(p, b, now)
	}
	before, evaluated := p.progress, false
	limit, _ := p.limit(b.Next-1, s.plan.MaxFuture)
	horizon := g.horizon(p)
	h.blind = h.blind || slices.ContainsFunc(b.Bad, func(r stream.BadRecord) bool { return r.Unknown && r.Offset >= h.next })
	from, _ := slices.BinarySearch(b.Offsets, h.next)
	var to int
	for i := from; i < len(b.Offsets); i = to {
		_, to = b.RecordAt(i)
		first, last := slices.Min(b.Times[i:to]), slices.Max(b.Times[i:to])
		if h.folded.Has(b.Offsets[i], last) {
			continue
		}
		run, early := g.earlyRun(h, b.Offsets[i], last, min(horizon, limit))
		if !early {
			h.waiting, h.wake = min(h.waiting, first), min(h.wake, max(min(last, limit), horizon))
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
	if h.waiting < s.closedThrough {
		s.discardUncommitted()
	}
	g.readAhead(p, b, max(h.next, p.front), limit, now)
	s.progressed(p, &before, b, now)
	if h.next, p.front = b.Next, max(p.front, b.Next); p.bounded() {
		p.lastCommit.own = false // the commit says how far the partition was looked at
	}
	return nil
}

// earlyRun reports whether a record can be applied before those that wait. That is so if it shares no
// span with them: each span gets its records in the order of their offsets.
func (g *gate) earlyRun(h *hold, offset, last, horizon int64) (run spans.Run, ok bool) {
	if last >= min(horizon, h.waiting) || h.blind {
		return run, false
	}
	run = spans.Run{Offset: offset + 1, Time: g.s.declared.Gap(min(horizon, h.waiting), g.s.committedThrough)}
	return run, last < run.Time && h.Early.Fits(run)
}

// applyEarly applies the record in rows [from, to).
func (g *gate) applyEarly(p *partition, b *stream.Batch, from, to int, run spans.Run) (err error) {
	s, h := g.s, g.holds[p]
	s.noteFields(p, b.Fields)
	if !h.Early.Has(b.Offsets[from], slices.Max(b.Times[from:to])) {
		p.countEarly(b, from, 1)
	}
	if b.Several {
		err = s.applyRecords(p, b, from, to, math.MaxInt64, true)
	} else {
		_, _, err = s.kind.applyRun(p, b, from, to, math.MaxInt64, true)
	}
	h.Early, h.folded, p.lastCommit.own = h.Early.With(run), h.folded.With(run), false
	return err
}

// passEarly notes the records of a batch that were counted early.
func (g *gate) passEarly(p *partition, b *stream.Batch) {
	early := g.holds[p].Early
	from, _ := slices.BinarySearch(b.Offsets, max(p.applied, p.committed))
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
	p.uncommitted.Early += sign
	p.uncommitted.Further += sign * int64(to-from+m.Filtered+m.Deleted-1)
}

// readAhead moves event time on by the records from an offset on, which are seen for the first time.
func (g *gate) readAhead(p *partition, b *stream.Batch, offset, limit, now int64) {
	s := g.s
	s.scratch.ignored = s.scratch.ignored[:0]
	from, _ := slices.BinarySearch(b.Offsets, offset)
	for i := from; i < len(b.Offsets); i++ {
		if b.Times[i] > limit {
			s.ignore(i, i+1)
		} else {
			p.largest = max(p.largest, b.Times[i])
		}
	}
	timed, from := s.timed(b, from)
	p.read(timed, from, p.end(b, now), s.plan.LastRecords())
}

// request has partitions read again whose records can be applied now, and pauses those of which enough is known.
func (g *gate) request(r *Request) {
	for _, p := range g.s.partitions {
		h := g.holds[p]
		if h.next == p.applied {
			continue
		}
		horizon := g.horizon(p)
		enough := h.next >= max(p.front, h.owed) && !p.bounded() && p.watermark > horizon && p.watermark-horizon >= g.s.plan.Grace
		switch {
		case horizon > h.wake:
			r.Again = append(r.Again, Offset{Partition: p.ID, At: p.applied})
			h.next, h.again, h.waiting, h.wake = p.applied, min(h.again, h.waiting), math.MaxInt64, math.MaxInt64
			h.blind, h.paused, p.paused = false, false, false
		case enough && !h.paused:
			h.paused, r.Pause = true, append(r.Pause, p.ID)
		case !enough && h.paused:
			h.paused, r.Resume = false, append(r.Resume, p.ID)
		}
	}
}

// holding reports whether closed-through waits for records of p that were read before, and are not applied.
func (s *shard) holding(p *partition) bool {
	return s.gate != nil && max(p.front, s.gate.holds[p].owed) > p.applied
}
