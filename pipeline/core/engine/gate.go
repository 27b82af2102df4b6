package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

// This file holds the records of a shard back until their spans are known.
//
// A span is a window that a record of another topic declares, usually after the span's own records were written. The
// horizon is the event time up to which spans are known. The first record of a partition at or after the horizon has to
// wait. It is not kept in memory: the partition's applied offset stops there, and the record is read from Kafka again
// when the horizon has passed it.
//
// The gate still looks at the records that follow. A span closes only when the watermark is grace past its end, so
// without their event times each span would stay open until the next one is declared. One of these records may belong
// to a known span. It is then applied early, that is, before the records that wait, and is passed over when it is read
// again.
//
// For example, take one partition, a grace of 2, and a watermark that equals the largest event time. The span [20, 30)
// is known, so the horizon is 30. Later the span [30, 40) is declared, which moves the horizon to 40.
//
//	offset   event time   at the horizon 30   at the horizon 40
//	7        28           is applied          is not read again
//	8        31           waits               is applied
//	9        29           is applied early    is passed over
//	10       32           waits               is applied
//	11       33           waits               is applied
//
//  1. After the first reading, the partition is applied up to offset 8 and looked at up to offset 12.
//  2. The watermark minus grace is 31, but closed-through stops at the horizon. That closes [20, 30) with the records
//     7 and 9. Its commit has the offset 8, and says that the records below offset 10 with times before 30 are counted.
//  3. Further records cannot close any more spans, so the partition is paused.
//  4. The new horizon is above 31, so the partition is read again from offset 8. Until the records up to 11 are back,
//     closed-through cannot pass 31, the earliest time of those that waited.
//
// Each span has to get the records of a partition in offset order, or its result would depend on when it was declared.
// So if a span [20, 32) were also known at the horizon 30, record 9 would wait too, since it shares that span with 8.
//
// A shard is the set of partitions whose records are aggregated together. Its spans wait for a commit if they end by
// closed-through, and are final if they end by committed-through. A row is one object of a record, and a pane holds the
// accumulators of a span. max_future refuses the rows whose event time is beyond a limit that follows the clock. A
// bounded run, such as one under --until-end, reads each partition only up to where it ended at the start. Times are in
// ns, and are event times, except for runStartedAt and each parameter now.
//
// A partition has three offsets, each of which is that of the next record: offsets.committed, offsets.applied, and
// offsets.lookedAhead, the furthest that the gate has looked. reachedOffset is the larger of the last two. A checkpoint
// is the metadata of the committed offset.

// gate decides when the records of one shard are applied.
type gate struct {
	shard *shard
	holds map[*partition]*hold // has an entry for each partition of the shard
}

// hold is the gate's state for one partition.
type hold struct {
	// state is what the partition's checkpoint stores about spans. Its Early describes the early records that are
	// counted, whether by this worker or by an earlier owner of the partition.
	state spans.State
	// digestIsStored is set while state.Digest, a checksum of the open spans, comes from the last commit and has not
	// been compared with the spans that this worker knows (declared.go).
	digestIsStored bool
	// digestThrough is the committed-through time for which state.Digest was computed.
	digestThrough int64
	// runStartedAt is the clock time at which a bounded run started. It is math.MaxInt64 in a run without an end.
	runStartedAt int64

	// nextOffset is the offset of the next record that the gate expects. It equals offsets.applied if no record waits,
	// and is above it otherwise. It goes back to offsets.applied when the partition is read again.
	nextOffset int64
	// earliestWaiting is the earliest event time of the records that wait, or math.MaxInt64 if none does.
	earliestWaiting int64
	// latestSeen is the largest event time that the gate has looked at since the partition was last read again, or None.
	latestSeen int64
	// wakeHorizon says when the partition is read again: as soon as the horizon is above it. It is math.MaxInt64 if no
	// record waits.
	wakeHorizon int64
	// earliestRereading takes over the value of earliestWaiting when the partition is read again, and keeps it until
	// all records that were looked at have come back. It is math.MaxInt64 at other times.
	earliestRereading int64
	// hasUnknownSchema is set if a record waits whose schema id the registry did not know. It may have rows, with any
	// event times, when it is read again. So no later record can be applied early.
	hasUnknownSchema bool
	// earlyInPanes describes the early records that this worker's panes have. After a restart these are fewer than
	// those of state.Early, which are counted but have to be added to the panes again.
	earlyInPanes spans.Early
	// earlyEndOffset is the offset after the last early record of the commit from which this worker started, or 0 if
	// that had none. The panes lack early records until the partition has been read up to it.
	earlyEndOffset int64
	// paused is set if the gate has paused the partition. It is separate from the partition's flow.paused.
	paused bool
}

// restore creates the hold of a partition that has just been assigned, from its last commit. In the checkpoint,
// CommittedThrough is committed-through.
func (g *gate) restore(p *partition, pos checkpoint.Position) {
	h := &hold{
		state:             pos.Checkpoint.Spans(),
		digestIsStored:    true,
		digestThrough:     pos.Checkpoint.CommittedThrough,
		runStartedAt:      math.MaxInt64,
		nextOffset:        p.offsets.applied,
		earliestWaiting:   math.MaxInt64,
		latestSeen:        stream.None,
		wakeHorizon:       math.MaxInt64,
		earliestRereading: math.MaxInt64,
	}
	isBoundedRun := pos.Stop != stream.None
	if isBoundedRun {
		h.runStartedAt = pos.End.Asked // The run asked for the end of the partition when it started.
	}
	for _, run := range h.state.Early {
		h.earlyEndOffset = max(h.earlyEndOffset, run.Offset) // A run has only records below its Offset.
	}
	g.holds[p] = h
}

// horizon returns the event time before which the records of a partition can be applied. A bounded run with
// --close-open waits for no more spans, so it has no horizon.
func (g *gate) horizon(p *partition) int64 {
	if g.shard.closeOpen && p.bounded() {
		return math.MaxInt64
	}
	return g.shard.declared.horizon
}

// completeFrom returns the event time from which the shard has the records of all its partitions, or None if it lacks
// none. A span that begins before that time may be incomplete, and is skipped.
func (g *gate) completeFrom() int64 {
	from := int64(stream.None)
	for _, h := range g.holds {
		from = max(from, h.state.CompleteFrom) // CompleteFrom is that time for one partition.
	}
	return from
}

// maxClosedThrough returns how far closed-through may advance, or None if it has to stay where it is. It must pass
// neither the horizon, nor a record that waits or is being read again.
func (g *gate) maxClosedThrough() int64 {
	limit := int64(math.MaxInt64)
	for p, h := range g.holds {
		// An earlier owner has counted early records that the panes do not have yet. If their span closed now, it would
		// be written without them, and they would not even count as late.
		if p.reachedOffset() < h.earlyEndOffset {
			return stream.None
		}
		limit = min(limit, g.horizon(p), h.earliestWaiting, h.earliestRereading)
	}
	return limit
}

// applyOrHold applies the records of a batch up to the first one that has to wait, and looks at the others. If a record
// of an earlier batch is still waiting, it only looks at them.
func (g *gate) applyOrHold(p *partition, b *stream.Batch, now int64) error {
	h := g.holds[p]
	var err error
	noneWaits := h.nextOffset == p.offsets.applied
	if noneWaits {
		err = g.applyUntilHeld(p, b, now)
	}
	// b.Next is the offset after the batch. applyUntilHeld moves offsets.applied and nextOffset past what it applies.
	if err == nil && h.nextOffset < b.Next {
		err = g.lookAhead(p, b, now)
	}
	allHaveComeBack := h.nextOffset >= p.offsets.lookedAhead
	if allHaveComeBack {
		h.earliestRereading = math.MaxInt64
	}
	return err
}

// applyUntilHeld applies the records of a batch that come before the first one that has to wait.
func (g *gate) applyUntilHeld(p *partition, b *stream.Batch, now int64) error {
	h := g.holds[p]
	head := *b
	heldOffset := g.firstHeld(p, b, now)
	if heldOffset < b.Next {
		cutBatch(&head, heldOffset)
		head.End = p.endAtFetch(b, now) // Without an End, the partition would seem to end where the batch was cut.
		head.Floor = nil                // That watermark holds only after the whole batch.
	}
	g.passEarly(p, &head)
	err := g.shard.applyBatch(p, &head, now)
	h.nextOffset = p.offsets.applied
	h.earlyInPanes = h.earlyInPanes.From(p.offsets.applied) // From drops the early records that the offset has passed.
	return err
}

// firstHeld returns the offset of the first record in a batch that has to wait, or b.Next if none has to. Records below
// the committed offset never wait, because they have passed the gate before.
func (g *gate) firstHeld(p *partition, b *stream.Batch, now int64) int64 {
	horizon := g.horizon(p)
	from, _ := slices.BinarySearch(b.Offsets, max(p.offsets.applied, p.offsets.committed))
	if from == len(b.Offsets) {
		return b.Next
	}
	// The tick is the clock reading from which timeLimit computes the limit of max_future. The argument false forbids
	// raising the last tick in place of adding a new one.
	p.updateTick(b.Offsets[from], now, g.shard.plan.MaxFuture, false)
	for i := from; i < len(b.Offsets); i++ {
		if b.Times[i] < horizon {
			continue
		}
		// A row beyond the limit goes into no span, so it has nothing to wait for.
		timeLimit, _ := p.timeLimit(b.Offsets[i], g.shard.plan.MaxFuture)
		if b.Times[i] <= timeLimit {
			return b.Offsets[i]
		}
	}
	return b.Next
}

// lookAhead takes the records of a batch that are at or after the first one that waits. It applies some of them early,
// notes the others as waiting, and moves the partition's event time on. The applied offset stays where it is.
func (g *gate) lookAhead(p *partition, b *stream.Batch, now int64) error {
	s := g.shard
	h := g.holds[p]
	hasNewRecords := b.Next > p.offsets.lookedAhead
	if p.idle.notWaitedFor && hasNewRecords {
		// Spans may have closed without this partition while it was idle, so they open again for its records.
		p.idle.notWaitedFor = false
		s.resetClosedThrough()
		s.noteSilence(p, b, now) // This only serves the advice in warnings about late records.
	}
	progressBefore := p.progress
	// The limit of max_future only rises, so that of the last offset is the highest in the batch.
	timeLimit, _ := p.timeLimit(b.Next-1, s.plan.MaxFuture)
	if err := g.applyEarlyOrWait(p, b, timeLimit); err != nil {
		return err
	}
	g.warnOfWaiting(p, b, timeLimit, now)
	for _, eventTime := range b.Times[:len(b.Offsets)] {
		if eventTime <= timeLimit {
			h.latestSeen = max(h.latestSeen, eventTime)
		}
	}
	if h.earliestWaiting < s.closedThrough {
		s.resetClosedThrough() // A span that is closed but not committed may still need a record that waits.
	}

	firstNewOffset := max(h.nextOffset, p.offsets.lookedAhead)
	g.noteEventTimes(p, b, firstNewOffset, timeLimit, now)
	s.noteProgress(p, &progressBefore, b, now) // If event time has moved on, the idle timeout starts again.
	h.nextOffset = b.Next
	p.offsets.lookedAhead = max(p.offsets.lookedAhead, b.Next)
	if p.bounded() {
		// The checkpoint of a bounded run says how far the partition was looked at, so it has to be committed again.
		p.lastCommit.own = false
	}
	return nil
}

// applyEarlyOrWait decides for each record of a batch, from the hold's nextOffset on, whether it is applied early or
// waits. timeLimit is the largest event time that max_future accepts.
func (g *gate) applyEarlyOrWait(p *partition, b *stream.Batch, timeLimit int64) error {
	h := g.holds[p]
	horizon := g.horizon(p)
	// b.Bad has the records without rows. Unknown marks those whose schema id the registry does not know.
	if !h.hasUnknownSchema {
		h.hasUnknownSchema = slices.ContainsFunc(b.Bad, func(r stream.BadRecord) bool {
			return r.Unknown && r.Offset >= h.nextOffset
		})
	}

	evaluated := false // The spec's expressions are evaluated for the batch only if one of its records is applied.
	firstRow, _ := slices.BinarySearch(b.Offsets, h.nextOffset)
	var to int
	for from := firstRow; from < len(b.Offsets); from = to {
		_, to = b.RecordAt(from) // The record has the rows [from, to).
		earliestTime := slices.Min(b.Times[from:to])
		latestTime := slices.Max(b.Times[from:to])
		if h.earlyInPanes.Has(b.Offsets[from], latestTime) {
			continue // It was applied early the last time that it was read.
		}
		run, isEarly := g.earlyRun(h, b.Offsets[from], latestTime, min(horizon, timeLimit))
		if !isEarly {
			// The record needs a horizon above all its rows, apart from those that max_future refuses. If it waits only
			// because of other records, the horizon still has to move, or it would be read again for nothing.
			neededHorizon := max(min(latestTime, timeLimit), horizon)
			h.wakeHorizon = min(h.wakeHorizon, neededHorizon)
			h.earliestWaiting = min(h.earliestWaiting, earliestTime)
			continue
		}
		if !evaluated {
			g.shard.store.Evaluate(p.Source, b)
			evaluated = true
		}
		if err := g.applyEarly(p, b, from, to, run); err != nil {
			return err
		}
	}
	return nil
}

// earlyRun reports whether the record at an offset can be applied before those that wait. latestTime is the latest
// event time of its rows, and has to be before horizon. The record must also share no open span with the records that
// wait, since each span gets its records in offset order.
//
// If ok is set, run is how a checkpoint describes the record: as one of all those below run.Offset with times before
// run.Time. A checkpoint has room for only a few runs, and a record whose run does not fit has to wait.
func (g *gate) earlyRun(h *hold, offset, latestTime, horizon int64) (run spans.Run, ok bool) {
	waitingFrom := min(horizon, h.earliestWaiting)
	if latestTime >= waitingFrom || h.hasUnknownSchema {
		return spans.Run{}, false
	}
	// Gap goes back from waitingFrom to the nearest time that no open span reaches across.
	run = spans.Run{Offset: offset + 1, Time: g.shard.declared.Gap(waitingFrom, g.shard.committedThrough)}
	return run, latestTime < run.Time && h.state.Early.Fits(run)
}

// applyEarly applies the record in the rows [from, to) of a batch before those that wait, and remembers it by its run.
func (g *gate) applyEarly(p *partition, b *stream.Batch, from, to int, run spans.Run) error {
	s := g.shard
	h := g.holds[p]
	s.noteFields(p, b.Fields, b.Quoted) // The shard's results need the fields that its sources have had so far.
	countedByEarlierOwner := h.state.Early.Has(b.Offsets[from], slices.Max(b.Times[from:to]))
	if !countedByEarlierOwner {
		p.countEarly(b, from, 1)
	}

	const (
		noTimeLimit  = math.MaxInt64 // The caller has checked max_future.
		firstReading = true          // spanKind finds out by state.Early whether the record is counted already.
	)
	var err error
	if b.Several { // The batch has records with several rows.
		err = s.applyRecords(p, b, from, to, noTimeLimit, firstReading)
	} else {
		_, _, err = s.kind.applyRun(p, b, from, to, noTimeLimit, firstReading)
	}
	h.state.Early = h.state.Early.With(run)
	h.earlyInPanes = h.earlyInPanes.With(run)
	p.lastCommit.own = false // The checkpoint has changed although the offset has not, so it has to be committed again.
	return err
}

// passEarly is called just before the applied offset passes the records of a batch. Those that were counted early are
// then no longer ahead of the offset, so it takes back what countEarly has added for them. That has been done before
// for the records below the applied or the committed offset.
func (g *gate) passEarly(p *partition, b *stream.Batch) {
	early := g.holds[p].state.Early
	firstRow, _ := slices.BinarySearch(b.Offsets, max(p.offsets.applied, p.offsets.committed))
	var to int
	for from := firstRow; from < len(b.Offsets); from = to {
		// None is before the time of every run, so this asks only whether any run reaches as far as this offset.
		if !early.Has(b.Offsets[from], stream.None) {
			return
		}
		_, to = b.RecordAt(from)
		if early.Has(b.Offsets[from], slices.Max(b.Times[from:to])) {
			p.countEarly(b, from, -1)
		}
	}
}

// countEarly keeps the counts of a partition in step with its offsets, for the early record that begins at the row
// from. sign is 1 when the record is applied, and -1 when the applied offset passes it.
//
// counts.Early is how many records are counted ahead of the offset. counts.Further is the number of rows beyond the
// first of each record, which applyBatch adds once more when the offset passes the record.
func (p *partition) countEarly(b *stream.Batch, from int, sign int64) {
	m, to := b.RecordAt(from)
	rows := to - from + m.Filtered + m.Deleted // The decoder has left the filtered and deleted rows out of the batch.
	p.uncommitted.counts.Early += sign
	p.uncommitted.counts.Further += sign * int64(rows-1)
}

// noteEventTimes moves the partition's largest event time and its watermark on, by the rows of a batch from fromOffset
// on. These are the rows that the gate sees for the first time. Rows with a time beyond timeLimit do not count,
// because max_future refuses them.
func (g *gate) noteEventTimes(p *partition, b *stream.Batch, fromOffset, timeLimit, now int64) {
	s := g.shard
	s.scratch.ignoredRows = s.scratch.ignoredRows[:0]
	from, _ := slices.BinarySearch(b.Offsets, fromOffset)
	for i := from; i < len(b.Offsets); i++ {
		if b.Times[i] > timeLimit {
			s.ignoreTimes(i, i+1)
		} else {
			p.progress.largestTime = max(p.progress.largestTime, b.Times[i])
		}
	}
	// timedRows leaves out the rows that ignoreTimes has listed, and noteRecords estimates the watermark from the rest.
	timed, from := s.timedRows(b, from)
	p.progress.noteRecords(timed, from, p.endAtFetch(b, now), s.plan.LastRecords())
}

// request adds to the request for the next poll what has to happen to the partitions in which records wait. Such a
// partition is read again if the horizon has moved far enough, and is otherwise paused once the gate has seen enough.
func (g *gate) request(r *Request) {
	for _, p := range g.shard.partitions {
		h := g.holds[p]
		noneWaits := h.nextOffset == p.offsets.applied
		if noneWaits {
			continue
		}
		horizon := g.horizon(p)
		seenEnough := g.hasSeenEnough(p, h, horizon)
		switch {
		case horizon > h.wakeHorizon:
			r.Again = append(r.Again, Offset{Partition: p.ID, At: p.offsets.applied})
			h.rewind(p)
		case seenEnough && !h.paused:
			h.paused = true
			r.Pause = append(r.Pause, p.ID)
		case !seenEnough && h.paused:
			h.paused = false
			r.Resume = append(r.Resume, p.ID)
		}
	}
}

// hasSeenEnough reports whether looking at more records of a partition cannot close any more spans, because its
// watermark is already grace past the horizon.
func (g *gate) hasSeenEnough(p *partition, h *hold, horizon int64) bool {
	if h.nextOffset < max(p.offsets.lookedAhead, h.earlyEndOffset) {
		return false // Closed-through waits for records that have been seen before, and have not come back yet.
	}
	if p.bounded() {
		return false // The run cannot end before it has read the partition up to its bound.
	}
	watermark := p.watermark()
	return watermark > horizon && watermark-horizon >= g.shard.wait.grace
}

// rewind prepares the hold of a partition for reading it again from its applied offset. The gate then decides afresh
// which records wait.
func (h *hold) rewind(p *partition) {
	h.nextOffset = p.offsets.applied
	h.earliestRereading = min(h.earliestRereading, h.earliestWaiting)
	h.earliestWaiting = math.MaxInt64
	h.latestSeen = stream.None
	h.wakeHorizon = math.MaxInt64
	h.hasUnknownSchema = false
	// Request.Again also resumes the partition, whoever has paused it.
	h.paused = false
	p.flow.paused = false
}

// gateHoldsBack reports whether closed-through may be waiting for records of a partition that have been seen, by this
// worker or an earlier owner, and that the applied offset has not passed yet. It is false for a shard without a gate.
func (s *shard) gateHoldsBack(p *partition) bool {
	return s.gate != nil && max(p.offsets.lookedAhead, s.gate.holds[p].earlyEndOffset) > p.offsets.applied
}
