package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file applies batches in which records have several rows. It decides on each record before any
// of its rows is accumulated, so that a dead letter never holds a row that counts.
//
// If one row is refused, the whole record is, with one exception. Say a record has rows in the panes A
// and B, and A has no room for a group. When A is written and B is still open, a replay cannot know that
// A was full, and takes the row in B. So max_groups refuses the rows of the full pane and of earlier
// ones, which close no later. Rows of later panes count. Declared spans have no such order, so there
// max_groups decides on each row by itself (spanplace.go).

// record is one record of a batch, while it is applied. Its kind of windows decides on the rows, and leaves
// passing in this order: the refused ones, the other ones without an open window, and those that count.
type record struct {
	stream.MultiRow
	from, to       int       // its rows
	passing        []paneRow // those that where passes
	lateEnd        int       // how many of passing, from the first on, have no open window
	refusedEnd     int       // how many of passing, from the first on, are refused
	why            Reason
	reason         string
	openRows       Fates         // of the rows that are neither refused nor closed, if the record is live
	lostFor        [reasons]bool // for what it has late rows
	alreadyTimed   bool          // a gate has looked at it before, so it has moved event time already
	alreadyCounted bool          // a gate has let it pass early, so it is counted already
}

// paneRow is a row with the start of its pane.
type paneRow struct {
	pane int64
	row  int32
}

func byRow(a, b paneRow) int { return cmp.Compare(a.row, b.row) }

// rowQueue are rows of one pane that wait to be accumulated together, which is faster than one by one.
type rowQueue struct {
	pane int64
	rows []int32
}

// applyRecords applies the records in rows [i, end), all live or all replayed, under one limit of event
// time.
func (s *shard) applyRecords(p *partition, b *stream.Batch, i, end int, limit int64, live bool) error {
	for r := &s.scratch.record; i < end; i = r.to {
		s.readRecord(b, r, i)
		if !live && p.replay.unknownSchemas.Refused(b.Schemas[i], r.Offset) {
			s.ignoreTimes(r.from, r.to)
			continue
		}
		s.placeRecord(p, b, r, limit, live)
		if s.refuseFuture(b, r, limit); !r.isFullyRefused() {
			s.kind.applyRecord(p, b, r, live)
		}
		if s.advanceEventTime(p, b, r, limit, live); !live || r.alreadyCounted {
			continue
		}
		if err := s.countRecord(p, b, r); err != nil {
			return err
		}
	}
	s.flushQueue(p, b)
	return nil
}

// readRecord makes r the record that begins at a row.
func (s *shard) readRecord(b *stream.Batch, r *record, from int) {
	*r = record{from: from, passing: r.passing[:0]}
	r.MultiRow, r.to = b.RecordAt(from)
}

// placeRecord finds the panes of a record's passing rows.
func (s *shard) placeRecord(p *partition, b *stream.Batch, r *record, limit int64, live bool) {
	s.kind.placeRecord(p, b, r, s.store.Passing(p.Source, r.from, r.to), limit, live)
	slices.SortStableFunc(r.passing, func(a, b paneRow) int { return cmp.Compare(a.pane, b.pane) })
}

// refuseFuture refuses a record that has a passing row too far ahead of the clock.
func (s *shard) refuseFuture(b *stream.Batch, r *record, limit int64) {
	for _, at := range r.passing {
		if b.Times[at.row] > limit {
			r.refuse(len(r.passing), at.row, Future, s.futureReason())
			return
		}
	}
}

// checkGroupLimits finds the rows of a record that max_groups refuses in their panes.
func (s *shard) checkGroupLimits(p *partition, b *stream.Batch, r *record) {
	if s.plan.Keys == 0 || r.lateEnd == len(r.passing) {
		return
	}
	for _, at := range r.passing {
		if reason := s.store.TooLong(p.Source, int(at.row)); reason != "" {
			r.refuse(len(r.passing), at.row, Grouping, reason)
			return
		}
	}
	for end := len(r.passing); end > r.lateEnd && r.refusedEnd == 0; {
		pane, begin := r.passing[end-1].pane, end-1
		for begin > 0 && r.passing[begin-1].pane == pane {
			begin--
		}
		if row, reason := s.firstOverflow(p, b, r.passing[begin:end]); reason != "" {
			r.refuse(end, row, Grouping, reason)
		}
		end = begin
	}
}

// firstOverflow returns the first of the rows of one pane whose group is one too many, and the reason.
func (s *shard) firstOverflow(p *partition, b *stream.Batch, rows []paneRow) (row int32, reason string) {
	pane := rows[0].pane
	if s.kind.groupCount(p, pane)+len(s.scratch.queue.rows)+len(rows) <= s.plan.Spec.MaxGroups {
		return 0, ""
	}
	s.flushQueue(p, b)
	list := s.scratch.rows[:0]
	for _, at := range rows {
		list = append(list, at.row)
	}
	s.scratch.rows = list
	return s.kind.overflow(p, pane, list)
}

// refuse refuses the first n passing rows, because of one of them.
func (r *record) refuse(n int, row int32, why Reason, reason string) {
	r.refusedEnd, r.why, r.reason = n, why, reason
	if r.Numbers != nil {
		r.reason = stream.OfObject(int(r.Numbers[int(row)-r.from]), reason)
	}
}

// isFullyRefused reports whether the record is refused as a whole.
func (r *record) isFullyRefused() bool { return r.refusedEnd > 0 && r.refusedEnd == len(r.passing) }

// advanceEventTime moves event time on by the rows of a record that are not refused.
func (s *shard) advanceEventTime(p *partition, b *stream.Batch, r *record, limit int64, live bool) {
	perhapsRefused := !live && r.lateEnd > 0 && r.lateEnd == len(r.passing) // see applyLate
	if r.isFullyRefused() || perhapsRefused || r.alreadyTimed {
		s.ignoreTimes(r.from, r.to)
		return
	}
	refused := r.passing[:r.refusedEnd]
	slices.SortFunc(refused, byRow)
	for i := r.from; i < r.to; i++ {
		isRefused := len(refused) > 0 && int(refused[0].row) == i
		if isRefused {
			refused = refused[1:]
		}
		if isRefused || b.Times[i] > limit {
			s.ignoreTimes(i, i+1)
		} else {
			p.progress.largestTime = max(p.progress.largestTime, b.Times[i])
		}
	}
}

func (s *shard) queueRow(p *partition, b *stream.Batch, at paneRow) {
	a := &s.scratch.queue
	if at.pane != a.pane {
		s.flushQueue(p, b)
	}
	a.pane, a.rows = at.pane, append(a.rows, at.row)
}

// flushQueue accumulates the rows that wait. admit has seen to it that none is refused.
func (s *shard) flushQueue(p *partition, b *stream.Batch) {
	if a := &s.scratch.queue; len(a.rows) > 0 {
		s.kind.accumulate(p, b, a.pane, windows.Listed(a.rows))
		a.rows = a.rows[:0]
	}
}

// countRecord counts a live record and its rows, and makes its dead letter.
func (s *shard) countRecord(p *partition, b *stream.Batch, r *record) error {
	d := stream.DeadLetter{Partition: p.ID, Offset: r.Offset, Reason: r.reason}
	if r.isFullyRefused() {
		d.Record = originalRecord(b, r.from)
		return s.reject(p, r.why, d, Fates{}, r.to-r.from+r.Filtered+r.Deleted)
	}
	rows := r.openRows
	rows.Filtered, rows.Deleted = int64(r.to-r.from-len(r.passing)+r.Filtered), int64(r.Deleted)
	rows.Duplicate = int64(len(b.DuplicatesIn(r.from, r.to)))
	rows.Filtered -= rows.Duplicate
	for k := r.refusedEnd; k < r.lateEnd; k++ {
		s.countClosedRow(p, r, r.passing[k].pane, &rows)
	}
	if r.refusedEnd > 0 {
		d.Record = s.deadLetterRecord(b, r, r.passing[:r.refusedEnd])
		return s.reject(p, r.why, d, rows, r.refusedEnd)
	}
	p.uncommitted.counts.countRecord(rows, Fates{})
	if late := s.deadLetterRows(p, r.Offset, r.passing[:r.lateEnd]); rows.Late > 0 && len(late) > 0 {
		d.Reason, d.Record = lateReason, s.deadLetterRecord(b, r, late)
		p.uncommitted.deadLetters = append(p.uncommitted.deadLetters, d)
	}
	return nil
}

// countOpenRow counts a row of a record that is accumulated in a pane.
func (s *shard) countOpenRow(p *partition, r *record, pane int64) {
	r.openRows.Aggregated++
	if !s.isPartlyLate(p, r.Offset, pane) {
		return
	}
	r.openRows.LatePartial++
	if why := s.noteLateRow(p, r.Offset, pane); why.concernsPartlyLate() {
		s.recordLateLoss(p, why, r.Offset, r.countOnce(why), 1, pane)
	}
}

// countClosedRow adds a row of a record to rows. Its pane has no open window.
func (s *shard) countClosedRow(p *partition, r *record, pane int64, rows *Fates) {
	if s.isSkipped(p, r.Offset, s.plan.LastEnd(pane)) {
		rows.Skipped++
		return
	}
	rows.Late++
	why := s.noteLateRow(p, r.Offset, pane)
	s.recordLateLoss(p, why, r.Offset, r.countOnce(why), 1, pane)
}

// countOnce is 1 for the first row that the record loses for a reason, and 0 for the others.
func (r *record) countOnce(why Reason) int64 {
	if r.lostFor[why] {
		return 0
	}
	r.lostFor[why] = true
	return 1
}

// deadLetterRecord returns what the dead letter of some rows holds: the original if no other row counts, else a
// record of these rows alone.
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
