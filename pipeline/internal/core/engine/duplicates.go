package engine

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/unique"
)

// This file passes batches through the filters of source.unique before any window size gets them. It lists their
// duplicates, which all kinds of windows then treat like rows that where leaves out.
//
// A filter sees each record once, in offset order, and from earlier on than the windows do. It remembers no row
// that is refused for being ahead of the clock or for its schema id: when that is sent again, it may count.

// dedupWork is the memory that finding duplicates needs.
type dedupWork struct {
	derivers  []*planner.Deriver // by source; nil if no source has a unique
	inSizes   []*partition       // of the batch, by size
	batch     stream.Batch       // with the times that its records have
	passes    []float64
	ids       []unique.ID // of some rows from idsFrom on; zero if a row has none, or does not pass
	idsFrom   int
	rows      []identifiedRow
	unchecked Unchecked
}

// identifiedRow is a row with its identity.
type identifiedRow struct {
	id        unique.ID
	eventTime int64
	row       int
}

// Unchecked are the rows that were too far behind their partition to be checked, and may count.
type Unchecked struct {
	Rows   int64
	Behind int64 // the most by which one was, ns
}

// UncheckedRows returns what a worker has read of such rows.
func UncheckedRows(w *Worker) Unchecked { return w.dedup.unchecked }

func newDedupWork(plan planner.Opened) (f dedupWork) {
	for _, s := range plan.Sources {
		if plan.LongestWithin() > 0 {
			f.derivers = append(f.derivers, s.NewDeriver())
		}
	}
	return f
}

// findDuplicates follows the events of a poll, and sets the Duplicates of its batches.
func (w *Worker) findDuplicates(f *Fetch) error {
	if w.dedup.derivers == nil {
		return nil
	}
	w.restoreDeduplicators(f.Events)
	for i := range f.Batches {
		b := &f.Batches[i]
		all := w.inAllSizes(b.Partition)
		if all == nil || all[0].dedup.shared == nil || !all[0].flow.resumed {
			continue
		}
		all[0].cutAtBound(b)
		w.checkBatch(all[0], b)
		all[0].dedup.shared.listDuplicates(b, slices.MinFunc(all, byApplied).offsets.applied)
	}
	if len(f.Batches) == 0 {
		return nil
	}
	return w.checkIdentities()
}

func byApplied(a, b *partition) int { return int(a.offsets.applied - b.offsets.applied) }

// checkBatch shows the filter of a partition the records of a batch that it has not seen.
func (w *Worker) checkBatch(p *partition, b *stream.Batch) {
	d, f := &w.dedup, p.dedup.shared
	i, _ := slices.BinarySearch(b.Offsets, f.nextOffset)
	if i < len(b.Offsets) {
		if d.batch = *b; b.OwnTimes != nil {
			d.batch.Times = b.OwnTimes
		}
		d.derivers[p.Source].Derive(&d.batch)
		d.passes, d.ids, d.idsFrom = d.derivers[p.Source].Pass(), d.ids[:0], 0
	}
	for i < len(b.Offsets) {
		limit, end := w.beginRun(i)
		for i < end {
			to := i + 1
			for to < end && b.Offsets[to] == b.Offsets[i] {
				to++
			}
			w.checkRecord(p, b, i, to, limit)
			i = to
		}
	}
	f.nextOffset, d.batch = max(f.nextOffset, b.Next), stream.Batch{}
	f.Advance(f.nextOffset)
}

// beginRun returns the largest event time that a size accepts in a row of the batch, and the end of the rows of which
// that is true. It moves the ticks in place of the sizes, so that their limits do not rise after the filter has decided.
func (w *Worker) beginRun(i int) (limit int64, end int) {
	b, maxFuture := &w.dedup.batch, w.firstSize().plan.MaxFuture
	offset, until := b.Offsets[i], int64(math.MaxInt64)
	limit = stream.None
	for _, p := range w.dedup.inSizes {
		if offset < p.offsets.committed {
			until = min(until, p.offsets.committed)
		} else if n := len(p.replay.ticks); n > 0 {
			p.updateTick(max(offset, p.replay.ticks[n-1].From), w.now, maxFuture, true) // a gate may have looked further before a restart
		} else {
			p.updateTick(offset, w.now, maxFuture, true)
		}
		_, next := p.timeLimit(offset, maxFuture)
		until = min(until, next)
	}
	end, _ = slices.BinarySearch(b.Offsets, until)
	for _, p := range w.dedup.inSizes {
		if own, _ := p.timeLimit(offset, maxFuture); len(p.replay.ticks) > 0 && p.replay.ticks[0].From <= offset {
			limit = max(limit, own)
			p.noteRefused(offset, b.Times[i:end], own)
		}
	}
	return limit, end
}

// checkRecord shows the filter the record in rows [from, to).
func (w *Worker) checkRecord(p *partition, b *stream.Batch, from, to int, limit int64) {
	d, f, offset := &w.dedup, p.dedup.shared, b.Offsets[from]
	latest, passes := d.recordTime(from, to)
	if f.Advance(offset); latest > limit || latest == stream.None || offset < p.offsets.committed && d.refusedForSchema(from) {
		return
	}
	if f.Note(latest, passes); !passes {
		return
	}
	whole := w.firstSize().plan.Sources[p.Source].Unique.OfRecord
	d.rows = d.rows[:0]
	for row := from; row < to; row++ {
		if row >= d.idsFrom+len(d.ids) {
			d.identify(p, row)
		}
		switch r := (identifiedRow{d.ids[row-d.idsFrom], d.batch.Times[row], row}); {
		case r.id == unique.ID{}:
		case whole: // all rows are checked before any is remembered
			r.eventTime = latest
			w.checkRow(p, b, from, r)
			d.rows = append(d.rows, r)
		default:
			w.checkRow(p, b, from, r)
			f.Remember(r.id, r.eventTime)
		}
	}
	for _, r := range d.rows {
		f.Remember(r.id, r.eventTime)
	}
}

// identify finds the identities of the next rows, and has the filter expect them.
func (d *dedupWork) identify(p *partition, from int) {
	const ahead = 64
	d.ids, d.idsFrom = d.ids[:0], from
	for row := from; row < min(from+ahead, len(d.batch.Offsets)); row++ {
		var id unique.ID
		if d.passes == nil || d.passes[row] == 1 {
			if own, ok := d.derivers[p.Source].Identity(&d.batch, row); ok {
				id = own
			}
		}
		d.ids = append(d.ids, id)
	}
	p.dedup.shared.Expect(d.ids)
}

// recordTime returns the latest time of a record's passing rows, or of all if none passes.
func (d *dedupWork) recordTime(from, to int) (latest int64, passes bool) {
	latest = stream.None
	for row := from; row < to; row++ {
		switch at, own := d.batch.Times[row], d.passes == nil || d.passes[row] == 1; {
		case own && !passes:
			latest, passes = at, true
		case own || !passes:
			latest = max(latest, at)
		}
	}
	return latest, passes
}

// refusedForSchema reports whether the first reading has refused the record of a row for its schema id.
func (d *dedupWork) refusedForSchema(row int) bool {
	return slices.ContainsFunc(d.inSizes, func(p *partition) bool {
		return p.replay.unknownSchemas.Refused(d.batch.Schemas[row], d.batch.Offsets[row])
	})
}

// checkRow notes the verdict on a row of the record that begins at a row.
func (w *Worker) checkRow(p *partition, b *stream.Batch, from int, r identifiedRow) {
	switch f, offset := p.dedup.shared, b.Offsets[from]; f.Check(r.id, r.eventTime) {
	case unique.Duplicate:
		f.duplicates = append(f.duplicates, rowAt{offset, r.row - from})
	case unique.Unchecked:
		if u := &w.dedup.unchecked; offset >= p.offsets.committed && w.wouldCount(p.ID, b.Times[r.row]) {
			u.Rows, u.Behind = u.Rows+1, max(u.Behind, f.Behind(r.eventTime))
		}
	case unique.First:
	}
}

// wouldCount reports whether a row of a partition would count in some size, at once or by a revision.
func (w *Worker) wouldCount(id stream.Partition, at int64) bool {
	return slices.ContainsFunc(w.sizes, func(z *Size) bool {
		t, p := z.find(id)
		return z.plan.LastEnd(z.plan.Pane(at))+int64(z.plan.Spec.Updates.Revise) > t.kind.lateThrough(p)
	})
}

// listDuplicates sets the Duplicates of a batch. The filter keeps them until all sizes have applied their records, since
// a gate reads some a second time.
func (f *deduplicator) listDuplicates(b *stream.Batch, applied int64) {
	at := func(offset int64) int {
		i, _ := slices.BinarySearchFunc(f.duplicates, offset, func(r rowAt, offset int64) int { return int(r.offset - offset) })
		return i
	}
	f.duplicates, b.Duplicates = slices.Delete(f.duplicates, 0, at(applied)), nil
	if len(b.Offsets) == 0 {
		return
	}
	for _, r := range f.duplicates[at(b.Offsets[0]):at(b.Next)] {
		if row, _ := slices.BinarySearch(b.Offsets, r.offset); row+r.nth < len(b.Offsets) && b.Offsets[row+r.nth] == r.offset {
			b.Duplicates = append(b.Duplicates, int32(row+r.nth))
		}
	}
}
