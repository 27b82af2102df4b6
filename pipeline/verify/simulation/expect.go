package simulation

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file judges source.expect. A result carries unexpected-values if and only if a failing row has counted in it, or in a
// group of its window that having or top has left out. The rest of the judge never sees that warning, so it excuses nothing,
// and the values have to be those of a spec without expect.
//
// A row that exists only in a snapshot cannot be checked again. Say that a spec with the conditions A and B has taken a
// snapshot at offset 40, retention has removed the records in it, and a spec with B and C takes over:
//
//	offset   fails   marks its result
//	10       A       no, because that is no longer expected
//	20       B       yes
//	30       C       no, because it is unchecked
//	50       C       yes

// expectation is a condition for expect. Most records meet it, so that windows have both clean and marked results.
type expectation struct {
	text    string
	derived string // the derived field that it reads, or ""
	holds   func(joinedRecord) bool
}

var expectations = []expectation{
	{text: "a > -900", holds: func(r joinedRecord) bool { return r.a > -900 }},
	{text: "x < 95", holds: func(r joinedRecord) bool { return r.x < 95 }},
	{text: "x >= 20", holds: func(r joinedRecord) bool { return r.x >= 20 }}, // where often drops these rows.
	{text: "(b ?? 0) < 700", holds: func(r joinedRecord) bool { return !(r.b >= 700) }},
	{text: `$key != "k2" or a > -500`, holds: func(r joinedRecord) bool { return r.key != "" && r.key != "k2" || r.a > -500 }},
	{text: "q >= 0", holds: func(r joinedRecord) bool { return r.q == usualQuantity }},
	{text: "(q ?? 0) >= 0", holds: func(r joinedRecord) bool { return r.q == usualQuantity || r.q == noQuantity }},
	{text: "q != nil", holds: func(r joinedRecord) bool { return r.q != noQuantity }},
	{text: "r < 1000", derived: "r", holds: func(r joinedRecord) bool { return r.a+2*r.x < 1000 }},
	{text: `side == "hi" or a > -700`, derived: "side", holds: func(r joinedRecord) bool { return r.x > 50 || r.a > -700 }},
	{text: "meter.site != nil or a > -500", holds: func(r joinedRecord) bool { return r.meter.site != "" || r.a > -500 }},
	{text: "tariff.price > 1 or a < 600", holds: func(r joinedRecord) bool { return r.tariff.number > 1 || r.a < 600 }},
}

// quantity says what a record has in the field q, which only expect reads. Stored schedules have these numbers.
type quantity uint8

const (
	usualQuantity quantity = iota
	negativeQuantity
	noQuantity
	textQuantity // such as "N/A"
)

// fillQuantities fills a column of q, as a decoder does for a field that only expect reads.
func (s *source) fillQuantities(c stream.Column, b *stream.Batch) {
	b.Numbers[c.Slot] = make([]float64, len(b.Offsets))
	b.Numbers[c.Mistyped] = make([]float64, len(b.Offsets))
	for row, offset := range b.Offsets {
		switch q := s.entries[offset].q; {
		case c.Form == stream.Rest || c.Form == stream.Float:
		case q == noQuantity:
			b.Numbers[c.Slot][row] = math.NaN()
		case q == usualQuantity || c.Form == stream.Presence:
			b.Numbers[c.Slot][row] = 1
		case q == negativeQuantity:
			b.Numbers[c.Slot][row] = -1
		default:
			b.SetMistyped(&c, row)
		}
	}
}

// checker is a spec as far as expect is concerned. One script stands for two specs that differ only in their conditions.
type checker struct {
	*script
	sources []spec.Source
}

// checker returns that of the worker whose commit is being judged.
func (j *judge) checker() checker { return checker{j.s, j.settings.Sources} }

// hasExpect reports whether any of some sources has conditions.
func hasExpect(sources []spec.Source) bool {
	return slices.ContainsFunc(sources, func(source spec.Source) bool { return len(source.Expect) > 0 })
}

// failedConditions returns the conditions of the spec that a row fails.
func (s checker) failedConditions(row sample) (failed []string) {
	r := joinedRecord{entry: row.e}
	if t := s.tables(); t != nil {
		r = t.join(row.e, row.at)
	}
	for _, text := range s.sources[row.source].Expect {
		if !named(expectations, func(e expectation) bool { return e.text == text }).holds(r) {
			failed = append(failed, text)
		}
	}
	return failed
}

// lineage lists a snapshot after all those that it has continued.
type lineage []takenSnapshot

type takenSnapshot struct {
	by     checker
	offset int64 // it holds the records before this one
}

// snapshotID identifies a snapshot within one window size.
type snapshotID struct {
	partition stream.Partition
	pointer   state.Pointer
}

// followSnapshots notes which snapshots the open windows of a shard continue, and which new ones a commit points to.
func (j *judge) followSnapshots(s *session, l *shardModel, offsets []engine.Offset) {
	if j.s.snapshots == nil {
		return
	}
	for _, b := range l.books {
		b.lineage = nil
		if pos := s.taken[b.id]; pos.Snapshot != nil {
			b.lineage = j.lineages[snapshotID{b.id, pos.Snapshot.Pointer}]
			b.outlivesLog = rebuiltFrom(pos) < b.begin(j.w.now)
		}
	}
	for _, o := range offsets {
		k, _ := checkpoint.DecodeCheckpoint(o.Metadata, o.At) // A worker has just encoded it.
		id := snapshotID{o.Partition, k.Snapshot().Pointer}
		if j.lineages[id] == nil {
			j.lineages[id] = append(slices.Clone(l.book(o.Partition).lineage), takenSnapshot{j.checker(), k.Snapshot().Offset})
		}
	}
}

// marksItsResult reports whether a row has failed a condition of the spec that read it last, and all specs have kept that
// condition since. As long as the log has all records of the open windows, only the present conditions may matter.
func (j *judge) marksItsResult(b *partitionModel, row sample) bool {
	failsNow := len(j.checker().failedConditions(row)) > 0
	first := slices.IndexFunc(b.lineage, func(t takenSnapshot) bool { return row.offset < t.offset })
	if first < 0 {
		j.s.noteIf(failedSinceChange, failsNow && b.outlivesLog && b.lineage != nil && !hasExpect(b.lineage[0].by.sources))
		return failsNow
	}
	reader := b.lineage[first].by
	if !b.outlivesLog && reader.tables() == j.s.tables() {
		return failsNow
	}
	failed := reader.failedConditions(row)
	isKept := func(text string) bool {
		lacks := func(t takenSnapshot) bool { return !slices.Contains(t.by.sources[row.source].Expect, text) }
		return slices.Contains(j.settings.Sources[row.source].Expect, text) && !slices.ContainsFunc(b.lineage[first:], lacks)
	}
	marks := slices.ContainsFunc(failed, isKept)
	hasChanged := !slices.Equal(reader.sources[row.source].Expect, j.settings.Sources[row.source].Expect)
	j.s.noteIf(failedInSnapshot, marks)
	j.s.noteIf(failedKeptCondition, marks && hasChanged)
	j.s.noteIf(failedRemovedCondition, !marks && len(failed) > 0)
	j.s.noteIf(uncheckedRow, !marks && failsNow)
	return marks
}

// checkUnexpected judges the warning unexpected-values in the results of a window, and returns them without it.
func (j *judge) checkUnexpected(l *shardModel, w judgedWindow) []stream.Result {
	if !hasExpect(j.settings.Sources) { // The warning then fails for lack of a cause.
		return w.results
	}
	failing := map[string]bool{} // by group
	for _, row := range w.samples {
		if j.marksItsResult(l.books[row.from], row) {
			failing[row.group] = true
			j.noteFailingRow(row)
		}
	}
	leftOut := len(failing)
	for _, r := range w.results {
		if failing[joined(r.Group)] {
			leftOut--
		}
	}

	results := slices.Clone(w.results)
	for i := range results {
		r := &results[i]
		fails := failing[joined(r.Group)]
		isMarked := r.Warnings.Shown().Has(stream.UnexpectedValues)
		if isMarked != (fails || leftOut > 0) {
			j.violate("W4: %s: window %s, group %s carries %q; it has a failing row: %t; failing groups that are left out: %d",
				r.Sink, j.w.clockTime(r.Start), r.Key, r.Warnings, fails, leftOut)
		}
		r.Warnings &^= stream.RowsUnexpected | stream.UnexpectedValues
		j.s.noteIf(markedForLeftOut, isMarked && !fails)
		j.s.noteIf(cleanBesideMarked, !isMarked && len(failing) > 0)
		j.noteCheckedResult(r, isMarked)
	}
	j.noteUncountedRows(l, w, failing, leftOut)
	return results
}
