package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file folds the rows of a batch into group states. A group state holds the records of one group in one pane (a
// stretch of event time) of one partition. It keeps a few records as they are, and folds more of them into accumulators.
//
// Accumulators take slices of values. So the rows come as a Selection that is sorted by group, and each input (a column
// of values that are aggregated) is first gathered, which means copied in that order. For five rows of the groups A and B:
//
//	row of the batch   0    1    2    3    4
//	group              A    B    A    B    A
//	value              1.5  7    NaN  8    2.5
//
//	position           0    1    2    3    4
//	selected row       0    2    4    1    3      the ranges are {A, end 3} and {B, end 5}
//	gathered value     1.5  NaN  2.5  7    8
//
// The accumulators of A then get 1.5 and 2.5, because NaN is a missing value, and those of B get 7 and 8.
//
// Two more columns can come with the values. A rest is what a float64 has lost of a large integer. A start is the time at
// which a counter was 0, as OTLP reports it. It is in ns, and a new one reveals a reset of the counter.
//
// A program has evaluated the expressions of one source for the batch. Its columns are indexed by input and then by
// row, and are nil if the source has no such values. An input has an accumulator for each of its Kinds.

// groupRows is the range of positions in a selection whose rows belong to one group state. It begins where the previous
// range ends, or at 0, and does not include end.
type groupRows struct {
	state *groupState
	// folded has the accumulators of the state, or nil if it has taken the rows as they are. Store.fold sets it.
	folded *accumulatorSet
	end    int
}

// foldBuffer is the scratch memory for folding.
type foldBuffer struct {
	// single is the list of ranges if all rows belong to one group state.
	single [1]groupRows

	// These have an entry for each position of the selection.
	times     []int64          // the event times, unless the selection is a plain range of rows
	columns   []gatheredColumn // the inputs that are gathered and not folded yet
	starts    []float64        // the start times of counters; nil if the source has none
	startsBuf []float64        // the memory of starts

	// These have the values of one group that are not missing, and what belongs to them.
	presentTimes     []int64
	presentValues    []float64
	presentRests     []float64
	presentStartsBuf []float64
	texts            [][]byte

	// textInputs lists the inputs whose values are counted as texts, and that are not folded yet.
	textInputs []int
	// readAhead is the sum of what was read only to bring it into the processor's cache.
	readAhead uint32

	// presentRows uses these for inputs with a second argument or with strings.
	picked     []int          // the rows of the batch in which no argument is missing
	pickedRows functions.Rows // the result, in which the columns that the input does not have are nil
	rowsBuf    functions.Rows // the memory of its columns

	// elements has the rows of an input with a value for each element of an array.
	elements elementRows
}

// gatheredColumn has the numbers of one input, by position in the selection.
type gatheredColumn struct {
	input       int       // the number of the input, or restsOfPrevious
	values      []float64 // a part of the batch's own column, or of buf
	noneMissing bool      // no value is NaN, so the values can be folded as they are
	buf         []float64
}

// restsOfPrevious takes the place of the input in a gathered column that has the rests of the column before it.
const restsOfPrevious = -1

// foldIntoState adds rows that all belong to one group state. prog has evaluated the batch b.
func (s *Store) foldIntoState(gs *groupState, prog *program, b *stream.Batch, rows Selection) {
	n := rows.Length()
	// fold would try this too. Doing it here is the short way for small windows.
	kept := s.tryKeepFew(gs, prog, b, rows, 0, n)
	if kept {
		s.addArrays(gs, prog, b, rows, 0, n)
		return
	}
	f := &s.buffer
	f.single[0] = groupRows{state: gs, end: n}
	s.fold(f.single[:], prog, b, rows)
}

// fold adds the selected rows to the group states that ranges assigns them to. prog has evaluated the batch b.
//
// The rows of each group must be in offset order. The bits of a result then do not depend on how the rows of the
// partition were cut into calls.
func (s *Store) fold(ranges []groupRows, prog *program, b *stream.Batch, rows Selection) {
	// States with few records take their rows as they are. All others have accumulators after this loop.
	allKept := true
	from := 0
	for i := range ranges {
		r := &ranges[i]
		kept := s.tryKeepFew(r.state, prog, b, rows, from, r.end)
		if !kept {
			r.folded = s.tables.folded(r.state)
			r.folded.records += int64(r.end - from)
			r.folded.widen(s.plan, prog.width) // the batch may have fields that the state has not seen yet
			allKept = false
		}
		s.addArrays(r.state, prog, b, rows, from, r.end)
		from = r.end
	}
	if allKept {
		return
	}

	f := &s.buffer
	times := f.gatherTimes(b.Times, rows)
	f.gatherStarts(prog.starts, rows)

	// First come the plan's own inputs, such as the arguments of aggregates. One that has a value for each element of an
	// array has a spreader. If it has no accumulators, it only serves another input.
	for input, sp := range prog.spreaders {
		if sp == nil {
			s.foldInput(ranges, prog, input, times, rows)
		} else if len(s.plan.Inputs[input].Kinds) > 0 {
			// Elements have other rows than the columns that are gathered so far, so those have to be folded first.
			s.foldPending(ranges, prog, times, rows)
			s.foldElements(ranges, prog, input, times, rows)
		}
	}

	// Then come the fields that have joined at run time, each of which may be followed by its rests.
	ownInputs := len(s.plan.Inputs)
	hasRests := s.plan.Rests(ownInputs) > 0
	for input := ownInputs; input < len(prog.columns); input++ {
		holdsRests := hasRests && (input-ownInputs)%2 == 1
		if holdsRests || prog.columns[input] == nil {
			continue
		}
		f.gather(input, prog.columns[input], rows)
		if hasRests && input+1 < len(prog.columns) {
			f.gatherRests(prog.columns[input+1], rows)
		}
		s.foldNumbers(ranges, times, maxGathered)
	}
	s.foldPending(ranges, prog, times, rows)
}

// foldPending folds the numbers that are gathered and the texts that are noted.
func (s *Store) foldPending(ranges []groupRows, prog *program, times []int64, rows Selection) {
	s.foldNumbers(ranges, times, foldAll)
	s.buffer.foldTexts(ranges, prog, rows)
}

// foldInput folds one of the plan's own inputs. times has the event times of the selected rows. Plain numbers and texts
// may only be noted, so the caller has to call foldPending at the end.
//
// Nothing is done for an input that this source does not have, or that has no accumulators, such as a second argument.
func (s *Store) foldInput(ranges []groupRows, prog *program, input int, times []int64, rows Selection) {
	f := &s.buffer
	in := &s.plan.Inputs[input]
	switch {
	case in.Text && prog.texts[input] != nil: // its values are counted as texts, as for count_distinct
		f.textInputs = append(f.textInputs, input)
	case in.Paired || prog.strings[input] != nil: // it has a second argument, or strings among its numbers
		keptValues := f.foldRows(ranges, prog, input, times, rows)
		s.Samples += keptValues
	case len(in.Kinds) > 0 && !in.Text && prog.numbers[input] != nil:
		f.gather(input, prog.numbers[input], rows)
		f.gatherRests(prog.restsOf(input), rows)
		s.foldNumbers(ranges, times, maxGathered)
	}
}

// The thresholds of foldNumbers.
const (
	// maxGathered is about how many values are gathered before they are folded, so that they are still in the cache.
	maxGathered = 1 << 14
	// foldAll has the gathered values folded, however few they are.
	foldAll = 0
)

// foldNumbers folds the gathered columns and forgets them, unless they have fewer values than threshold. times has the
// event times by position.
//
// The outer loop is over group states, because the accumulators of one state lie side by side in memory, while those of
// all states do not fit in a processor's cache.
func (s *Store) foldNumbers(ranges []groupRows, times []int64, threshold int) {
	f := &s.buffer
	minSample := int64(s.plan.Spec.StoredMinSample())
	if len(f.columns)*len(times) < threshold {
		return
	}
	if s.Held > fitsInCache {
		f.warmInputs(ranges)
	}
	from := 0
	for _, r := range ranges {
		if r.folded == nil { // the state has taken its rows as they are
			from = r.end
			continue
		}
		for i := range f.columns {
			column := &f.columns[i]
			if column.input == restsOfPrevious {
				continue
			}
			groupTimes := times[from:r.end]
			values := column.values[from:r.end]
			rests := f.restsOf(i, from, r.end)
			var starts []float64
			if f.starts != nil {
				starts = f.presentStarts(f.starts[from:r.end], values)
			}
			if !column.noneMissing {
				groupTimes, values, rests = f.present(groupTimes, values, rests)
			}
			if len(values) > 0 {
				// Exact quantiles keep each value, and lists, counters and gauges keep some. All of these count against
				// max_samples, in s.Samples. keptPerValue is 1 if the input has exact quantiles, and otherwise 0.
				in := &r.folded.inputs[column.input]
				keptBefore := in.someKept()
				in.add(groupTimes, values, rests, starts, minSample)
				kept := int64(in.keptPerValue)*int64(len(values)) + in.someKept() - keptBefore
				if kept != 0 && !s.tables.marks.has(r.state, column.input) {
					s.Samples += kept
				}
			}
		}
		from = r.end
	}
	f.columns = f.columns[:0]
}

// warmInputs brings the input states of the gathered columns, and their lists of accumulators, into the processor's
// cache. findgroups.go explains why reading ahead in a tight loop is faster.
func (f *foldBuffer) warmInputs(ranges []groupRows) {
	for i := range f.columns {
		input := f.columns[i].input
		if input == restsOfPrevious {
			continue
		}
		for _, r := range ranges {
			if r.folded == nil {
				continue
			}
			accumulators := r.folded.inputs[input].accumulators
			if len(accumulators) > 0 && accumulators[0] != nil {
				f.readAhead++
			}
		}
	}
}

// gatherTimes returns the event times of the selected rows, by position. column has those of all rows of the batch.
func (f *foldBuffer) gatherTimes(column []int64, rows Selection) []int64 {
	if rows.list == nil { // a plain range of rows needs no copy
		return column[rows.from:rows.to]
	}
	f.times = f.times[:0]
	for _, row := range rows.list {
		f.times = append(f.times, column[row])
	}
	return f.times
}

// gatherStarts sets f.starts to the start times of the selected rows. column is nil if the source has no start times.
func (f *foldBuffer) gatherStarts(column []float64, rows Selection) {
	f.starts = nil
	if column == nil {
		return
	}
	f.startsBuf = resize(f.startsBuf, rows.Length())
	for k := range f.startsBuf {
		f.startsBuf[k] = column[rows.At(k)]
	}
	f.starts = f.startsBuf
}

// gather adds the values that an input has in the selected rows to f.columns, and notes whether any is missing.
func (f *foldBuffer) gather(input int, column []float64, rows Selection) {
	// Unlike append, this keeps the entry that was there before, and so the memory in its buf.
	n := len(f.columns)
	f.columns = slices.Grow(f.columns, 1)[:n+1]
	c := &f.columns[n]
	c.input = input
	if rows.list == nil { // a plain range of rows needs no copy
		c.values = column[rows.from:rows.to]
		c.noneMissing = !slices.ContainsFunc(c.values, missing)
		return
	}
	values := resize(c.buf, len(rows.list))
	noneMissing := true
	for k, row := range rows.list {
		v := column[row]
		values[k] = v
		if missing(v) {
			noneMissing = false
		}
	}
	c.values = values
	c.noneMissing = noneMissing
	c.buf = values
}

// gatherRests gathers the rests of the column that was gathered last. It leaves them out if there are none, or if all of
// them are 0, which is the usual case.
func (f *foldBuffer) gatherRests(column []float64, rows Selection) {
	if column == nil {
		return
	}
	f.gather(restsOfPrevious, column, rows)
	last := len(f.columns) - 1
	if !slices.ContainsFunc(f.columns[last].values, isNonzeroRest) {
		f.columns = f.columns[:last]
	}
}

// restsOf returns the rests of f.columns[i] at the positions [from, to), or nil if none were gathered.
func (f *foldBuffer) restsOf(i, from, to int) []float64 {
	next := i + 1
	if next < len(f.columns) && f.columns[next].input == restsOfPrevious {
		return f.columns[next].values[from:to]
	}
	return nil
}

// missing reports whether a value is NaN, the only number that differs from itself.
func missing(v float64) bool { return v != v }

// isNonzeroRest reports whether a rest is neither 0 nor missing, so that its value has really lost something.
func isNonzeroRest(rest float64) bool { return rest != 0 && rest == rest }

// present returns the times, the values and the rests without the entries whose value is missing. If rests is nil, so is
// the last result. The results are valid until the next call.
func (f *foldBuffer) present(times []int64, values, rests []float64) ([]int64, []float64, []float64) {
	f.presentTimes = f.presentTimes[:0]
	f.presentValues = f.presentValues[:0]
	f.presentRests = f.presentRests[:0]
	for i, v := range values {
		if v == v { // This is !missing(v), whose call would make the function too large to be inlined.
			f.presentTimes = append(f.presentTimes, times[i])
			f.presentValues = append(f.presentValues, v)
			if rests != nil {
				f.presentRests = append(f.presentRests, rests[i])
			}
		}
	}
	if rests == nil {
		return f.presentTimes, f.presentValues, nil
	}
	return f.presentTimes, f.presentValues, f.presentRests
}

// resize returns a slice of n items with any content. It uses the memory of s if that is large enough. Otherwise it
// allocates a quarter more than n, so that a slightly larger batch needs no further allocation.
func resize[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n, n+n/4)
	}
	return s[:n]
}
