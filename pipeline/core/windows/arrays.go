package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file holds the arrays that a spec selects with [:] or [*]. A group state holds the records of one group in one pane
// (a stretch of event time) of one partition. Beside its single values, it has one arrayState for each such field.
//
// An arrayState keeps the arrays of its records as they are, one after the other. For [1, 2, 3], [4] and [5, NaN]:
//
//	values   1  2  3  4  5  NaN
//	records  {end 3}  {end 4}  {end 6}
//
// A short window ends like that, and its result is computed from these rows, many positions at once (arrayresults.go).
// If the records become too many, they are folded into accumulators: a set for each position with [:], and a single set
// with [*]. The state then goes on keeping records, and folds them a few at a time, because an accumulator takes the
// values of one position much faster together than one by one.
//
// Accumulators give the same bits however their values are divided into calls, and functions.Few gives those bits too.
// So it makes no difference to a result when records are folded, and the limits below can be tuned freely.

const (
	// maxArrayRecords is how many records an array keeps before it gets accumulators. With exact quantiles, whose
	// accumulators keep every value anyway, it is maxQuantileRecords.
	maxArrayRecords = 64
	// arrayRecordsPerFold is how many it keeps afterwards.
	arrayRecordsPerFold = 16
	// maxPooledValues is how many values an array with [*] keeps. It needs only one set of accumulators, however long it is.
	maxPooledValues = 1024
)

// arrayState has what the records of a group state had in one array.
type arrayState struct {
	// pooled is true for [*], whose elements all count as position 0.
	pooled bool
	// length is that of the longest array so far, or 1 if pooled is set. It is 0 until a record has an element.
	length int
	// samples is how many values count against max_samples: all that are not missing, if the plan has exact quantiles.
	samples int64

	// These have the records that are not folded yet, in offset order. rests has what a float64 has lost of each value, and
	// is empty unless an operation tells large integers apart.
	records []arrayRecord
	values  []float64
	rests   []float64
	// folded has the accumulators of the earlier records, by position. It can be shorter than length.
	folded []inputState
}

// arrayRecord is a record whose array is kept as it is.
type arrayRecord struct {
	end  int   // of its elements in arrayState.values; they begin where those of the previous record end
	time int64 // its event time, in ns
}

// arrayRow is a view of such a record.
type arrayRow struct {
	values, rests []float64
	time          int64
}

// appendRows appends a view of each record that is not folded yet.
func (a *arrayState) appendRows(dst []arrayRow) []arrayRow {
	from := 0
	for _, record := range a.records {
		row := arrayRow{values: a.values[from:record.end], time: record.time}
		if len(a.rests) > 0 {
			row.rests = a.rests[from:record.end]
		}
		dst = append(dst, row)
		from = record.end
	}
	return dst
}

// addArrays adds the arrays of the rows at the positions [from, to) of a selection to a group state. prog has evaluated
// the batch b.
func (s *Store) addArrays(gs *groupState, prog *program, b *stream.Batch, rows Selection, from, to int) {
	t := &s.tables.arrays
	for _, field := range prog.arrays {
		column := b.Texts[field.Slot]
		coming := 0 // These bytes get room at once, unless they would be folded on the way.
		if to-from <= maxArrayRecords && field.Elements == stream.EachElement {
			for k := from; k < to; k++ {
				coming += len(column[rows.At(k)])
			}
		}
		for k := from; k < to; k++ {
			row := rows.At(k)
			if len(column[row]) == 0 {
				continue
			}
			var rests []byte
			if field.Rests > 0 {
				rests = b.Texts[field.Rests][row]
			}
			a := t.stateOf(gs, field.Input-len(s.plan.Inputs))
			a.pooled = field.Elements == stream.AllElements
			if a.length == 0 {
				t.reserve(a, coming/stream.NumberSize)
			}
			s.Samples += t.add(a, column[row], rests, b.Times[row])
		}
	}
}

// reserve makes room for n more values.
func (t *arrayTable) reserve(a *arrayState, n int) {
	t.uncount(a)
	a.values = t.pool.grow(a.values, n)
	t.count(a)
}

// add adds the array of one record, in the form in which a batch has it. It returns how many more values count against
// max_samples.
func (t *arrayTable) add(a *arrayState, elements, rests []byte, time int64) (samples int64) {
	t.uncount(a)
	from := len(a.values)
	a.values = t.pool.grow(a.values, len(elements)/stream.NumberSize)
	a.values = stream.ElementNumbers(a.values, elements)
	a.rests = stream.ElementNumbers(a.rests, rests)
	samples = t.noteRecord(a, from, time)
	t.count(a)
	if t.isFull(a) {
		t.fold(a)
	}
	return samples
}

// noteRecord completes a record whose elements have been appended to a.values from an index on. It returns what add does.
func (t *arrayTable) noteRecord(a *arrayState, from int, time int64) (samples int64) {
	a.records = append(a.records, arrayRecord{end: len(a.values), time: time})
	a.length = max(a.length, len(a.values)-from)
	if a.pooled {
		a.length = 1
	}
	if !t.keepsSamples {
		return 0
	}
	samples = countPresent(a.values[from:])
	a.samples += samples
	return samples
}

// isFull reports whether an array should fold the records that it has kept.
func (t *arrayTable) isFull(a *arrayState) bool {
	switch {
	case a.pooled && len(a.values) >= maxPooledValues:
		return true
	case a.folded != nil:
		return len(a.records) >= arrayRecordsPerFold
	case t.keepsSamples:
		return len(a.records) > maxQuantileRecords
	}
	return len(a.records) > maxArrayRecords
}

// fold moves the records that an array has kept into its accumulators.
func (t *arrayTable) fold(a *arrayState) {
	if len(a.records) == 0 {
		return
	}
	t.uncount(a)
	a.folded = append(a.folded, newElementStates(t.plan, a.length-len(a.folded))...)
	t.rows = a.appendRows(t.rows[:0])
	rows := t.rows
	for position := 0; len(rows) > 0 && position < a.length; position++ {
		t.folder.fold(&a.folded[position], rows, position, a.pooled)
		if next := position + 1; next%functions.FewColumns == 0 {
			rows = rowsReaching(rows, next)
		}
	}
	t.dropRecords(a)
	t.count(a)
}

// newElementStates returns n empty states with the accumulators of the plan's operations.
func newElementStates(plan *planner.Plan, n int) []inputState {
	if n == 0 {
		return nil
	}
	firstJoined := len(plan.Inputs) // All fields that join at run time have these accumulators.
	return newInputStates(plan, firstJoined, firstJoined+1, n)
}

// rowsReaching removes the rows that have no element at a position. Without that, one long array would make all other
// records of its window as slow as itself.
func rowsReaching(rows []arrayRow, position int) []arrayRow {
	return slices.DeleteFunc(rows, func(row arrayRow) bool { return len(row.values) <= position })
}

// elementFolder folds the elements of rows into accumulators. Its slices are scratch memory.
type elementFolder struct {
	minSample     int64 // the spec's StoredMinSample
	times         []int64
	values, rests []float64
}

// fold adds the values that some rows have at a position to a state, or all their values if pooled is set.
func (f *elementFolder) fold(into *inputState, rows []arrayRow, position int, pooled bool) {
	f.times = f.times[:0]
	f.values = f.values[:0]
	f.rests = f.rests[:0]
	for i := range rows {
		row := &rows[i]
		end := min(position+1, len(row.values))
		if pooled {
			end = len(row.values)
		}
		for at := position; at < end; at++ {
			if missing(row.values[at]) {
				continue
			}
			f.times = append(f.times, row.time)
			f.values = append(f.values, row.values[at])
			if row.rests != nil {
				f.rests = append(f.rests, row.rests[at])
			}
		}
	}
	var rests []float64
	if slices.ContainsFunc(f.rests, isNonzeroRest) {
		rests = f.rests
	}
	if len(f.values) > 0 {
		into.add(f.times, f.values, rests, nil, f.minSample)
	}
}
