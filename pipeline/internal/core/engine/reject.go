package engine

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/spec"
)

// This file handles the records that are in no window: bad, refused and late ones.

// applyBad sets the records of a batch aside that have no rows.
func (s *shard) applyBad(p *partition, b *stream.Batch) error {
	for i := range b.Bad {
		var err error
		switch r := &b.Bad[i]; {
		case r.Offset < p.offsets.applied:
		case r.Offset < p.offsets.committed:
			err = p.replayBad(r)
		case r.LeftOut:
			p.uncommitted.counts.countRecord(Fates{Filtered: int64(r.Rows() - r.Deleted), Deleted: int64(r.Deleted)}, Fates{})
		default:
			if r.Unknown {
				p.replay.unknownSchemas.Add(r.Schema, r.Offset)
			}
			err = s.reject(p, Unusable, stream.DeadLetter{Partition: p.ID, Offset: r.Offset, Reason: r.Reason, Record: r.Record}, Fates{}, r.Rows())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// replayBad checks that a record whose schema is unknown was refused before, too.
func (p *partition) replayBad(r *stream.BadRecord) error {
	if !r.Unknown {
		return nil
	}
	if !p.replay.unknownSchemas.Explains(r.Schema, r.Offset) {
		return stream.Stopf("topic %s, partition %d, offset %d: the registry no longer knows schema id %d, with which this record was read before; "+
			"restore the schema and start again", p.ID.Topic, p.ID.ID, r.Offset, r.Schema)
	}
	p.replay.unknownSchemas.Again(r.Schema, r.Offset)
	return nil
}

// reject handles a record of which n rows are refused, as on_error says. others are its other rows.
func (s *shard) reject(p *partition, why Reason, d stream.DeadLetter, others Fates, n int) error {
	p.recordLoss(why, 1, int64(n), d)
	switch s.plan.Spec.OnError {
	case spec.OnErrorFail:
		return stream.Stopf("topic %s, partition %d, offset %d: %s (on_error: fail)", d.Partition.Topic, d.Partition.ID, d.Offset, d.Reason)
	case spec.OnErrorSkip:
		p.uncommitted.counts.countRecord(others, Fates{Skipped: int64(n)})
	default:
		p.uncommitted.counts.countRecord(others, Fates{Bad: int64(n)})
		p.uncommitted.deadLetters = append(p.uncommitted.deadLetters, d)
	}
	return nil
}

// rejectRow refuses a record that is one row.
func (s *shard) rejectRow(p *partition, b *stream.Batch, i int, why Reason, reason string) error {
	return s.reject(p, why, stream.DeadLetter{Partition: p.ID, Offset: b.Offsets[i], Reason: reason, Record: originalRecord(b, i)}, Fates{}, 1)
}

// passingRows returns the rows in [from, to) that where and unique pass, and counts the others. Each row is a record.
func (s *shard) passingRows(p *partition, b *stream.Batch, from, to int, live bool) windows.Selection {
	rows := s.store.Passing(p.Source, from, to)
	if live {
		p.uncommitted.counts.Filtered += int64(to - from - rows.Length())
		p.uncommitted.counts.Duplicate += int64(len(b.DuplicatesIn(from, to)))
	}
	return rows
}

// refuseRows handles rows that max_groups has refused, each of which is a record. They do not move event time.
func (s *shard) refuseRows(p *partition, b *stream.Batch, refused []windows.Refusal, live bool) error {
	for _, r := range refused {
		if s.ignoreTimes(r.Row, r.Row+1); !live {
			continue
		}
		if err := s.rejectRow(p, b, r.Row, Grouping, r.Reason); err != nil {
			return err
		}
	}
	return nil
}

// applyLate handles records whose windows are all decided. In a replay they do not move event time:
// max_groups may have refused them while their windows were open, and if not, the checkpoint has their times.
func (s *shard) applyLate(p *partition, b *stream.Batch, rows windows.Selection, end int64, live bool) {
	if live {
		s.countLate(p, b, rows, end)
		return
	}
	for k := range rows.Length() {
		s.ignoreTimes(rows.At(k), rows.At(k)+1)
	}
}

// applyFuture handles a row that is too far ahead of the clock. where comes first.
func (s *shard) applyFuture(p *partition, b *stream.Batch, i int, live bool) error {
	s.ignoreTimes(i, i+1)
	switch {
	case !live:
	case s.store.Passing(p.Source, i, i+1).Length() == 0:
		p.uncommitted.counts.Filtered++
		p.uncommitted.counts.Duplicate += int64(len(b.DuplicatesIn(i, i+1)))
	default:
		return s.rejectRow(p, b, i, Future, s.futureReason())
	}
	return nil
}

func (s *shard) futureReason() string {
	return fmt.Sprintf("event time is more than max_future (%v) ahead of the clock", s.plan.Spec.MaxFuture)
}

// countLate counts records whose windows are all decided. The last of these windows ended at
// end. If that window is incomplete, since it begins before the first record that the group read,
// it is never written, and the records count as skipped.
func (s *shard) countLate(p *partition, b *stream.Batch, rows windows.Selection, end int64) {
	n := int64(rows.Length())
	offset := b.Offsets[rows.At(0)]
	if s.isSkipped(p, offset, end) {
		p.uncommitted.counts.Skipped += n
		return
	}
	p.uncommitted.counts.Late += n
	pane := s.plan.StartOf(end)
	why := s.noteLateRow(p, offset, pane)
	s.recordLateLoss(p, why, offset, n, n, pane)
	if !s.lateRowsBecomeDeadLetters(pane) {
		return
	}
	for k := range rows.Length() {
		i := rows.At(k)
		p.uncommitted.deadLetters = append(p.uncommitted.deadLetters, stream.DeadLetter{Partition: p.ID, Offset: b.Offsets[i], Reason: lateReason, Record: originalRecord(b, i)})
	}
}

const lateReason = "late: its window was closed"

func originalRecord(b *stream.Batch, i int) any {
	if b.Record == nil {
		return nil
	}
	return b.Record(i)
}

// ignoreTimes notes that the rows [from, to) say nothing about event time. Rows are noted in ascending order.
func (s *shard) ignoreTimes(from, to int) {
	for i := from; i < to; i++ {
		s.scratch.ignoredRows = append(s.scratch.ignoredRows, int32(i))
	}
}

// timedRows returns the offsets and times of a batch, from a row on, without the rows that are ignored. The
// watermark of a backlog and the usual delay follow from these.
func (s *shard) timedRows(b *stream.Batch, from int) (*stream.Batch, int) {
	ignored, view := s.scratch.ignoredRows, &s.scratch.timedView
	if len(ignored) == 0 {
		return b, from
	}
	view.Offsets, view.Times, view.Next = view.Offsets[:0], view.Times[:0], b.Next
	for i := from; i < len(b.Offsets); i++ {
		if len(ignored) > 0 && int(ignored[0]) == i {
			ignored = ignored[1:]
		} else {
			view.Offsets, view.Times = append(view.Offsets, b.Offsets[i]), append(view.Times, b.Times[i])
		}
	}
	return view, 0
}
