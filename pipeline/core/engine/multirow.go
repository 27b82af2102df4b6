package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file applies batches in which records have several rows. A row is one object of a record. The engine decides on
// each record before it accumulates any of its rows, so that a dead letter never holds a row that counts.
//
// A pane is a stretch of event time that no window boundary divides, and is named by its start. A row is passing if it
// passes the filter (where) and is no duplicate. It is refused if it is too far ahead of the clock (max_future), or if
// its group has too long a key or is one too many for its pane (max_groups). A replay reads committed records again
// after a restart, with firstReading false. It has to accumulate the same rows, but counts nothing.
//
// If one row is refused, the whole record is, with one exception. Take windows of 10 s, and a record with rows at 5 s,
// 15 s and 25 s, of which the second finds its pane full. After the windows up to 20 s are written, a replay cannot
// know that this pane was full, and accumulates the row at 25 s. So the first reading has to accumulate it too:
// max_groups refuses only the rows of the full pane and of earlier ones, which close no later. Spans that another
// topic declares have no such order, so there max_groups decides on each row by itself (spanplace.go).

// record is one record of a batch, while it is being applied. The shard's kind of windows decides on its rows, and
// leaves them in passing in this order:
//
//	passing[:refusedEnd]                   refused
//	passing[refusedEnd:finalEnd]           not refused, but without an open window; there are none if finalEnd is less
//	passing[max(refusedEnd, finalEnd):]    all others
type record struct {
	// MultiRow has the offset, and counts the objects of the record that have not become rows.
	stream.MultiRow
	// The record has the rows [from, to) of the batch.
	from, to int

	passing    []paneRow
	refusedEnd int
	finalEnd   int

	// why and reason say why rows are refused, if refusedEnd is not 0. reason is the text for the dead letter.
	why    Reason
	reason string
	// openRows counts the outcomes of the passing rows that are neither refused nor before finalEnd. It is used only in
	// the first reading.
	openRows Outcomes
	// lostFor is set for each Reason under which the record has already been counted for a late row.
	lostFor [reasons]bool

	// The last two fields are set only with spans, whose gate can see a record more than once (gate.go).
	alreadyTimed   bool // the gate has looked at the record before, so it has already moved event time on
	alreadyCounted bool // the gate has applied the record early, so it is already counted
}

// paneRow is a row of a batch with its pane. The row is given by its index in the batch.
type paneRow struct {
	// pane is the event time at which the pane starts. An open session has the end of its pane here instead, and with
	// spans it is the time of the row.
	pane int64
	row  int32
}

func byRow(a, b paneRow) int { return cmp.Compare(a.row, b.row) }

// inFirstPane returns the rows at the start of a list that are in the same pane as the first. There must be one.
func inFirstPane(rows []paneRow) []paneRow {
	n := 1
	for n < len(rows) && rows[n].pane == rows[0].pane {
		n++
	}
	return rows[:n]
}

// rowQueue has rows of one pane that wait to be accumulated together, which is faster than one by one.
type rowQueue struct {
	pane int64
	rows []int32
}

// applyRecords applies the records in the rows [from, to). Either all of them are read for the first time, or all are
// replayed. timeLimit is the largest event time that max_future accepts in them. An error means that a record was
// refused under on_error: fail.
func (s *shard) applyRecords(p *partition, b *stream.Batch, from, to int, timeLimit int64, firstReading bool) error {
	r := &s.scratch.record
	for row := from; row < to; row = r.to {
		s.readRecord(b, r, row)
		// A replay skips what the first reading refused for an unknown schema id, even if the id is known by now.
		refusedBefore := !firstReading && p.replay.unknownSchemas.Refused(b.Schemas[row], r.Offset)
		if refusedBefore {
			s.ignoreTimes(r.from, r.to)
			for row := r.from; row < r.to; row++ {
				s.warnOfUnknownSchema(p, b, row)
			}
			continue
		}

		s.placeRecord(p, b, r, timeLimit, firstReading)
		s.refuseFuture(b, r, timeLimit)
		if !r.isFullyRefused() {
			s.kind.applyRecord(p, b, r, firstReading)
		}
		s.advanceEventTime(p, b, r, timeLimit, firstReading)

		counts := firstReading && !r.alreadyCounted
		for _, refused := range r.passing[:r.refusedEnd] {
			s.warnOfRefusedRow(p, r.why.warning(), b, int(refused.row), timeLimit)
		}
		if s.readsTables && !r.isFullyRefused() {
			s.noteMisses(p, b, r.from, r.to, timeLimit, counts)
		}
		if counts {
			if err := s.countRecord(p, b, r); err != nil {
				return err
			}
		}
	}
	s.flushQueue(p, b)
	return nil
}

// readRecord resets r to the record whose first row is from. It keeps the memory of r.passing.
func (s *shard) readRecord(b *stream.Batch, r *record, from int) {
	*r = record{from: from, passing: r.passing[:0]}
	r.MultiRow, r.to = b.RecordAt(from)
}

// placeRecord lists the passing rows of a record in r.passing, sorted by pane. Earlier panes become final first, so that
// puts the rows without an open window at the front. (Spans arrange the rows themselves, when they are applied.)
func (s *shard) placeRecord(p *partition, b *stream.Batch, r *record, timeLimit int64, firstReading bool) {
	// The store has already evaluated the filter for the whole batch.
	passing := s.store.Passing(p.Source, r.from, r.to)
	s.kind.placeRecord(p, b, r, passing, timeLimit, firstReading)
	inOnePane := len(r.passing) == 0 || len(inFirstPane(r.passing)) == len(r.passing)
	if !inOnePane {
		slices.SortStableFunc(r.passing, func(a, b paneRow) int { return cmp.Compare(a.pane, b.pane) })
	}
}

// refuseFuture refuses the whole record if the event time of a passing row is after timeLimit, and so too far ahead of
// the clock. Both times are in ns. timeLimit follows from a reading of the clock that the checkpoint stores (tick.go),
// so a replay refuses the same records.
func (s *shard) refuseFuture(b *stream.Batch, r *record, timeLimit int64) {
	for _, at := range r.passing {
		if b.Times[at.row] > timeLimit {
			r.refuse(len(r.passing), at.row, Future, s.futureReason())
			return
		}
	}
}

// checkGroupLimits refuses the whole record if a row has too long a group key. Otherwise it finds the latest open pane
// in which max_groups leaves no room for the record's groups, and refuses the rows of that pane and of all earlier
// ones.
func (s *shard) checkGroupLimits(p *partition, b *stream.Batch, r *record) {
	hasGroups := s.plan.Keys != 0 // Keys is the number of values that identify a group or a series.
	hasOpenRows := r.finalEnd != len(r.passing)
	if !hasGroups || !hasOpenRows {
		return
	}
	if s.store.MayBeTooLong(p.Source, r.from, r.to) {
		for _, at := range r.passing {
			if reason := s.store.TooLong(p.Source, int(at.row)); reason != "" {
				r.refuse(len(r.passing), at.row, Grouping, reason)
				return
			}
		}
	}

	// Each round takes the rows r.passing[begin:end] of one pane, from the last pane backward.
	end := len(r.passing)
	for end > r.finalEnd && r.refusedEnd == 0 {
		pane := r.passing[end-1].pane
		begin := end - 1
		for begin > 0 && r.passing[begin-1].pane == pane {
			begin--
		}
		row, reason := s.firstOverflow(p, b, r.passing[begin:end])
		if reason != "" {
			r.refuse(end, row, Grouping, reason)
		}
		end = begin
	}
}

// firstOverflow takes some rows of one pane, and returns the first whose group would be one too many for max_groups,
// with the reason for refusing it. The reason is "" if there is room for all.
func (s *shard) firstOverflow(p *partition, b *stream.Batch, rows []paneRow) (row int32, reason string) {
	pane := rows[0].pane
	// Usually there is room even if each of these rows, and each row in the queue, brings a new group.
	mostGroups := s.kind.groupCount(p, pane) + len(s.scratch.queue.rows) + len(rows)
	if mostGroups <= s.plan.Spec.MaxGroups {
		return 0, ""
	}

	s.flushQueue(p, b) // The exact check needs the groups of all earlier records in the pane.
	list := s.scratch.rows[:0]
	for _, at := range rows {
		list = append(list, at.row)
	}
	s.scratch.rows = list
	return s.kind.overflow(p, pane, list)
}

// refuse refuses the first n rows of r.passing. causeRow is the index in the batch of the row that is to blame, and the
// reason then says which object of the record that is.
func (r *record) refuse(n int, causeRow int32, why Reason, reason string) {
	r.refusedEnd = n
	r.why = why
	r.reason = reason
	// Numbers has, for each row, the position of its object in the record. It is nil if there is only one object.
	if r.Numbers != nil {
		r.reason = stream.OfObject(int(r.Numbers[int(causeRow)-r.from]), reason)
	}
}

// isFullyRefused reports whether the record has passing rows, and all of them are refused.
func (r *record) isFullyRefused() bool { return r.refusedEnd > 0 && r.refusedEnd == len(r.passing) }

// advanceEventTime raises the largest event time of the partition by the rows of a record. It leaves out the rows that
// are refused or after timeLimit, and lists them with ignoreTimes so that they do not move the watermark either.
func (s *shard) advanceEventTime(p *partition, b *stream.Batch, r *record, timeLimit int64, firstReading bool) {
	// If a replayed record has no open window left, max_groups may have refused it while it had one. And if it did
	// count, the checkpoint has its time already.
	perhapsRefused := !firstReading && r.finalEnd > 0 && r.finalEnd == len(r.passing)
	if r.isFullyRefused() || perhapsRefused || r.alreadyTimed {
		s.ignoreTimes(r.from, r.to)
		return
	}

	refused := r.passing[:r.refusedEnd]
	slices.SortFunc(refused, byRow)
	for row := r.from; row < r.to; row++ {
		isRefused := len(refused) > 0 && int(refused[0].row) == row
		if isRefused {
			refused = refused[1:]
		}
		// A row that is not passing can be after timeLimit without being refused.
		if isRefused || b.Times[row] > timeLimit {
			s.ignoreTimes(row, row+1)
		} else {
			p.progress.largestTime = max(p.progress.largestTime, b.Times[row])
		}
	}
}

// queueRows adds one or more rows of the same pane to those that wait to be accumulated. If these are of another pane,
// they are accumulated first.
func (s *shard) queueRows(p *partition, b *stream.Batch, rows []paneRow) {
	queue := &s.scratch.queue
	if rows[0].pane != queue.pane {
		s.flushQueue(p, b)
	}
	queue.pane = rows[0].pane
	for _, at := range rows {
		queue.rows = append(queue.rows, at.row)
	}
}

// flushQueue accumulates the rows that wait. None of them can be refused, because checkGroupLimits has let them in.
func (s *shard) flushQueue(p *partition, b *stream.Batch) {
	queue := &s.scratch.queue
	if len(queue.rows) > 0 {
		s.kind.accumulate(p, b, queue.pane, windows.Listed(queue.rows))
		s.noteFailures(p, b, windows.Listed(queue.rows), nil)
		if s.witness != nil {
			s.witness.noteAccumulated(windows.Listed(queue.rows), nil)
		}
		queue.rows = queue.rows[:0]
	}
}

// countRecord counts the outcomes of a record and of its rows in the first reading, and makes at most one dead letter
// for it. It returns an error if rows are refused under on_error: fail.
func (s *shard) countRecord(p *partition, b *stream.Batch, r *record) error {
	deadLetter := stream.DeadLetter{Partition: p.ID, Offset: r.Offset, Reason: r.reason}
	// r.Filtered and r.Deleted count further objects, which the decoder has left out of the batch: those that the
	// filter drops and that cannot be decoded, and those that are null at the path of source.within.
	rowCount := r.to - r.from
	if r.isFullyRefused() {
		// All objects of the record count as refused, even those that are filtered or deletions.
		deadLetter.Record = originalRecord(b, r.from)
		return s.reject(p, r.why, deadLetter, Outcomes{}, rowCount+r.Filtered+r.Deleted)
	}

	// outcomes counts all objects that are not refused. The rows that are not passing are duplicates or filtered.
	outcomes := r.openRows
	outcomes.Duplicate = int64(len(b.DuplicatesIn(r.from, r.to)))
	outcomes.Filtered = int64(rowCount-len(r.passing)+r.Filtered) - outcomes.Duplicate
	outcomes.Deleted = int64(r.Deleted)
	for k := r.refusedEnd; k < r.finalEnd; k++ {
		s.countFinalRow(p, b, r, r.passing[k], &outcomes)
	}
	if r.refusedEnd > 0 {
		deadLetter.Record = s.deadLetterRecord(b, r, r.passing[:r.refusedEnd])
		return s.reject(p, r.why, deadLetter, outcomes, r.refusedEnd)
	}

	// Nothing is refused. Late rows get a dead letter only if the spec asks for that, and normally not if a revision
	// (updates.revise) will count them.
	p.uncommitted.counts.countRecord(outcomes, Outcomes{})
	lateRows := s.deadLetterRows(p, r.Offset, r.passing[:r.finalEnd])
	// If no row is late, the rows without an open window are skipped, and need no dead letter.
	if outcomes.Late > 0 && len(lateRows) > 0 {
		deadLetter.Reason = s.lateReason()
		deadLetter.Late = true
		deadLetter.Record = s.deadLetterRecord(b, r, lateRows)
		s.addDeadLetter(p, deadLetter)
	}
	return nil
}

// countOpenRows counts some rows of a record that are accumulated in one pane. With hopping windows, they may still be
// late for the earlier windows of that pane.
func (s *shard) countOpenRows(p *partition, b *stream.Batch, r *record, rows []paneRow) {
	pane := rows[0].pane
	n := int64(len(rows))
	if s.isLeadIn(pane) {
		r.openRows.Skipped += n
		return
	}
	r.openRows.Aggregated += n
	if !s.isPartlyLate(p, r.Offset, pane) {
		return
	}
	r.openRows.LatePartial += n
	why := s.noteLateRow(p, r.Offset, pane) // This also marks the written windows for a revision, if there will be one.
	records := r.countOnce(why)
	loss := s.recordLateLoss(p, why, r.Offset, records, n, pane)
	for _, at := range rows {
		s.noteSender(loss, p, b, int(at.row))
	}
}

// countFinalRow counts a row of a record whose pane has no open window, and adds it to outcomes. The row is skipped if
// the last window of the pane got no result because it began before reading did. Otherwise the row is late.
func (s *shard) countFinalRow(p *partition, b *stream.Batch, r *record, at paneRow, outcomes *Outcomes) {
	pane := at.pane
	s.warnOfLateRow(p, b, int(at.row))
	if s.isSkipped(p, r.Offset, s.plan.LastEnd(pane)) {
		outcomes.Skipped++
		s.warnOfSkippedSample(p, b, b.Times[at.row])
		return
	}
	outcomes.Late++
	why := s.noteLateRow(p, r.Offset, pane) // This also marks the windows for a revision, if there will be one.
	records := r.countOnce(why)
	loss := s.recordLateLoss(p, why, r.Offset, records, 1, pane)
	s.noteSender(loss, p, b, int(at.row))
}

// countOnce returns 1 for the first row that the record loses for a reason, and 0 for the others. So a record counts
// once in each Loss, which is the total that is reported to the user for one Reason.
func (r *record) countOnce(why Reason) int64 {
	if r.lostFor[why] {
		return 0
	}
	r.lostFor[why] = true
	return 1
}

// deadLetterRecord returns the content of the dead letter for some lost rows of a record. That is a record with only
// these rows, so that the others do not count twice if it is produced again. It is the original record if all passing
// rows are lost, or if the client cannot make a part of a record.
func (s *shard) deadLetterRecord(b *stream.Batch, r *record, lost []paneRow) any {
	if len(lost) == len(r.passing) || b.Part == nil {
		return originalRecord(b, r.from)
	}
	rows := make([]int, len(lost))
	for k, at := range lost {
		rows[k] = int(at.row)
	}
	slices.Sort(rows)
	return b.Part(rows)
}
