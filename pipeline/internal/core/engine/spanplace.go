package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file puts rows in the spans that hold their times. A row counts once, in however many spans it is.

// stretch is a stretch of event time in which all rows have the same fate.
type stretch struct {
	first, last            int64
	open                   []*stream.Span // that hold it, and are to be written
	skipped                []*stream.Span // that hold it, and lack records from before the start
	beforeCommittedThrough bool           // it is before committed-through
}

func (k *spanKind) stretchAt(t int64) (at stretch) {
	s, d := k.shard, &k.shard.declared
	d.spansOver, at.first, at.last = d.Over(d.spansOver[:0], t)
	for _, edge := range []int64{s.committedThrough, s.skippedThrough()} {
		if t < edge {
			at.last = min(at.last, edge-1)
		} else {
			at.first = max(at.first, edge)
		}
	}
	whole := k.gate.completeFrom()
	at.open, at.beforeCommittedThrough = d.spansOver[:0], t < s.committedThrough
	for _, span := range d.spansOver {
		switch {
		case span.End <= s.committedThrough:
		case span.Start < whole:
			at.skipped = append(at.skipped, span)
		default:
			at.open = append(at.open, span)
		}
	}
	return at
}

// isLate reports whether rows are in no open span, and before the end of one that is decided.
func (at *stretch) isLate() bool {
	return len(at.open) == 0 && len(at.skipped) == 0 && at.beforeCommittedThrough
}

// count adds rows that are neither late nor refused.
func (at *stretch) count(rows *Fates, n int) {
	switch {
	case len(at.open) > 0:
		rows.Aggregated += int64(n)
	case len(at.skipped) > 0:
		rows.Skipped += int64(n)
	default:
		rows.Outside += int64(n)
	}
}

// fold adds rows to their spans, and returns those that all of them refuse, ascending. Each span decides for
// itself, since a replay has only those that are still open.
func (k *spanKind) fold(p *partition, b *stream.Batch, at *stretch, rows windows.Selection, live bool) (refused []windows.Refusal) {
	for _, span := range at.open {
		refused = append(refused, k.shard.store.AccumulateIn(&p.Panes, b, span, rows)...)
	}
	slices.SortStableFunc(refused, byRefusedRow)
	byAll := refused[:0]
	for rest := refused; len(rest) > 0; {
		r, n := rest[0], 1
		for n < len(rest) && rest[n].Row == r.Row {
			n++
		}
		if rest = rest[n:]; n == len(at.open) {
			byAll = append(byAll, r)
		} else if live {
			p.recordLoss(Grouping, 1, 1, stream.DeadLetter{Partition: p.ID, Offset: b.Offsets[r.Row], Reason: r.Reason})
		}
	}
	return byAll
}

func (k *spanKind) applyRun(p *partition, b *stream.Batch, i, until int, limit int64, live bool) (j int, largest int64, err error) {
	s, h := k.shard, k.gate.holds[p]
	offset, t := b.Offsets[i], b.Times[i]
	seen := offset < p.offsets.lookedAhead // its time has moved the watermark already
	if seen {
		front, _ := slices.BinarySearch(b.Offsets, p.offsets.lookedAhead)
		until = min(until, front)
	}
	if h.state.Early.Has(offset, stream.None) { // some of the following rows are early
		until, live = i+1, live && !h.state.Early.Has(offset, t)
	}
	at := k.stretchAt(t)
	j, largest = sameRange(b.Times, i, until, at.first, min(at.last, limit))
	known := len(s.scratch.ignoredRows)
	if h.state.Settled = max(h.state.Settled, largest+1); !h.earlyInPanes.Has(offset, t) {
		err = k.applyStretch(p, b, &at, i, j, live)
	}
	if seen {
		s.scratch.ignoredRows = s.scratch.ignoredRows[:known]
		s.ignoreTimes(i, j)
	}
	return j, largest, err
}

// applyStretch applies rows [from, to), each of which is a record.
func (k *spanKind) applyStretch(p *partition, b *stream.Batch, at *stretch, from, to int, live bool) error {
	rows := k.shard.passingRows(p, b, from, to, live)
	if rows.Length() == 0 {
		return nil
	}
	parts := k.split(p, at, rows)
	for i := range parts {
		if err := k.applyPart(p, b, &parts[i].stretch, parts[i].rows, live); err != nil {
			return err
		}
	}
	return nil
}

func (k *spanKind) applyPart(p *partition, b *stream.Batch, at *stretch, rows windows.Selection, live bool) error {
	s := k.shard
	if at.isLate() {
		s.applyLate(p, b, rows, b.Times[rows.At(0)]+1, live)
		return nil
	}
	refused := k.fold(p, b, at, rows, live)
	if live {
		var fates Fates
		k.count(at, &fates, rows.Length()-len(refused))
		p.uncommitted.counts.count(fates)
	}
	return s.refuseRows(p, b, refused, live)
}

// count also notes rows that are in an open span, and may have missed one that is written.
func (k *spanKind) count(at *stretch, rows *Fates, n int) {
	if at.count(rows, n); at.beforeCommittedThrough && len(at.open) > 0 && k.shard.committedThrough > k.shard.skippedThrough() {
		rows.LatePartial += int64(n)
	}
}

// applyRecord applies the rows of a record in their order, which must not depend on where stretches end. The
// pane of a row is its time.
func (k *spanKind) applyRecord(p *partition, b *stream.Batch, r *record, live bool) {
	s, h := k.shard, k.gate.holds[p]
	last := slices.Max(b.Times[r.from:r.to])
	r.alreadyTimed, r.alreadyCounted = r.Offset < p.offsets.lookedAhead, h.state.Early.Has(r.Offset, last)
	if h.earlyInPanes.Has(r.Offset, last) {
		r.alreadyCounted = true
		return
	}
	var late []paneRow
	var refused []windows.Refusal
	slices.SortFunc(r.passing, byRow)
	var j int
	for i := 0; i < len(r.passing); i = j {
		at, list := k.stretchAt(r.passing[i].pane), s.scratch.rows[:0]
		for j = i; j < len(r.passing) && at.first <= r.passing[j].pane && r.passing[j].pane <= at.last; j++ {
			list, h.state.Settled = append(list, r.passing[j].row), max(h.state.Settled, r.passing[j].pane+1)
		}
		s.scratch.rows = list
		for _, part := range k.split(p, &at, windows.Listed(list)) {
			if part.isLate() {
				late = appendTimed(late, b, part.rows)
				continue
			}
			lost := k.fold(p, b, &part.stretch, part.rows, live && !r.alreadyCounted)
			k.count(&part.stretch, &r.openRows, part.rows.Length()-len(lost))
			refused = append(refused, lost...)
		}
	}
	slices.SortFunc(late, byRow)
	slices.SortFunc(refused, byRefusedRow)
	r.arrange(refused, late)
}

func byRefusedRow(a, b windows.Refusal) int { return cmp.Compare(a.Row, b.Row) }

// appendTimed appends rows, each with its time as its pane.
func appendTimed(dst []paneRow, b *stream.Batch, rows windows.Selection) []paneRow {
	for n := range rows.Length() {
		dst = append(dst, paneRow{b.Times[rows.At(n)], int32(rows.At(n))})
	}
	return dst
}

// arrange moves the refused and the late rows to the front of passing. All three ascend by row.
func (r *record) arrange(refused []windows.Refusal, late []paneRow) {
	if r.lateEnd = len(refused) + len(late); r.lateEnd == 0 {
		return
	}
	if len(refused) > 0 {
		r.refuse(len(refused), int32(refused[0].Row), Grouping, refused[0].Reason)
	}
	var first, rest []paneRow
	for _, at := range r.passing {
		if len(first) < len(refused) && refused[len(first)].Row == int(at.row) {
			first = append(first, at)
		} else if _, isLate := slices.BinarySearchFunc(late, at, byRow); !isLate {
			rest = append(rest, at)
		}
	}
	copy(r.passing, slices.Concat(first, late, rest))
}
