package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file puts rows into the spans that hold their event times, and counts their outcomes.
//
// A span is a window that a record of another topic declares. Spans may overlap and leave gaps, so a row, which is one
// object of a record, can be in any number of them. It is counted once all the same. The spans that end by the event
// time committed-through are final. A span is skipped, and gets no result, if it began before reading did.
//
// Rows are placed by stretches of event time. For example, with committed-through at 20 and no skipped span:
//
//	spans     [10, 20)  [15, 40)  [25, 30)  [45, 50)
//
//	stretch   open spans            outcome of a row
//	10 to 14  none                  late
//	15 to 19  [15, 40)              aggregated, and partly late because [10, 20) is written
//	20 to 24  [15, 40)              aggregated
//	25 to 29  [25, 30), [15, 40)    aggregated
//	30 to 39  [15, 40)              aggregated
//	40 to 44  none                  outside
//
// The gate (gate.go) lets a record through only when its spans are known. It looks at the records behind one that
// waits, and applies some of them early, so these arrive here a second time. The parameter firstReading is false for
// rows that are counted already, such as those that a replay reads again to rebuild the open spans.
//
// The gate has seen a partition's records up to offsets.lookedAhead, and keeps a hold for each partition. In a hold,
// state.Early describes the early records that are counted, perhaps by an earlier owner, and earlyInPanes those that
// this worker has accumulated. Both know a record by its offset and its latest event time. state.Settled is after the
// times of all applied records, which reveals a span that is declared too late for them.

// stretch is a range of event time in which no span begins or ends, so that all its rows have the same outcome.
type stretch struct {
	first, last            int64          // its first and its last event time, both inclusive
	open                   []*stream.Span // the spans that cover it and are still to be written
	skipped                []*stream.Span // the spans that cover it and lack records from before the start of reading
	beforeCommittedThrough bool           // whether it lies before committed-through
}

// stretchAt returns the stretch around an event time. Its list of open spans is valid until the next call.
func (k *spanKind) stretchAt(eventTime int64) stretch {
	s := k.shard
	declared := &s.declared
	var at stretch
	// Over lists the known spans that hold the time, and the range around it in which no span begins or ends.
	declared.spansOver, at.first, at.last = declared.Over(declared.spansOver[:0], eventTime)

	// A row without a span is outside, late or skipped, depending on the side of these two times that it is on. So a
	// stretch must not reach across them.
	for _, edge := range []int64{s.committedThrough, s.skippedThrough()} {
		if eventTime < edge {
			at.last = min(at.last, edge-1)
		} else {
			at.first = max(at.first, edge)
		}
	}
	at.beforeCommittedThrough = eventTime < s.committedThrough

	completeFrom := k.gate.completeFrom() // From this event time on, the shard has the records of all its partitions.
	at.open = declared.spansOver[:0]      // The list is filtered in place.
	for _, span := range declared.spansOver {
		switch {
		case span.End <= s.committedThrough:
			// The span is final, and takes no more rows.
		case span.Start < completeFrom:
			at.skipped = append(at.skipped, span)
		default:
			at.open = append(at.open, span)
		}
	}
	return at
}

// isLate reports whether the rows of the stretch come too late: they are before committed-through, and each span that
// holds them, if there is any, is final.
func (at *stretch) isLate() bool {
	return len(at.open) == 0 && len(at.skipped) == 0 && at.beforeCommittedThrough
}

// count adds n rows of the stretch to outcomes. The rows are neither late nor refused.
func (at *stretch) count(outcomes *Outcomes, n int) {
	switch {
	case len(at.open) > 0:
		outcomes.Aggregated += int64(n)
	case len(at.skipped) > 0:
		outcomes.Skipped += int64(n)
	default:
		outcomes.Outside += int64(n)
	}
}

// count is stretch.count, but also counts the rows as partly late if they are in an open span and may have missed
// another one that is written. No span has been written if committed-through is only the time up to which spans are
// skipped.
func (k *spanKind) count(at *stretch, outcomes *Outcomes, n int) {
	at.count(outcomes, n)
	if at.beforeCommittedThrough && len(at.open) > 0 && k.shard.committedThrough > k.shard.skippedThrough() {
		outcomes.LatePartial += int64(n)
	}
}

// addToSpans accumulates rows in each open span of their stretch. It returns the rows that all these spans refuse, for
// example because of max_groups, in ascending order. A row that only some of them refuse still counts as aggregated,
// and is noted as a loss.
//
// Each span decides for itself, because a replay has only the spans that are still open, and has to put the same rows
// into them.
func (k *spanKind) addToSpans(
	p *partition, b *stream.Batch, at *stretch, rows windows.Selection, firstReading bool,
) []windows.Refusal {
	var refusals []windows.Refusal
	for _, span := range at.open {
		refused := k.shard.store.AccumulateIn(&p.Panes, b, span, rows)
		if witness := k.shard.witness; witness != nil && witness.Watches(span) {
			witness.noteAccumulated(rows, refused)
		}
		refusals = append(refusals, refused...)
	}
	slices.SortStableFunc(refusals, byRefusedRow)

	refusedByAll := refusals[:0] // The list is filtered in place.
	for rest := refusals; len(rest) > 0; {
		r := rest[0]
		refusingSpans := 1
		for refusingSpans < len(rest) && rest[refusingSpans].Row == r.Row {
			refusingSpans++
		}
		rest = rest[refusingSpans:]
		if refusingSpans == len(at.open) {
			refusedByAll = append(refusedByAll, r)
			continue
		}
		k.shard.warnOfRow(p, stream.TooManyGroups, b, r.Row)
		if firstReading {
			p.recordLoss(Grouping, 1, 1, stream.DeadLetter{Partition: p.ID, Offset: b.Offsets[r.Row], Reason: r.Reason})
		}
	}
	if len(at.open) > 0 {
		k.shard.noteFailures(p, b, rows, refusedByAll)
	}
	return refusedByAll
}

// applyRun applies the row from, and those after it that are in the same stretch, come before the index to, and have
// event times of at most timeLimit. Each row is a record. It returns the first row that it has not applied, and the
// largest event time of those that it has.
func (k *spanKind) applyRun(
	p *partition, b *stream.Batch, from, to int, timeLimit int64, firstReading bool,
) (next int, largestTime int64, err error) {
	s := k.shard
	h := k.gate.holds[p]
	offset := b.Offsets[from]
	eventTime := b.Times[from]

	// Rows that the gate has looked at have moved the watermark already, so they do not share a run with new ones.
	lookedAt := offset < p.offsets.lookedAhead
	if lookedAt {
		firstNewRow, _ := slices.BinarySearch(b.Offsets, p.offsets.lookedAhead)
		to = min(to, firstNewRow)
	}
	// As long as this or a later record may have been applied early, the rows are taken one by one. None is less than
	// any event time, so the first question goes by the offset alone.
	earlyRecordsFollow := h.state.Early.Has(offset, stream.None)
	if earlyRecordsFollow {
		to = from + 1
		firstReading = firstReading && !h.state.Early.Has(offset, eventTime)
	}

	at := k.stretchAt(eventTime)
	next, largestTime = sameRange(b.Times, from, to, at.first, min(at.last, timeLimit))
	ignoredBefore := len(s.scratch.ignoredRows)
	h.state.Settled = max(h.state.Settled, largestTime+1)
	alreadyInPanes := h.earlyInPanes.Has(offset, eventTime)
	if !alreadyInPanes {
		err = k.applyStretch(p, b, &at, from, next, firstReading)
	}
	if lookedAt {
		// All these rows go into ignoredRows, which the watermark leaves out. applyStretch may have listed some, and
		// none may be listed twice.
		s.scratch.ignoredRows = s.scratch.ignoredRows[:ignoredBefore]
		s.ignoreTimes(from, next)
	}
	return next, largestTime, err
}

// applyStretch applies the rows [from, to) of one stretch, each of which is a record. It leaves out those that are
// filtered or duplicates, and splits the others by group if each span is for one group.
func (k *spanKind) applyStretch(p *partition, b *stream.Batch, at *stretch, from, to int, firstReading bool) error {
	rows := k.shard.passingRows(p, b, from, to, firstReading)
	if rows.Length() == 0 {
		return nil
	}
	parts := k.split(p, at, rows)
	for i := range parts {
		if err := k.applyPart(p, b, &parts[i].stretch, parts[i].rows, firstReading); err != nil {
			return err
		}
	}
	return nil
}

// applyPart applies rows that are in the same spans, each of which is a record. It returns an error if a row is refused
// under on_error: fail.
func (k *spanKind) applyPart(
	p *partition, b *stream.Batch, at *stretch, rows windows.Selection, firstReading bool,
) error {
	s := k.shard
	if at.isLate() {
		// applyLate tells late rows from skipped ones by the end of their window. These rows may never have had a span,
		// so it gets the earliest end that a span with the first of them could have.
		windowEnd := b.Times[rows.At(0)] + 1
		s.applyLate(p, b, rows, windowEnd, firstReading)
		return nil
	}
	refused := k.addToSpans(p, b, at, rows, firstReading)
	if firstReading {
		var outcomes Outcomes
		k.count(at, &outcomes, rows.Length()-len(refused))
		p.uncommitted.counts.addOutcomes(outcomes)
	}
	return s.refuseRows(p, b, refused, firstReading)
}

// applyRecord applies one record of a batch in which records have several rows. r.passing lists its rows that are
// neither filtered nor duplicates, and with spans the pane of each of them is simply its event time. The caller counts
// the record afterwards, by what is noted in r.
//
// The rows are accumulated in the order that they have in the record, which must not depend on where stretches end.
func (k *spanKind) applyRecord(p *partition, b *stream.Batch, r *record, firstReading bool) {
	s := k.shard
	h := k.gate.holds[p]
	latestTime := slices.Max(b.Times[r.from:r.to])
	r.alreadyTimed = r.Offset < p.offsets.lookedAhead // Its rows have moved event time on when the gate saw them.
	r.alreadyCounted = h.state.Early.Has(r.Offset, latestTime)
	if h.earlyInPanes.Has(r.Offset, latestTime) { // This worker has applied the record early.
		r.alreadyCounted = true
		return
	}

	var late []paneRow
	var refused []windows.Refusal
	slices.SortFunc(r.passing, byRow)
	for next := 0; next < len(r.passing); {
		// Each round takes the next row, and those that follow it in the same stretch.
		at := k.stretchAt(r.passing[next].pane)
		rows := s.scratch.rows[:0]
		for ; next < len(r.passing); next++ {
			eventTime := r.passing[next].pane
			if eventTime < at.first || eventTime > at.last {
				break
			}
			rows = append(rows, r.passing[next].row)
			h.state.Settled = max(h.state.Settled, eventTime+1)
		}
		s.scratch.rows = rows

		for _, part := range k.split(p, &at, windows.Listed(rows)) {
			if part.isLate() {
				late = appendTimed(late, b, part.rows)
				continue
			}
			refusedInPart := k.addToSpans(p, b, &part.stretch, part.rows, firstReading && !r.alreadyCounted)
			k.count(&part.stretch, &r.openRows, part.rows.Length()-len(refusedInPart))
			refused = append(refused, refusedInPart...)
		}
	}
	slices.SortFunc(late, byRow)
	slices.SortFunc(refused, byRefusedRow)
	r.arrange(refused, late)
}

func byRefusedRow(a, b windows.Refusal) int { return cmp.Compare(a.Row, b.Row) }

// appendTimed appends rows of a batch to dst, each with its event time as its pane.
func appendTimed(dst []paneRow, b *stream.Batch, rows windows.Selection) []paneRow {
	for n := range rows.Length() {
		dst = append(dst, paneRow{pane: b.Times[rows.At(n)], row: int32(rows.At(n))})
	}
	return dst
}

// arrange puts r.passing into the order in which a record is counted: first the refused rows, up to r.refusedEnd, then
// the late ones, up to r.finalEnd, and then the others. refused, late and r.passing must each be sorted by row.
//
// If any row is refused, the late ones are refused with it, as they are with windows on the clock. A record has only
// one dead letter, and that has to hold both.
func (r *record) arrange(refused []windows.Refusal, late []paneRow) {
	r.finalEnd = len(refused) + len(late)
	if r.finalEnd == 0 {
		return
	}
	if len(refused) > 0 {
		// The dead letter of the record gives the reason of the first row that the spans have refused.
		r.refuse(r.finalEnd, int32(refused[0].Row), Grouping, refused[0].Reason)
	}
	var refusedRows, otherRows []paneRow
	for _, passing := range r.passing {
		nextRefused := len(refusedRows)
		if nextRefused < len(refused) && refused[nextRefused].Row == int(passing.row) {
			refusedRows = append(refusedRows, passing)
			continue
		}
		if _, isLate := slices.BinarySearchFunc(late, passing, byRow); !isLate {
			otherRows = append(otherRows, passing)
		}
	}
	copy(r.passing, slices.Concat(refusedRows, late, otherRows))
}
