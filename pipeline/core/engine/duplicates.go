package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file finds the duplicates of source.unique in the batches of a poll, before any window size gets them. It lists
// them in Batch.Duplicates, and all kinds of windows then treat them like rows that the filter (where) leaves out.
//
// A row is one object of a record, and its identity is a hash of the values that unique names. Each partition has one
// deduplicator, which all window sizes share (unique.go). It sees each record once, in offset order. A row is a
// duplicate if the deduplicator remembers a row with the same identity that is at most unique.within away in event
// time. Its own time is the largest median event time of any complete block of offsets, and it forgets a row when that
// time is more than within past both the row and its arrival. A row that matches nothing, but is more than within behind
// itself, is unchecked, and is not treated as a duplicate.
//
// For example, take a within of 10 s, windows of 10 s without grace, and blocks of 4 offsets (they really have 64):
//
//	offset                0   1   2   3  |  4    5    6    7  |  8    9           10          11
//	identity              a   b   c   d  |  e    f    g    h  |  i    h           a           j
//	event time            1   2   3   4  |  16   17   18   19 |  21   21          1           22
//	deduplicator's time   unknown        |  2                 |  17
//	verdict                              |                    |       duplicate   unchecked
//
// Offset 9 repeats offset 7, which is 2 s away. Offset 10 repeats offset 0, but by then the rows before 17 - 10 = 7 s
// are forgotten. Now the worker commits offset 12 with the windows up to 20 s, and crashes. Its successor rebuilds the
// open window by reading the records from offset 8 again, which is called the replay. A deduplicator that also began at
// offset 8 would not know h, and offset 9 would get into the result. So the checkpoint, which is the metadata of the
// committed offset, has an earlier start for it: offset 4 with the time 2 s, because all rows before that block were
// forgotten at offset 8. Offsets 4 to 7 then go to the deduplicator alone, and offset 9 is a duplicate again.
//
// A record is not remembered if it is refused for being too far ahead of the clock (max_future) or for an unknown
// schema id, because it may count when it is sent again. So that a replay refuses the same records, max_future is
// checked against ticks, which are rounded clock readings that the checkpoint stores (tick.go).
//
// Times and durations are in ns. "Passing" rows are here those that pass the filter, whether they are duplicates or
// not. Records below offsets.committed are replayed, and offsets.applied is the offset of the next record that a size
// applies. The gate of spans holds records back until another topic has declared their windows (gate.go).

// dedupWork is the working memory with which a worker finds duplicates. The fields from inSizes to recordRows describe
// the batch that is being checked, and are reused for the next one.
type dedupWork struct {
	// derivers compute the derived fields, the filter and the identities, for each source of the plan. The slice is
	// nil if no source has unique.
	derivers []*planner.Deriver

	// inSizes is the partition of the batch as each window size has it. Worker.inAllSizes sets it.
	inSizes []*partition
	// batch is a shallow copy of the batch. It has the records' own event times, even if the client has changed
	// Batch.Times to keep rows out of the windows.
	batch stream.Batch
	// passes has a 1 for each row that passes the filter. It is nil if the source has no filter.
	passes []float64
	// ids[k] is the identity of the row idsFrom+k. It is zero if the row has none or does not pass the filter.
	ids     []unique.ID
	idsFrom int
	// recordRows are the rows of the present record that have been checked, but are not remembered yet.
	recordRows []identifiedRow

	// unchecked sums up all batches that the worker has read.
	unchecked Unchecked
	// lostSchema is what TakeLostSchema returns next, or nil.
	lostSchema *LostSchema
	// watch looks for constant ids, and for copies in other partitions (faultyids.go).
	watch idWatch
}

// identifiedRow is a row with its identity.
type identifiedRow struct {
	id        unique.ID
	eventTime int64 // the time under which the row is checked and remembered
	row       int   // its index in the batch
}

// Unchecked describes the rows that were too far behind their partition to be checked, and that may count in a result
// although they could be duplicates.
type Unchecked struct {
	Rows   int64
	Behind int64  // the most by which one of them was behind the time of its deduplicator, in ns
	Topic  string // of the last of them
	// Crowded says that none of them was more than unique.within behind. They were unchecked only because late rows had
	// been dropped for lack of memory.
	Crowded bool
}

// LostSchema names an earlier record that deduplication cannot remember, because the registry does not know its schema.
type LostSchema struct {
	Partition stream.Partition
	Offset    int64
	Schema    int32
}

// TakeLostSchema returns the last such record since the previous call, if there was one.
func (w *Worker) TakeLostSchema() (LostSchema, bool) {
	lost := w.dedup.lostSchema
	if lost == nil {
		return LostSchema{}, false
	}
	w.dedup.lostSchema = nil
	return *lost, true
}

// UncheckedRows returns the unchecked rows that a worker has read, whether they are committed or not.
func (w *Worker) UncheckedRows() Unchecked { return w.dedup.unchecked }

func newDedupWork(plan *planner.Plan) dedupWork {
	var work dedupWork
	anySourceHasUnique := plan.LongestWithin() > 0
	if anySourceHasUnique {
		for _, source := range plan.Sources {
			work.derivers = append(work.derivers, source.NewDeriver())
		}
	}
	return work
}

// findDuplicates restores the deduplicators of the partitions that a poll has assigned, and sets the Duplicates of its
// batches. It runs after the sizes have applied the poll's events, and before they apply its batches. It returns an
// error if the deduplicators take too much memory.
func (w *Worker) findDuplicates(fetch *Fetch) error {
	if w.dedup.derivers == nil {
		return nil
	}
	w.restoreDeduplicators(fetch.Events)
	w.renewIDWatch(fetch.Events)
	for i := range fetch.Batches {
		b := &fetch.Batches[i]
		inSizes := w.inAllSizes(b.Partition)
		if inSizes == nil {
			continue // The partition was taken away after these records had been fetched.
		}
		p := inSizes[0] // Any size would do, since they share the deduplicator.
		if p.dedup.shared == nil {
			continue // Its source has no unique.
		}
		if !p.flow.resumed {
			continue // This assignment has not asked for records yet, so the sizes will refuse the batch.
		}
		p.cutAtBound(b) // A run under --until-end ignores the records that were written after its start.
		w.checkBatch(p, b)
		furthestBehind := slices.MinFunc(inSizes, byAppliedOffset)
		p.dedup.shared.listDuplicates(b, furthestBehind.offsets.applied)
	}
	if len(fetch.Batches) == 0 {
		return nil
	}
	return w.checkIdentities()
}

func byAppliedOffset(a, b *partition) int { return int(a.offsets.applied - b.offsets.applied) }

// checkBatch passes the records of a batch to the partition's deduplicator, except those that it has seen before.
func (w *Worker) checkBatch(p *partition, b *stream.Batch) {
	work := &w.dedup
	dedup := p.dedup.shared
	row, _ := slices.BinarySearch(b.Offsets, dedup.nextOffset)
	if row < len(b.Offsets) {
		work.beginBatch(p, b)
	}
	for row < len(b.Offsets) {
		timeLimit, runEnd := w.beginRun(row)
		for row < runEnd {
			// The rows of one record have the same offset.
			recordEnd := row + 1
			for recordEnd < runEnd && b.Offsets[recordEnd] == b.Offsets[row] {
				recordEnd++
			}
			w.checkRecord(p, b, row, recordEnd, timeLimit)
			row = recordEnd
		}
	}
	if hasLostRows := work.noteUnknownSchemas(b, dedup.nextOffset); hasLostRows {
		w.warnInAllSizes(p.ID, func(s *shard, p *partition) {
			lastDuplicate := warned.Later(p.progress.largestTime, dedup.Within)
			s.warn(p, warned.Before(stream.RepeatsMissed, warned.Later(lastDuplicate, 1)))
		})
	}
	work.batch = stream.Batch{} // The memory of the batch belongs to the client.
	dedup.nextOffset = max(dedup.nextOffset, b.Next)
	dedup.Advance(dedup.nextOffset) // If that completes a block, the deduplicator's time moves on.
}

// noteUnknownSchemas lists the records of a batch, from fromOffset on, that are read only for the deduplicator and have
// a schema id that the registry does not know. If its start was found by searching the log, no checkpoint lists them
// yet. After a restart, the registry may know the id, and rows that have counted would become duplicates of these records.
//
// Unlike replayBad, it does not stop for an id that the checkpoint lacks, although the registry may have lost it. No
// checkpoint says whether such records were read before, and those of earlier releases do not list their ids at all.
// The user is warned instead, and hasLostRows says so.
func (d *dedupWork) noteUnknownSchemas(b *stream.Batch, fromOffset int64) (hasLostRows bool) {
	for i := range b.Bad {
		bad := &b.Bad[i]
		// A client that knows the floor computes all its windows afresh, so none of them has counted the batch.
		if bad.Kind == stream.BadBatch && bad.Offset >= fromOffset && b.Floor == nil {
			mayHaveCounted := d.stepOverEarlier(bad)
			hasLostRows = hasLostRows || mayHaveCounted
		}
		if !bad.Unknown || bad.Offset < fromOffset {
			continue
		}
		if d.mayHaveCounted(bad) {
			d.lostSchema = &LostSchema{Partition: b.Partition, Offset: bad.Offset, Schema: bad.Schema}
			hasLostRows = true
		}
		for _, p := range d.inSizes {
			if bad.Offset < p.offsets.applied { // A size lists the later records itself, when it applies them.
				p.replay.unknownSchemas.Again(bad.Schema, bad.Offset)
			}
		}
	}
	return hasLostRows
}

// mayHaveCounted reports whether a record with an unknown schema id may have counted before, and only the deduplicator
// needs it. The record keeps the outcome of its first reading, so on_error does not apply.
func (d *dedupWork) mayHaveCounted(bad *stream.BadRecord) bool {
	for _, p := range d.inSizes {
		nothingHasCounted := p.lastCommit.offset == stream.None
		sizeAppliesIt := bad.Offset >= p.offsets.applied
		if nothingHasCounted || sizeAppliesIt || p.replay.unknownSchemas.Explains(bad.Schema, bad.Offset) {
			return false
		}
	}
	return true
}

// beginBatch makes b the batch that is being checked, and evaluates its derived fields and its filter.
func (d *dedupWork) beginBatch(p *partition, b *stream.Batch) {
	d.batch = *b
	if b.OwnTimes != nil {
		d.batch.Times = b.OwnTimes
	}
	deriver := d.derivers[p.Source]
	deriver.Derive(&d.batch)
	d.passes = deriver.Pass()
	d.ids = d.ids[:0]
	d.idsFrom = 0
}

// beginRun finds the run of rows [from, to) of the batch for which max_future has the same limit. timeLimit is the
// largest event time that any window size accepts in these rows.
//
// It also moves the ticks of all sizes on to the present clock time. The sizes leave the ticks alone for records that
// the deduplicator has seen. Otherwise a limit could rise later, and a size would count a row that was never checked.
func (w *Worker) beginRun(from int) (timeLimit int64, to int) {
	// The last tick may be raised in place of adding another one, provided that it still refuses the same records.
	const raiseLastTick = true
	b := &w.dedup.batch
	maxFuture := w.firstSize().plan.MaxFuture
	offset := b.Offsets[from]

	untilOffset := int64(math.MaxInt64)
	for _, p := range w.dedup.inSizes {
		if offset < p.offsets.committed {
			// A replay uses the stored ticks. The run ends with the replay, since the clock applies from there on.
			untilOffset = min(untilOffset, p.offsets.committed)
		} else {
			p.updateTick(offset, w.now, maxFuture, raiseLastTick)
		}
		_, nextTickOffset := p.timeLimit(offset, maxFuture)
		untilOffset = min(untilOffset, nextTickOffset)
	}
	to, _ = slices.BinarySearch(b.Offsets, untilOffset)

	timeLimit = stream.None
	for _, p := range w.dedup.inSizes {
		// A size keeps only the ticks for the records that it needs. Before these, it would accept any time.
		hasTick := len(p.replay.ticks) > 0 && p.replay.ticks[0].From <= offset
		if hasTick {
			limitOfSize, _ := p.timeLimit(offset, maxFuture)
			timeLimit = max(timeLimit, limitOfSize)
			p.noteRefusedTimes(offset, b.Times[from:to], limitOfSize)
		}
	}
	return timeLimit, to
}

// checkRecord checks and remembers the rows [from, to), which are one record. timeLimit is the largest event time that
// max_future accepts.
func (w *Worker) checkRecord(p *partition, b *stream.Batch, from, to int, timeLimit int64) {
	work := &w.dedup
	dedup := p.dedup.shared
	offset := b.Offsets[from]
	recordTime, anyRowPasses := work.recordTime(from, to)
	dedup.Advance(offset) // If the record begins a new block, the deduplicator's time moves on first.

	tooFarAhead := recordTime > timeLimit
	// A backfill takes the time away from a record that a later one replaces, so that the later one is no duplicate.
	noEventTime := recordTime == stream.None
	if tooFarAhead || noEventTime {
		return
	}
	// A replay has to skip the records that the first reading refused for an unknown schema id. Otherwise it would
	// remember rows that the first reading never saw.
	refusedBefore := offset < p.offsets.committed && work.refusedForSchema(from)
	if refusedBefore {
		return
	}

	// Filtered records are noted too, because the deduplicator's time has to move on even if no record passes. If
	// enough records of a block pass, only these decide on it.
	dedup.Note(recordTime, anyRowPasses)
	if !anyRowPasses {
		return
	}

	// If the identity is that of the whole record, such as its key, all rows of the record have the same one. They must
	// not be duplicates of each other, so all are checked before any is remembered.
	identityOfRecord := w.firstSize().plan.Sources[p.Source].Unique.OfRecord
	work.recordRows = work.recordRows[:0]
	for row := from; row < to; row++ {
		if row >= work.idsFrom+len(work.ids) {
			work.identify(p, row)
		}
		r := identifiedRow{id: work.ids[row-work.idsFrom], eventTime: work.batch.Times[row], row: row}
		switch {
		case r.id == unique.ID{}:
			// The row is filtered, or lacks a value of its identity. It is never a duplicate.
		case identityOfRecord:
			r.eventTime = recordTime
			w.checkRow(p, b, from, r)
			work.recordRows = append(work.recordRows, r)
		default:
			w.checkRow(p, b, from, r)
			dedup.Remember(r.id, r.eventTime)
		}
	}
	for _, r := range work.recordRows {
		dedup.Remember(r.id, r.eventTime)
	}
}

// identify replaces d.ids with the identities of some rows, beginning with the row from. It works ahead so that the
// deduplicator can load its memory for many rows at once, which is faster than one cache miss for each row.
func (d *dedupWork) identify(p *partition, from int) {
	const rowsAhead = 64
	d.ids = d.ids[:0]
	d.idsFrom = from
	for row := from; row < min(from+rowsAhead, len(d.batch.Offsets)); row++ {
		var id unique.ID
		if d.passesFilter(row) {
			if found, ok := d.derivers[p.Source].Identity(&d.batch, row); ok {
				id = found
			}
		}
		d.ids = append(d.ids, id)
	}
	p.dedup.shared.Expect(d.ids)
}

func (d *dedupWork) passesFilter(row int) bool { return d.passes == nil || d.passes[row] == 1 }

// recordTime returns the event time that stands for the record in the rows [from, to). That is the latest time of its
// passing rows, or of all its rows if none passes.
func (d *dedupWork) recordTime(from, to int) (latest int64, anyRowPasses bool) {
	latest = stream.None
	for row := from; row < to; row++ {
		passes := d.passesFilter(row)
		switch {
		case passes && !anyRowPasses: // The times of the filtered rows before this one no longer matter.
			latest = d.batch.Times[row]
			anyRowPasses = true
		case passes || !anyRowPasses:
			latest = max(latest, d.batch.Times[row])
		}
	}
	return latest, anyRowPasses
}

// refusedForSchema reports whether the first reading refused the record of a row because the registry did not know its
// schema id. All sizes are asked, because each remembers that only for the offsets that it needs.
func (d *dedupWork) refusedForSchema(row int) bool {
	return slices.ContainsFunc(d.inSizes, func(p *partition) bool {
		return p.replay.unknownSchemas.Refused(d.batch.Schemas[row], d.batch.Offsets[row])
	})
}

// checkRow gets the deduplicator's verdict on a row, and notes the row if it is a duplicate or unchecked. firstRow is
// the index in the batch at which its record begins. An unchecked row counts, and its windows get a warning.
func (w *Worker) checkRow(p *partition, b *stream.Batch, firstRow int, r identifiedRow) {
	dedup := p.dedup.shared
	offset := b.Offsets[firstRow]
	verdict := dedup.Check(r.id, r.eventTime)
	if dedup.mayHaveOlderIDs {
		olderID := r.id.Toggle(w.dedup.derivers[p.Source].FieldNames(r.row))
		if dedup.Check(olderID, r.eventTime) == unique.Duplicate {
			verdict = unique.Duplicate
		}
	}
	if w.dedup.watch.observer != nil && verdict != unique.Duplicate {
		w.dedup.watch.observer(p.ID, offset, r.id[0], r.eventTime)
	}
	firstReading := offset >= p.offsets.committed
	switch verdict {
	case unique.Duplicate:
		dedup.duplicates = append(dedup.duplicates, rowAt{offset: offset, nth: r.row - firstRow})
		// Results are never retried, so a second stage repeats an id on purpose, for example to silence a lasting alarm.
		if firstReading && len(b.Results) == 0 {
			w.dedup.watch.noteDuplicate(p, offset, r)
		}
	case unique.Unchecked:
		w.warnInAllSizes(p.ID, func(s *shard, p *partition) {
			if offset >= p.offsets.applied { // Earlier records are read only for the deduplicator.
				s.warnOfRow(p, stream.DuplicatesUnchecked, b, r.row)
			}
		})
		// A replayed row was noted in its first reading, and a row that counts nowhere cannot make a result wrong.
		if firstReading && w.wouldCount(p.ID, b.Times[r.row]) {
			unchecked := &w.dedup.unchecked
			unchecked.Rows++
			unchecked.Topic = p.ID.Topic
			unchecked.Behind = max(unchecked.Behind, dedup.Behind(r.eventTime))
			unchecked.Crowded = unchecked.Behind <= dedup.Within
		}
	case unique.First:
		if firstReading && w.dedup.watch.lookupsLeft > 0 {
			w.dedup.watch.noteFirst(p, offset, r)
		}
	}
}

// wouldCount reports whether a row with an event time would count in some window size: because its last window is still
// open, or because that window is recent enough to be computed again under updates.revise.
func (w *Worker) wouldCount(id stream.Partition, eventTime int64) bool {
	return slices.ContainsFunc(w.sizes, func(size *Size) bool {
		s, p := size.find(id)
		// Revise is a duration, and 0 without updates.revise. The windows that end by lateThrough are closed.
		lastWindowEnd := size.plan.LastEnd(size.plan.Pane(eventTime))
		return stream.Plus(lastWindowEnd, int64(size.plan.Spec.Updates.Revise)) > s.kind.lateThrough(p)
	})
}

// listDuplicates sets the Duplicates of a batch. It also drops the duplicates below appliedOffset, up to which all
// sizes have applied the records. The later ones have to be kept, because the gate of spans leaves records in Kafka and
// has them fetched a second time, and the deduplicator does not check them again.
func (d *deduplicator) listDuplicates(b *stream.Batch, appliedOffset int64) {
	d.duplicates = slices.Delete(d.duplicates, 0, d.duplicatesBefore(appliedOffset))
	b.Duplicates = nil
	if len(b.Offsets) == 0 {
		return
	}
	inRange := d.duplicates[d.duplicatesBefore(b.Offsets[0]):d.duplicatesBefore(b.Next)]
	for _, duplicate := range inRange {
		firstRow, _ := slices.BinarySearch(b.Offsets, duplicate.offset)
		row := firstRow + duplicate.nth // nth is the index of the row within its record.
		// The duplicate may have been found in an earlier batch, so this one is not certain to have its row.
		isInBatch := row < len(b.Offsets) && b.Offsets[row] == duplicate.offset
		if isInBatch {
			b.Duplicates = append(b.Duplicates, int32(row))
		}
	}
}

// duplicatesBefore returns how many of d.duplicates are in records before an offset.
func (d *deduplicator) duplicatesBefore(offset int64) int {
	n, _ := slices.BinarySearchFunc(d.duplicates, offset, func(r rowAt, offset int64) int {
		return int(r.offset - offset)
	})
	return n
}
