package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file folds arguments that range over all elements of arrays, such as a[*] * b[*] * y. Each element becomes a row
// of its own, which has the time and the group of its record. From there on, these rows are folded like records.
//
// A record gets as many rows as its longest array has elements. Shorter arrays are filled up with missing values, and the
// other fields are repeated:
//
//	record   a        b     y          row   a   b     y
//	0        [1, 2]   [5]   10    ->   0     1   5     10
//	                                   1     2   NaN   10
//	1        [3]      [6]   20    ->   2     3   6     20       ends = [2, 3]
//
// In this file, a record is a row of the batch. A planner.SpreadColumn says where a column comes from: Slot is its
// index in the batch, and Every is true if it is an array.

// spreader makes the rows of the elements for the columns that a planner.Spread lists.
type spreader struct {
	*planner.Spread
	// in has these columns with a row for each element, for expressions to read.
	in expression.Input
	// ends has, for each record, the end of its rows in these columns. They begin where those of the previous record end.
	ends []int32
}

// spreaderOf returns the spreader for a spread, or nil if the spread is nil. Inputs with the same spread share a spreader.
func (prog *program) spreaderOf(spread *planner.Spread) *spreader {
	if spread == nil {
		return nil
	}
	i := slices.IndexFunc(prog.spreaders, func(sp *spreader) bool { return sp != nil && sp.Spread == spread })
	if i >= 0 {
		return prog.spreaders[i]
	}
	return newSpreader(spread)
}

// Elements returns the rows of the elements of some records, and for each record the end of its rows.
func Elements(spread *planner.Spread, records *expression.Input) (elements *expression.Input, ends []int32) {
	sp := newSpreader(spread)
	sp.spread(records, nil)
	return &sp.in, sp.ends
}

func newSpreader(spread *planner.Spread) *spreader {
	return &spreader{
		Spread: spread,
		in: expression.Input{
			Numbers: make([][]float64, len(spread.Numbers)),
			Texts:   make([][][]byte, len(spread.Texts)),
		},
	}
}

// spread fills sp.in from the columns of a batch. passes has 1 for each record that passes the filter and is no
// duplicate, or is nil if all do. The other records get no rows.
func (sp *spreader) spread(records *expression.Input, passes []float64) {
	numbers := sp.in.Numbers
	texts := sp.in.Texts
	for i := range numbers {
		numbers[i] = numbers[i][:0]
	}
	for i := range texts {
		texts[i] = texts[i][:0]
	}
	sp.in.Rows = 0
	sp.ends = sp.ends[:0]
	for record := range records.Rows {
		if passes == nil || passes[record] == 1 {
			sp.addElements(records, record)
			fillUp(numbers, sp.Numbers, records.Numbers, record, sp.in.Rows, nan)
			fillUp(texts, sp.Texts, records.Texts, record, sp.in.Rows, nil)
		}
		sp.ends = append(sp.ends, int32(sp.in.Rows))
	}
}

// addElements appends the elements of a record's arrays to their columns, and raises sp.in.Rows to the longest column.
// The batch has each array encoded as one text, whatever the type of its elements.
func (sp *spreader) addElements(records *expression.Input, record int) {
	for i, column := range sp.Numbers {
		if column.Every { // it is an array
			sp.in.Numbers[i] = stream.ElementNumbers(sp.in.Numbers[i], records.Texts[column.Slot][record])
			sp.in.Rows = max(sp.in.Rows, len(sp.in.Numbers[i]))
		}
	}
	for i, column := range sp.Texts {
		if column.Every {
			sp.in.Texts[i] = stream.ElementTexts(sp.in.Texts[i], records.Texts[column.Slot][record])
			sp.in.Rows = max(sp.in.Rows, len(sp.in.Texts[i]))
		}
	}
}

// fillUp makes all columns as long as length, after the elements of a record were added. origins says where each column
// comes from. That of an array is filled with missingValue, and any other with the record's value in batchColumns.
func fillUp[T any](columns [][]T, origins []planner.SpreadColumn, batchColumns [][]T, record, length int, missingValue T) {
	for i, origin := range origins {
		v := missingValue
		if !origin.Every {
			v = batchColumns[origin.Slot][record]
		}
		for len(columns[i]) < length {
			columns[i] = append(columns[i], v)
		}
	}
}

// elementRows is a selection of the rows of elements, sorted by group.
type elementRows struct {
	list   []int32     // the rows in the spreader's columns
	times  []int64     // the event time of each entry of list
	ranges []groupRows // which part of list belongs to which group state
}

// foldElements folds an input that has a spreader. records selects records of the batch, sorted by group. ranges says
// which positions of that selection belong to which group state, and times has the event times by position. All three are
// translated to the rows of the elements, which are then folded like any other input.
//
// prog has evaluated the input for each element. No gathered column may be waiting to be folded, because it would have
// the rows of records.
func (s *Store) foldElements(ranges []groupRows, prog *program, input int, times []int64, records Selection) {
	sp := prog.spreaders[input]
	e := &s.buffer.elements
	e.ranges = e.ranges[:0]
	e.times = e.times[:0]
	e.list = e.list[:0]
	position := 0
	for _, r := range ranges {
		for ; position < r.end; position++ {
			from, to := sp.rowsOf(records.At(position))
			e.times = slices.Grow(e.times, int(to-from))
			e.list = slices.Grow(e.list, int(to-from))
			for row := from; row < to; row++ {
				e.times = append(e.times, times[position])
				e.list = append(e.list, row)
			}
		}
		e.ranges = append(e.ranges, groupRows{state: r.state, folded: r.folded, end: len(e.list)})
	}
	if len(e.list) > 0 { // if no record has an element, there is nothing to fold
		s.foldInput(e.ranges, prog, input, e.times, Selection{list: e.list})
		// foldInput may only have gathered the values. They must not wait for the next input, which has other rows.
		s.foldPending(e.ranges, prog, e.times, Selection{list: e.list})
	}
}

// rowsOf returns the rows [from, to) that the elements of a record have.
func (sp *spreader) rowsOf(record int) (from, to int32) {
	if record > 0 {
		from = sp.ends[record-1]
	}
	return from, sp.ends[record]
}
