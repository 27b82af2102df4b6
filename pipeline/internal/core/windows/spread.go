package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/expression"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file folds arguments over all elements of arrays. Each element becomes a row, which has the
// time and the group of its record. From there on they are folded like records.

// spreader makes the rows of a planner.Spread.
type spreader struct {
	*planner.Spread
	in   expression.Input
	ends []int32 // by record: where its rows end
}

// spreaderOf gives the spreader of a spread, which may be nil, and makes it the first time.
func (r *program) spreaderOf(s *planner.Spread) *spreader {
	if s == nil {
		return nil
	}
	if i := slices.IndexFunc(r.spreaders, func(have *spreader) bool { return have != nil && have.Spread == s }); i >= 0 {
		return r.spreaders[i]
	}
	return &spreader{Spread: s, in: expression.Input{Numbers: make([][]float64, len(s.Numbers)), Texts: make([][][]byte, len(s.Texts))}}
}

// spread makes the rows of the records in from. Those for which pass is not 1 get none.
func (s *spreader) spread(from *expression.Input, pass []float64) {
	numbers, texts := s.in.Numbers, s.in.Texts
	for i := range numbers {
		numbers[i] = numbers[i][:0]
	}
	for i := range texts {
		texts[i] = texts[i][:0]
	}
	s.in.Rows, s.ends = 0, s.ends[:0]
	for record := range from.Rows {
		if pass == nil || pass[record] == 1 {
			s.addElements(from, record)
			fillUp(numbers, s.Numbers, from.Numbers, record, s.in.Rows, nan)
			fillUp(texts, s.Texts, from.Texts, record, s.in.Rows, nil)
		}
		s.ends = append(s.ends, int32(s.in.Rows))
	}
}

// addElements adds the elements of a record to their columns.
func (s *spreader) addElements(from *expression.Input, record int) {
	for i, c := range s.Numbers {
		if c.Every {
			s.in.Numbers[i] = stream.ElementNumbers(s.in.Numbers[i], from.Texts[c.Slot][record])
			s.in.Rows = max(s.in.Rows, len(s.in.Numbers[i]))
		}
	}
	for i, c := range s.Texts {
		if c.Every {
			s.in.Texts[i] = stream.ElementTexts(s.in.Texts[i], from.Texts[c.Slot][record])
			s.in.Rows = max(s.in.Rows, len(s.in.Texts[i]))
		}
	}
}

// fillUp gives all columns a number of rows, with the record's value or, after elements, with none.
func fillUp[T any](columns [][]T, of []planner.SpreadColumn, from [][]T, record, rows int, none T) {
	for i, c := range of {
		v := none
		if !c.Every {
			v = from[c.Slot][record]
		}
		for len(columns[i]) < rows {
			columns[i] = append(columns[i], v)
		}
	}
}

// elementRows are the rows of the elements of selected records, with their groups and times.
type elementRows struct {
	groups []groupRows
	times  []int64
	list   []int32
}

// foldElements folds an input whose rows s has made.
func (cs *Store) foldElements(groups []groupRows, r *program, input int, times []int64, records Selection) {
	s, e := r.spreaders[input], &cs.buffer.elements
	e.groups, e.times, e.list = e.groups[:0], e.times[:0], e.list[:0]
	k := 0
	for _, g := range groups {
		for ; k < g.end; k++ {
			from, to := s.rowsOf(records.At(k))
			e.times, e.list = slices.Grow(e.times, int(to-from)), slices.Grow(e.list, int(to-from))
			for row := from; row < to; row++ {
				e.times, e.list = append(e.times, times[k]), append(e.list, row)
			}
		}
		e.groups = append(e.groups, groupRows{g.state, len(e.list)})
	}
	if len(e.list) > 0 {
		cs.foldInput(e.groups, r, input, e.times, Selection{list: e.list})
		cs.foldNumbers(e.groups, e.times, 0)
	}
}

func (s *spreader) rowsOf(record int) (from, to int32) {
	if record > 0 {
		from = s.ends[record-1]
	}
	return from, s.ends[record]
}
