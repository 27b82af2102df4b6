package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file applies a batch of records to the open windows of a shard. Every record passes through it, so it has to be
// fast.
//
// A shard is the set of partitions whose records are aggregated together. A row is one object of a record, and most
// records are one row. A pane is a stretch of event time that no window boundary divides. The windows that end at or
// before the event time committed-through are final, and a row is late if all its windows are.
//
// After a restart, the records below the committed offset are read again to rebuild the open windows. This is the
// replay. Its records are not counted or sent to the dead-letter topic a second time, and the parameter firstReading is
// false for them. The parameter timeLimit is the largest event time that max_future accepts, and now is the clock time.
// offsets.applied is the offset of the partition's next record to apply. The outcomes of records are collected in
// p.uncommitted until a commit reports them.
//
// Rows are applied in runs, so that most decisions are made once for many rows. For example, take windows of 10 s and a
// partition whose committed offset is 103:
//
//	offset       100  101  102  103  104  105
//	event time   18   19   21   22   24   31
//
// applyRows divides this batch at the offset 103, where the replay ends. applyRun then divides both parts by pane, so
// the rows are accumulated in four calls: 100 to 101, 102, 103 to 104, and 105.

// scratch is reused memory for the batch that is being applied. The shards of one window size share it.
type scratch struct {
	// ignoredRows are the indexes of the rows that must not move event time on, such as refused ones. They ascend.
	ignoredRows []int32
	// timedView has the offsets and times of the other rows, if any row is ignored.
	timedView stream.Batch
	// record is the record that is being applied, in a batch whose records have several rows (multirow.go).
	record record
	// queue has the rows of such records that wait to be accumulated together.
	queue rowQueue
	// rows is a short-lived list of row indexes.
	rows []int32
	// undated has the rejected records of the batch that have no usable event time (warnings.go).
	undated []warned.Rejection
	// now is the clock time at which the batch is applied, in ns.
	now int64
}

// applyOrHold applies the records of a batch. If another topic declares the windows, the shard has a gate, which holds
// records back until their windows are known.
func (s *shard) applyOrHold(p *partition, b *stream.Batch, now int64) error {
	if s.gate != nil {
		return s.gate.applyOrHold(p, b, now)
	}
	return s.applyBatch(p, b, now)
}

// applyBatch applies a batch of a partition's records in offset order, and updates the partition's watermark and
// offset. It ignores the records that it has applied before, so each one counts once even if it is fetched again.
func (s *shard) applyBatch(p *partition, b *stream.Batch, now int64) error {
	s.noteFields(p, b.Fields, b.Quoted) // The shard's results need the fields that its sources have had so far.
	if b.Next <= p.offsets.applied {
		return nil
	}
	s.waitAgainFor(p)
	s.noteSilence(p, b, now) // This only serves the advice in warnings about late records.

	progressBefore := p.progress
	s.scratch.now = now
	s.scratch.ignoredRows = s.scratch.ignoredRows[:0]
	s.scratch.queue.rows = s.scratch.queue.rows[:0]
	s.scratch.undated = s.scratch.undated[:0]

	firstNewRow, _ := slices.BinarySearch(b.Offsets, p.offsets.applied)
	if firstNewRow < len(b.Offsets) {
		s.store.Evaluate(p.Source, b) // It evaluates the spec's expressions for all rows at once.
		apply := s.applyRows
		if s.witness != nil {
			apply = s.applyWitnessed
		}
		if err := apply(p, b, firstNewRow, now); err != nil {
			return err
		}
	}
	// Bad records come after the rows, because the list of unknown schema ids has a limited length. An id that a bad
	// record adds could otherwise displace one that the replayed rows of this batch still need.
	if err := s.applyBad(p, b); err != nil {
		return err
	}
	p.countRestOfBatch(b)
	s.ignoreLateBeginning(p, &progressBefore, b)

	timed, firstTimedRow := s.timedRows(b, firstNewRow)
	if s.gate != nil { // The rows that the gate has looked at are not among the timed ones, but they are neighbours too.
		s.placeUndated(p, b, firstNewRow)
	} else {
		s.placeUndated(p, timed, firstTimedRow)
	}

	if p.replaying() && !p.progress.isLive() {
		s.heedFinalRows(b)
		timed, firstTimedRow = s.timedRows(b, firstNewRow)
	}
	// The watermark is estimated from the rows that are not ignored, unless the client knows it, as a backfill does. In
	// a backlog, the estimate goes by the last LastRecords of them.
	p.progress.noteRecords(timed, firstTimedRow, p.endAtFetch(b, now), s.plan.LastRecords())
	if b.Floor != nil {
		p.progress.watermark = *b.Floor
	}
	s.noteLeads(p, b) // These are the records that a search by Kafka timestamp would miss.
	s.noteProgress(p, &progressBefore, b, now)

	s.partials.stale = true // The partial results of the open windows may have changed.
	p.offsets.applied = b.Next
	p.offsets.leaderEpoch = b.Epoch
	return nil
}

// countRestOfBatch counts what is left when the rows and bad records of a batch have been counted: the tombstones, the
// offsets without a record, and how many more rows than records there were. It leaves out the offsets that were applied
// or committed before, so it has to be called before offsets.applied moves past the batch.
func (p *partition) countRestOfBatch(b *stream.Batch) {
	firstUncounted := max(p.offsets.applied, p.offsets.committed)
	if b.Next <= firstUncounted {
		return
	}
	// withValue and rows include the bad records. Offsets without a record are transaction markers, or records that
	// were aborted or compacted away.
	withValue, rows, tombstones := b.Count(firstUncounted)
	withoutRecord := b.Next - firstUncounted - withValue - tombstones
	p.uncommitted.counts.Further += rows - withValue
	p.uncommitted.counts.addOutcomes(Outcomes{Tombstones: tombstones, Other: withoutRecord})
}

// ignoreLateBeginning takes back the event time of a partition that has had nothing but late records, such as those of a
// new device whose clock is an hour behind. The partition then stays idle, where it would otherwise hold all windows back
// by that hour. This survives a restart, because its checkpoint has no event time either.
func (s *shard) ignoreLateBeginning(p *partition, before *progress, b *stream.Batch) {
	hasJustBegun := before.largestTime == stream.None && p.progress.largestTime != stream.None
	if !hasJustBegun || p.Held > 0 {
		return
	}
	lastEnd := s.plan.LastEnd(s.plan.Pane(p.progress.largestTime))
	if lastEnd <= s.committedThrough && !s.isSkipped(p, b.Next-1, lastEnd) {
		p.progress.largestTime = stream.None
	}
}

// noteProgress compares the event time of a partition with what it was before a batch. If the batch has moved it on,
// the partition is active, and its idle timeout starts again.
func (s *shard) noteProgress(p *partition, before *progress, b *stream.Batch, now int64) {
	largestTimeRose := p.progress.largestTime > before.largestTime
	if largestTimeRose {
		p.progress.raisedAt = now
		p.noteHistoryAge(b, now) // An import of old data keeps its last window open longer (history.go).
	}
	if largestTimeRose && before.largestTime == stream.None && s.othersHaveNoRecords(p) {
		s.restartIdleTimeouts(now) // A partition without records is waited for from the shard's first record on.
	}
	if largestTimeRose || p.progress.watermark > before.watermark {
		s.noteActivity(p, b.Next, now)
	}
}

// othersHaveNoRecords reports whether no other partition of the shard has an event time yet.
func (s *shard) othersHaveNoRecords(p *partition) bool {
	return !slices.ContainsFunc(s.partitions, func(other *partition) bool {
		return other != p && other.progress.largestTime != stream.None
	})
}

// applyRows applies the rows of a batch from the index from on. It divides them into runs, and begins a new run at each
// offset from which rows are treated differently.
func (s *shard) applyRows(p *partition, b *stream.Batch, from int, now int64) error {
	apply := s.applyRun
	if b.Several { // Some records of the batch have several rows.
		apply = s.applyRecords
	}
	for from < len(b.Offsets) {
		offset := b.Offsets[from]
		firstReading := offset >= p.offsets.committed

		// max_future is checked against a stored reading of the clock, the tick, so that a replay refuses the same
		// records (tick.go). Only a first reading moves the tick on.
		if firstReading {
			p.updateTick(offset, now, s.plan.MaxFuture, s.plan.Snapshots.Enabled)
		}
		timeLimit, runEndOffset := p.timeLimit(offset, s.plan.MaxFuture) // The limit holds until the next tick.
		if !firstReading {
			runEndOffset = min(runEndOffset, p.offsets.committed)
		}
		// A record of a window that an earlier run of the pipeline has written counts as skipped below this offset,
		// and as late from it on.
		if offset < p.skipped.lateFromOffset {
			runEndOffset = min(runEndOffset, p.skipped.lateFromOffset)
		}
		to, _ := slices.BinarySearch(b.Offsets, runEndOffset)

		// With snapshots, updateTick raises the last tick in place, so it has to know what that tick has refused.
		if s.plan.Snapshots.Enabled {
			p.noteRefusedTimes(offset, b.Times[from:to], timeLimit)
		}
		if p.warnings.retimed && !firstReading {
			s.warnOfRetimed(p, b.Times[from:to], timeLimit)
		}
		if err := apply(p, b, from, to, timeLimit, firstReading); err != nil {
			return err
		}
		from = to
	}
	return nil
}

// applyRun applies the rows with the indexes [from, to), each of which is a record. It sets aside those that are
// refused for their event time or their schema id, and passes the others to the shard's kind of windows. Rows that must
// not move event time on are listed in scratch.ignoredRows, by ignoreTimes.
func (s *shard) applyRun(p *partition, b *stream.Batch, from, to int, timeLimit int64, firstReading bool) error {
	usableEnd := from // No row in [row, usableEnd) was refused for its schema id.
	for row := from; row < to; {
		next := row + 1
		switch {
		case b.Times[row] > timeLimit:
			if err := s.applyFuture(p, b, row, timeLimit, firstReading); err != nil {
				return err
			}

		case !firstReading && p.replay.unknownSchemas.Refused(b.Schemas[row], b.Offsets[row]):
			// The registry did not know this schema id at the first reading, so the record was in no window then.
			s.ignoreTimes(row, next)
			s.warnOfUnknownSchema(p, b, row)

		default:
			if row >= usableEnd {
				usableEnd = to
				if !firstReading {
					usableEnd = p.replay.unknownSchemas.Next(b, row, to) // the next refused row, or to
				}
			}
			// The kind applies as many rows as lie in the same place, which is usually one pane.
			ignoredBefore := len(s.scratch.ignoredRows)
			end, largest, err := s.kind.applyRun(p, b, row, usableEnd, timeLimit, firstReading)
			if err != nil {
				return err
			}
			next = end

			// Rows that the kind has ignored, such as those that max_groups refuses, do not move event time on.
			// Rows that where filters out do.
			if ignored := s.scratch.ignoredRows[ignoredBefore:]; len(ignored) > 0 {
				largest = largestWithout(b.Times, row, next, ignored)
			}
			p.progress.largestTime = max(p.progress.largestTime, largest)
		}
		row = next
	}
	return nil
}

// sameRange looks at times[from:to], and returns the index of the first time that lies outside [first, last], or to if
// there is none. It also returns the largest time before that index. times[from] must lie inside the range. The kinds
// of windows use it to find the rows that go to the same place, such as one pane.
func sameRange(times []int64, from, to int, first, last int64) (end int, largest int64) {
	largest = times[from]
	width := uint64(last - first)
	for i, eventTime := range times[from:to] {
		// A time before first wraps around to a large unsigned number, so one comparison checks both bounds.
		if uint64(eventTime-first) > width {
			return from + i, largest
		}
		largest = max(largest, eventTime)
	}
	return to, largest
}

// largestWithout returns the largest of times[from:to] whose index is not in ignored, or None if all are. The ignored
// indexes must ascend, and none may be less than from.
func largestWithout(times []int64, from, to int, ignored []int32) int64 {
	largest := int64(stream.None)
	for i := from; i < to; i++ {
		if len(ignored) > 0 && int(ignored[0]) == i {
			ignored = ignored[1:]
		} else {
			largest = max(largest, times[i])
		}
	}
	return largest
}

// applyPane applies the rows [from, to), which all lie in the pane that begins at the event time pane.
//
// Only committed-through makes a row late. A window that is closed but still waits for its commit takes more rows,
// because a replay after a crash would take them too.
func (s *shard) applyPane(p *partition, b *stream.Batch, pane int64, from, to int, firstReading bool) error {
	isLate := s.plan.LastEnd(pane) <= s.committedThrough // LastEnd is the end of the pane's last window.
	return s.applyPlaced(p, b, pane, isLate, from, to, firstReading)
}

// applyPlaced filters, accumulates and counts the rows [from, to), for which the caller has found the pane. pane is the
// event time that identifies it: its start, or its end for an open pane of sessions. isLate says that the rows have no
// open window.
func (s *shard) applyPlaced(
	p *partition, b *stream.Batch, pane int64, isLate bool, from, to int, firstReading bool,
) error {
	rows := s.passingRows(p, b, from, to, firstReading) // These pass where, and are no duplicates.
	if rows.Length() == 0 {
		return nil
	}
	if isLate {
		s.applyLate(p, b, rows, s.plan.LastEnd(pane), firstReading)
		return nil
	}

	refused := s.kind.accumulate(p, b, pane, rows) // It returns the rows whose group is refused, as by max_groups.
	if s.plan.Failures != nil {
		s.noteFailures(p, b, rows, refused)
	}
	if s.witness != nil {
		s.witness.noteAccumulated(rows, refused)
	}
	if err := s.refuseRows(p, b, refused, firstReading); err != nil {
		return err
	}
	accumulated := int64(rows.Length() - len(refused))
	if firstReading && s.isLeadIn(pane) {
		p.uncommitted.counts.Skipped += accumulated
		return nil
	}
	if firstReading {
		p.uncommitted.counts.Aggregated += accumulated
	}

	// The first offset can stand for all rows, because applyRows has ended the run where the answer could change.
	if firstReading && accumulated > 0 && s.isPartlyLate(p, b.Offsets[rows.At(0)], pane) {
		offset := b.Offsets[rows.At(0)]
		p.uncommitted.counts.LatePartial += accumulated
		why := s.noteLateRow(p, offset, pane) // This also marks the final windows for a revision, if there will be one.
		loss := s.recordLateLoss(p, why, offset, accumulated, accumulated, pane)
		for k := range rows.Length() {
			if len(refused) > 0 && refused[0].Row == rows.At(k) { // Both lists ascend.
				refused = refused[1:]
			} else {
				s.noteSender(loss, p, b, rows.At(k))
			}
		}
	}
	return nil
}

// isPartlyLate reports whether the record at an offset, whose pane still has an open window, is late for another window
// of that pane. With hopping windows of 30 s every 10 s, the pane from 20 s to 30 s is in the windows that end at 30 s,
// 40 s and 50 s. If committed-through is 40 s, a new record of that pane counts only in the last one. The pane's
// FirstEnd is 30 s, and its LastEnd is 50 s.
//
// A window that began before the first record that the group read is skipped and never written, so no record is late
// for it.
func (s *shard) isPartlyLate(p *partition, offset, pane int64) bool {
	firstEnd := s.plan.FirstEnd(pane)
	if firstEnd > s.committedThrough {
		return false
	}
	// A record has only one session. Its pane can still be before committed-through, while the shard catches up after
	// --resume-from-sink.
	if p.sessions != nil {
		return false
	}
	lastFinalEnd := min(s.plan.Pane(s.committedThrough), s.plan.LastEnd(pane)) // Windows end where panes begin.
	return s.isLateForAny(p, offset, firstEnd, lastFinalEnd)
}
