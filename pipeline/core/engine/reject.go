package engine

import (
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/spec"
)

// This file handles the records that go into no window. It counts them, and makes their dead letters.
//
//	bad        The record cannot be decoded, or has no usable event time. on_error says what becomes of it.
//	dismissed  It is bad, and source.dismiss lists it. It is counted as skipped, whatever on_error says.
//	refused    It is too far ahead of the clock (max_future), or exceeds a limit on groups. on_error applies too.
//	filtered   where leaves it out. The duplicates of source.unique are treated in the same way.
//	late       All its windows are final, and the last one was committed without it.
//	skipped    All its windows are final, and the last one got no result because it began before reading did.
//
// A row is one object of a record. Unless a function says otherwise, each row here is a whole record, and multirow.go
// handles the records with several. After a restart, the records of open windows are read again although they are below
// the committed offset. In this replay firstReading is false, and nothing is counted or becomes a dead letter again.
//
// A pane is a stretch of event time that no window boundary divides. Outcomes counts rows by their outcome, and
// Counts.countRecord takes two of them for one record: first the rows that are not refused, and then those that are.

// applyBad handles the records of a batch that have no rows, which are in b.Bad. They can have several objects.
func (s *shard) applyBad(p *partition, b *stream.Batch) error {
	for i := range b.Bad {
		bad := &b.Bad[i]
		if bad.Offset >= p.offsets.applied && s.plan.WarnsOf(p.ID, bad) {
			s.warnOfBad(p, b, bad)
		}
		if bad.Offset >= p.offsets.applied && bad.Kind == stream.BadBatch {
			s.stepOver(p, bad)
		}
		var err error
		switch {
		case bad.Offset < p.offsets.applied:
			// This size has handled the record already, or begins to read after it.
		case bad.Offset < p.offsets.committed:
			err = p.replayBad(bad)
		case bad.LeftOut:
			// The decoder has made no row of it, because each of its objects is a deletion or is left out by where. An
			// object that where leaves out does not count as bad, even if the rest of it cannot be decoded.
			outcomes := Outcomes{Filtered: int64(bad.Rows() - bad.Deleted), Deleted: int64(bad.Deleted)}
			p.uncommitted.counts.countRecord(outcomes, Outcomes{})
		default:
			// If the registry did not know the schema id, the commit stores that. A replay then refuses the record too,
			// even if the registry knows the id by then.
			if bad.Unknown {
				p.replay.unknownSchemas.Add(bad.Schema, bad.Offset)
			}
			err = s.rejectBad(p, bad)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rejectBad handles a bad record in its first reading.
func (s *shard) rejectBad(p *partition, bad *stream.BadRecord) error {
	if s.plan.Dismisses(p.ID, bad.FirstOffset()) {
		p.uncommitted.counts.countRecord(Outcomes{}, Outcomes{Skipped: int64(bad.Rows())})
		return nil
	}
	s.reviseForBad(p, bad)
	deadLetter := stream.DeadLetter{Partition: p.ID, Offset: bad.Offset, Reason: bad.Reason, Record: bad.Record}
	return s.reject(p, Unusable, deadLetter, Outcomes{}, bad.Rows())
}

// replayBad handles a bad record in a replay. If the registry does not know its schema id, the first reading must have
// refused it too. Otherwise the record has counted before, and the worker stops so that it is not silently lost. The
// checks of its next attempt then exclude the topic.
func (p *partition) replayBad(bad *stream.BadRecord) error {
	if !bad.Unknown {
		return nil
	}
	// Explains is true if the last commit lists the refusal, or may have left it out, for example for lack of room.
	if !p.replay.unknownSchemas.Explains(bad.Schema, bad.Offset) {
		return &checkpoint.Unreadable{Partition: p.ID, Offset: bad.Offset, Schema: bad.Schema}
	}
	p.replay.unknownSchemas.Again(bad.Schema, bad.Offset) // This lists it for the next replay, if there is room.
	return nil
}

// reject does what on_error says with one record, of which refusedRows rows are bad or refused: it stops the pipeline,
// skips them, or keeps the dead letter d for the next commit. otherRows has the outcomes of the record's other rows.
func (s *shard) reject(p *partition, why Reason, d stream.DeadLetter, otherRows Outcomes, refusedRows int) error {
	p.recordLoss(why, 1, int64(refusedRows), d) // The user is warned of losses, whatever on_error says.
	switch s.plan.Spec.OnError {
	case spec.OnErrorFail:
		remedy := ""
		if why == Unusable {
			remedy = ". To go on without this record, add " + planner.PositionOf(d.Partition, d.Offset) + " to source.dismiss"
		}
		return stream.Stopf("topic %s, partition %d, offset %d: %s (on_error: fail)%s",
			d.Partition.Topic, d.Partition.ID, d.Offset, d.Reason, remedy)
	case spec.OnErrorSkip:
		p.uncommitted.counts.countRecord(otherRows, Outcomes{Skipped: int64(refusedRows)})
	default:
		p.uncommitted.counts.countRecord(otherRows, Outcomes{Bad: int64(refusedRows)})
		s.addDeadLetter(p, d)
	}
	return nil
}

// addDeadLetter keeps a dead letter for the partition's next commit.
func (s *shard) addDeadLetter(p *partition, d stream.DeadLetter) {
	p.uncommitted.deadLetters = append(p.uncommitted.deadLetters, d)
	if s.letterLimit.SizeOf != nil {
		p.uncommitted.letterBytes += s.letterLimit.SizeOf(d)
	}
}

// rejectRow refuses a record that is one row. reason is the text for its dead letter.
func (s *shard) rejectRow(p *partition, b *stream.Batch, row int, why Reason, reason string) error {
	deadLetter := stream.DeadLetter{
		Partition: p.ID,
		Offset:    b.Offsets[row],
		Reason:    reason,
		Record:    originalRecord(b, row),
	}
	return s.reject(p, why, deadLetter, Outcomes{}, 1)
}

// passingRows returns the rows in [from, to) that pass the filter and are no duplicates, and counts the others.
func (s *shard) passingRows(p *partition, b *stream.Batch, from, to int, firstReading bool) windows.Selection {
	rows := s.store.Passing(p.Source, from, to)
	if firstReading {
		// In Counts, the duplicates are a part of Filtered.
		p.uncommitted.counts.Filtered += int64(to - from - rows.Length())
		p.uncommitted.counts.Duplicate += int64(len(b.DuplicatesIn(from, to)))
	}
	if s.readsTables {
		s.noteMisses(p, b, from, to, math.MaxInt64, firstReading) // Rows from the future go to applyFuture.
	}
	return rows
}

// refuseRows handles the rows that a limit on groups has kept out of their pane. They do not move event time on.
func (s *shard) refuseRows(p *partition, b *stream.Batch, refused []windows.Refusal, firstReading bool) error {
	for _, refusal := range refused {
		s.ignoreTimes(refusal.Row, refusal.Row+1)
		s.warnOfRow(p, stream.TooManyGroups, b, refusal.Row)
		if !firstReading {
			continue
		}
		if err := s.rejectRow(p, b, refusal.Row, Grouping, refusal.Reason); err != nil {
			return err
		}
	}
	return nil
}

// applyLate handles rows whose windows are all final. lastEnd is the event time at which the last of these windows ends.
//
// In a replay, such rows do not move event time on. max_groups may have refused them while their windows were open. And
// if they did count, the checkpoint of the last commit has their times already. They can still hold the watermark back
// (heedFinalRows).
func (s *shard) applyLate(p *partition, b *stream.Batch, rows windows.Selection, lastEnd int64, firstReading bool) {
	if firstReading {
		s.countLate(p, b, rows, lastEnd)
		return
	}
	for k := range rows.Length() {
		s.ignoreTimes(rows.At(k), rows.At(k)+1)
	}
}

// applyFuture handles a row that is too far ahead of the clock. It never moves event time on. The filter comes before
// max_future, so a row that is filtered or a duplicate counts as that, and is not refused.
func (s *shard) applyFuture(p *partition, b *stream.Batch, row int, timeLimit int64, firstReading bool) error {
	s.ignoreTimes(row, row+1)
	passes := s.store.Passing(p.Source, row, row+1).Length() > 0
	if passes {
		s.warnOfRefusedRow(p, stream.FutureRecords, b, row, timeLimit)
	} else if s.readsTables {
		s.noteMisses(p, b, row, row+1, timeLimit, firstReading) // A miss may be why the filter has dropped it.
	}
	if !firstReading {
		return nil
	}
	if !passes {
		p.uncommitted.counts.Filtered++
		p.uncommitted.counts.Duplicate += int64(len(b.DuplicatesIn(row, row+1)))
		return nil
	}
	return s.rejectRow(p, b, row, Future, s.futureReason())
}

func (s *shard) futureReason() string {
	return fmt.Sprintf("event time is more than max_future (%v) ahead of the clock", s.plan.Spec.MaxFuture)
}

// countLate counts rows of one pane whose windows are all final, as skipped or as late, and makes dead letters of the
// late ones if the spec asks for that. lastEnd is the event time at which the last of these windows ends.
func (s *shard) countLate(p *partition, b *stream.Batch, rows windows.Selection, lastEnd int64) {
	n := int64(rows.Length())
	if p.sessions != nil {
		for k := range rows.Length() {
			s.warnOfLateRow(p, b, rows.At(k))
		}
	}
	// The first row stands for all, because applyRows ends a run of rows at the offset where isSkipped can change.
	offset := b.Offsets[rows.At(0)]
	if s.isSkipped(p, offset, lastEnd) {
		p.uncommitted.counts.Skipped += n
		s.warnOfSkippedRows(p, b, rows)
		return
	}

	p.uncommitted.counts.Late += n
	pane := s.plan.StartOf(lastEnd) // The last window of a pane begins with that pane.
	// This marks the windows for a revision if updates.revise allows one, and finds the reason to report.
	why := s.noteLateRow(p, offset, pane)
	loss := s.recordLateLoss(p, why, offset, n, n, pane)
	for k := range rows.Length() {
		s.noteSender(loss, p, b, rows.At(k))
	}
	// Rows that a revision will count normally get no dead letter either.
	if !s.lateRowsBecomeDeadLetters(pane) {
		return
	}
	for k := range rows.Length() {
		row := rows.At(k)
		s.addDeadLetter(p, stream.DeadLetter{
			Partition: p.ID,
			Offset:    b.Offsets[row],
			Reason:    s.lateReason(),
			Late:      true,
			Record:    originalRecord(b, row),
		})
	}
}

// lateReason returns the reason in the dead letter of a late record.
func (s *shard) lateReason() string {
	if s.plan.Spec.Window.Kind() == spec.KindSessions {
		// A record behind the watermark could join an open session to a written one, so it is late even if its own is open.
		return "late: it is behind the watermark, so it cannot join a session, even an open one"
	}
	return "late: its window was closed"
}

// originalRecord returns the record of a row as the client has read it, or nil if the client keeps no originals.
func originalRecord(b *stream.Batch, row int) any {
	if b.Record == nil {
		return nil
	}
	return b.Record(row)
}

// ignoreTimes notes that the rows [from, to) of the present batch must not move the event time of their partition on.
// Rows have to be noted in ascending order.
func (s *shard) ignoreTimes(from, to int) {
	for row := from; row < to; row++ {
		s.scratch.ignoredRows = append(s.scratch.ignoredRows, int32(row))
	}
}

// heedFinalRows stops ignoring the rows from before committed-through, so that they hold the watermark of a replay back.
// If one producer's clock is a minute ahead, the replay begins a minute back, where only its rows have open windows.
// Going by these alone would close the windows that the other producers are about to write to.
func (s *shard) heedFinalRows(b *stream.Batch) {
	isFinal := func(row int32) bool { return b.Times[row] < s.committedThrough }
	s.scratch.ignoredRows = slices.DeleteFunc(s.scratch.ignoredRows, isFinal)
}

// timedRows returns the rows of a batch from the index from on, without those that ignoreTimes has noted. The watermark
// of a backlog and the usual delay are computed from them. The rows are those of timed from the index timedFrom on.
// Only Offsets, Times and Next may be used in timed, and it is valid until the next call.
func (s *shard) timedRows(b *stream.Batch, from int) (timed *stream.Batch, timedFrom int) {
	ignored := s.scratch.ignoredRows
	if len(ignored) == 0 {
		return b, from
	}
	timed = &s.scratch.timedView
	timed.Offsets = timed.Offsets[:0]
	timed.Times = timed.Times[:0]
	timed.Next = b.Next
	for row := from; row < len(b.Offsets); row++ {
		if len(ignored) > 0 && int(ignored[0]) == row {
			ignored = ignored[1:]
		} else {
			timed.Offsets = append(timed.Offsets, b.Offsets[row])
			timed.Times = append(timed.Times, b.Times[row])
		}
	}
	return timed, 0
}
