package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file applies batches to a shard.

// scratch is the memory that applying a batch needs. The shards of a size share it.
type scratch struct {
	ignoredRows []int32      // rows that say nothing about event time, ascending
	timedView   stream.Batch // the other rows
	record      record
	queue       rowQueue
	rows        []int32
	now         int64 // when the batch came
}

// applyOrHold applies the records of a batch, as far as the gate lets them pass.
func (s *shard) applyOrHold(p *partition, b *stream.Batch, now int64) error {
	if s.gate != nil {
		return s.gate.applyOrHold(p, b, now)
	}
	return s.applyBatch(p, b, now)
}

// applyBatch applies a batch of p's records, in offset order, each once. Records that were applied
// before are skipped. Records that were committed before only rebuild windows.
func (s *shard) applyBatch(p *partition, b *stream.Batch, now int64) error {
	s.noteFields(p, b.Fields)
	if b.Next <= p.offsets.applied {
		return nil
	}
	if p.idle.notWaitedFor {
		p.idle.notWaitedFor = false
		s.resetClosedThrough() // closed-through did not wait for this partition
	}
	s.noteSilence(p, b, now)
	before := p.progress
	s.scratch.now = now
	s.scratch.ignoredRows, s.scratch.queue.rows = s.scratch.ignoredRows[:0], s.scratch.queue.rows[:0]
	from, _ := slices.BinarySearch(b.Offsets, p.offsets.applied)
	if from < len(b.Offsets) {
		s.store.Evaluate(p.Source, b)
		if err := s.applyRows(p, b, from, now); err != nil {
			return err
		}
	}
	// Bad records come after the rows: the list of unknown schema ids is bounded, so an id that is
	// added now could displace one that the replayed rows still need.
	if err := s.applyBad(p, b); err != nil {
		return err
	}
	if start := max(p.offsets.applied, p.offsets.committed); b.Next > start {
		values, rows, tombstones := b.Count(start)
		p.uncommitted.counts.Further += rows - values
		p.uncommitted.counts.count(Fates{Tombstones: tombstones, Other: b.Next - start - values - tombstones})
	}
	timed, from := s.timedRows(b, from)
	p.progress.noteRecords(timed, from, p.endAtFetch(b, now), s.plan.LastRecords())
	if b.Floor != nil {
		p.progress.watermark = *b.Floor
	}
	s.noteLeads(p, b)
	s.noteProgress(p, &before, b, now)
	s.partials.stale = true
	p.offsets.applied, p.offsets.leaderEpoch = b.Next, b.Epoch
	return nil
}

// noteProgress notes how far a batch has moved the event time of its partition.
func (s *shard) noteProgress(p *partition, before *progress, b *stream.Batch, now int64) {
	if p.progress.largestTime > before.largestTime {
		p.progress.raisedAt = now
		p.noteHistoryAge(b, now)
	}
	if p.progress.largestTime > before.largestTime || p.progress.watermark > before.watermark {
		s.noteActivity(p, now)
	}
}

// applyRows applies the rows in runs. The rows of a run are all live or all replayed, and have
// the same limit of event time.
func (s *shard) applyRows(p *partition, b *stream.Batch, from int, now int64) error {
	apply := s.applyRun
	if b.Several {
		apply = s.applyRecords
	}
	for i := from; i < len(b.Offsets); {
		live := b.Offsets[i] >= p.offsets.committed
		if live {
			p.updateTick(b.Offsets[i], now, s.plan.MaxFuture, s.plan.Snapshots.Enabled)
		}
		limit, until := p.timeLimit(b.Offsets[i], s.plan.MaxFuture)
		if !live {
			until = min(until, p.offsets.committed)
		}
		if b.Offsets[i] < p.skipped.lateFromOffset { // a late record is skipped before this offset, and not after it
			until = min(until, p.skipped.lateFromOffset)
		}
		end, _ := slices.BinarySearch(b.Offsets, until)
		if s.plan.Snapshots.Enabled {
			p.noteRefused(b.Offsets[i], b.Times[i:end], limit)
		}
		if err := apply(p, b, i, end, limit, live); err != nil {
			return err
		}
		i = end
	}
	return nil
}

// applyRun applies rows [i, end), each of which is a record. They are all live or all replayed, under
// one limit of event time. Only committed-through makes a record late. A closed window that waits for its
// commit still takes records, since a replay would take them too.
func (s *shard) applyRun(p *partition, b *stream.Batch, i, end int, limit int64, live bool) error {
	until := i // the rows of [i, until) are not refused
	for i < end {
		j := i + 1
		switch {
		case b.Times[i] > limit:
			if err := s.applyFuture(p, b, i, live); err != nil {
				return err
			}
		case !live && p.replay.unknownSchemas.Refused(b.Schemas[i], b.Offsets[i]):
			s.ignoreTimes(i, j)
		default:
			if i >= until {
				until = end
				if !live {
					until = p.replay.unknownSchemas.Next(b, i, end)
				}
			}
			known := len(s.scratch.ignoredRows)
			next, largest, err := s.kind.applyRun(p, b, i, until, limit, live)
			if j = next; err != nil {
				return err
			}
			if ignored := s.scratch.ignoredRows[known:]; len(ignored) > 0 {
				largest = largestWithout(b.Times, i, j, ignored)
			}
			p.progress.largestTime = max(p.progress.largestTime, largest)
		}
		i = j
	}
	return nil
}

// sameRange gives the end of the run of times from i on that lie in [first, last],
// and the largest of them.
func sameRange(times []int64, i, end int, first, last int64) (j int, largest int64) {
	largest = times[i]
	width := uint64(last - first)
	for j, at := range times[i:end] {
		if uint64(at-first) > width {
			return i + j, largest
		}
		largest = max(largest, at)
	}
	return end, largest
}

// largestWithout is the largest of the times [from, to) that are not ignored, or None.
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

// applyPane applies rows [from, to), all of one pane.
func (s *shard) applyPane(p *partition, b *stream.Batch, start int64, from, to int, live bool) error {
	return s.applyPlaced(p, b, start, s.plan.LastEnd(start) <= s.committedThrough, from, to, live)
}

// applyPlaced applies rows of one pane, which have no open window if closed says so.
func (s *shard) applyPlaced(p *partition, b *stream.Batch, start int64, closed bool, from, to int, live bool) error {
	rows := s.passingRows(p, b, from, to, live)
	switch {
	case rows.Length() == 0:
		return nil
	case closed:
		s.applyLate(p, b, rows, s.plan.LastEnd(start), live)
		return nil
	}
	refused := s.kind.accumulate(p, b, start, rows)
	if err := s.refuseRows(p, b, refused, live); err != nil {
		return err
	}
	n := rows.Length() - len(refused)
	if live {
		p.uncommitted.counts.Aggregated += int64(n)
	}
	if live && n > 0 && s.isPartlyLate(p, b.Offsets[rows.At(0)], start) {
		offset := b.Offsets[rows.At(0)]
		p.uncommitted.counts.LatePartial += int64(n)
		if why := s.noteLateRow(p, offset, start); why.concernsPartlyLate() {
			s.recordLateLoss(p, why, offset, int64(n), int64(n), start)
		}
	}
	return nil
}

// isPartlyLate reports whether a record of an open pane is late for another window of that pane, which was written
// already. A window that begins before the first record that the group read is incomplete, and is never written.
func (s *shard) isPartlyLate(p *partition, offset, pane int64) bool {
	first := s.plan.FirstEnd(pane)
	return first <= s.committedThrough && s.isLateForAny(p, offset, first, min(s.plan.Pane(s.committedThrough), s.plan.LastEnd(pane)))
}
