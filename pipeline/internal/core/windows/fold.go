package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file folds rows of batches into group states.

// groupRows are the rows of a selection that belong to one group state: those up to end, after
// the rows of the group before.
type groupRows struct {
	state *groupState
	end   int
}

// foldBuffer has memory for the rows of columns, gathered in the order of their groups, and for
// the values of one group that are not missing.
type foldBuffer struct {
	single  [1]groupRows // for rows of one group
	times   []int64
	columns []gatheredColumn
	texts   [][]byte

	starts, startsBuf, presentStartsBuf []float64 // of counters, like times; nil if the source has none

	presentTimes  []int64
	presentValues []float64
	presentRests  []float64

	picked              []int // of presentRows
	pickedRows, rowsBuf functions.Rows
	elements            elementRows
}

// gatheredColumn is a column of numbers in the order of groups.
type gatheredColumn struct {
	input       int // or restsBefore
	values      []float64
	noneMissing bool      // no value is missing
	buf         []float64 // memory for values
}

// restsOfPrevious is in place of an input if the column has the rests of the column before it.
const restsOfPrevious = -1

// foldIntoState folds rows of a batch into one group state.
func (cs *Store) foldIntoState(c *groupState, r *program, b *stream.Batch, rows Selection) {
	n := rows.Length()
	if cs.tryKeepFew(c, r, b, rows, 0, n) {
		c.count += int64(n)
		return
	}
	f := &cs.buffer
	f.single[0] = groupRows{c, n}
	cs.fold(f.single[:], r, b, rows)
}

// fold folds rows of a batch into the group states that they belong to. The rows of a group are in
// offset order. The bits of the result do not depend on how the partition's rows were cut into
// calls.
func (cs *Store) fold(groups []groupRows, r *program, b *stream.Batch, rows Selection) {
	from, few := 0, true
	for _, l := range groups {
		if !cs.tryKeepFew(l.state, r, b, rows, from, l.end) {
			l.state.folded.widen(cs.plan, r.width)
			few = false
		}
		l.state.count += int64(l.end - from)
		from = l.end
	}
	if few {
		return
	}
	f := &cs.buffer
	times := f.gatherTimes(b.Times, rows)
	f.gatherStarts(r.starts, rows)
	for i, s := range r.spreaders {
		if s == nil {
			cs.foldInput(groups, r, i, times, rows)
		} else if len(cs.plan.Inputs[i].Kinds) > 0 {
			cs.foldNumbers(groups, times, 0) // what is gathered has other rows
			cs.foldElements(groups, r, i, times, rows)
		}
	}
	fixed := len(cs.plan.Inputs)
	for i := range b.Fields {
		if field := &b.Fields[i]; field.Input >= fixed {
			f.gather(field.Input, b.Numbers[field.Slot], rows)
			if field.Rests > 0 {
				f.gatherRests(b.Numbers[field.Rests], rows)
			}
			cs.foldNumbers(groups, times, maxGathered)
		}
	}
	cs.foldNumbers(groups, times, 0)
}

// foldInput folds one of the plan's own inputs. Numbers may only be gathered, for foldNumbers.
func (cs *Store) foldInput(groups []groupRows, r *program, i int, times []int64, rows Selection) {
	switch f, in := &cs.buffer, &cs.plan.Inputs[i]; {
	case in.Text && r.texts[i] != nil:
		f.foldTexts(groups, i, r.texts[i], rows)
	case in.Paired || r.strings[i] != nil:
		cs.Samples += f.foldRows(groups, r, i, times, rows)
	case len(in.Kinds) > 0 && !in.Text && r.numbers[i] != nil:
		f.gather(i, r.numbers[i], rows)
		f.gatherRests(r.restsOf(i), rows)
		cs.foldNumbers(groups, times, maxGathered)
	}
}

// maxGathered is about how many values are gathered before they are folded, so that they are
// still in the cache.
const maxGathered = 1 << 14

// foldNumbers folds the gathered columns, if they have at least as many values as least says. It
// goes from one group state to the next, since the accumulators of one lie side by side, and
// those of all do not fit in a processor's cache.
func (cs *Store) foldNumbers(groups []groupRows, times []int64, least int) {
	f, enough := &cs.buffer, int64(cs.plan.Spec.MinSample)
	if len(f.columns)*len(times) < least {
		return
	}
	from := 0
	for _, l := range groups {
		if l.state.folded == nil { // it keeps its rows as they are
			from = l.end
			continue
		}
		for i := range f.columns {
			c := &f.columns[i]
			if c.input == restsOfPrevious {
				continue
			}
			ts, vs, rs := times[from:l.end], c.values[from:l.end], f.restsOf(i, from, l.end)
			var starts []float64
			if f.starts != nil {
				starts = f.presentStarts(f.starts[from:l.end], vs)
			}
			if !c.noneMissing {
				ts, vs, rs = f.present(ts, vs, rs)
			}
			if len(vs) > 0 {
				s := &l.state.folded.inputs[c.input]
				before := s.trackValues()
				s.add(ts, vs, rs, starts, enough)
				cs.Samples += int64(s.keptPerValue)*int64(len(vs)) + s.trackValues() - before
			}
		}
		from = l.end
	}
	f.columns = f.columns[:0]
}

func (f *foldBuffer) gatherTimes(column []int64, rows Selection) []int64 {
	if rows.list == nil {
		return column[rows.from:rows.to]
	}
	f.times = f.times[:0]
	for _, i := range rows.list {
		f.times = append(f.times, column[i])
	}
	return f.times
}

func (f *foldBuffer) gatherStarts(column []float64, rows Selection) {
	if f.starts = nil; column == nil {
		return
	}
	f.startsBuf = resize(f.startsBuf, rows.Length())
	for k := range f.startsBuf {
		f.startsBuf[k] = column[rows.At(k)]
	}
	f.starts = f.startsBuf
}

// gather puts the column of an input in the order of the groups.
func (f *foldBuffer) gather(input int, column []float64, rows Selection) {
	n := len(f.columns)
	f.columns = slices.Grow(f.columns, 1)[:n+1]
	c := &f.columns[n]
	c.input = input
	if rows.list == nil {
		c.values = column[rows.from:rows.to]
		c.noneMissing = !slices.ContainsFunc(c.values, missing)
		return
	}
	values, whole := resize(c.buf, len(rows.list)), true
	for k, i := range rows.list {
		v := column[i]
		values[k] = v
		if missing(v) {
			whole = false
		}
	}
	c.values, c.noneMissing, c.buf = values, whole, values
}

// gatherRests gathers the rests of the column before, unless all of them are 0.
func (f *foldBuffer) gatherRests(column []float64, rows Selection) {
	if column == nil {
		return
	}
	f.gather(restsOfPrevious, column, rows)
	if last := len(f.columns) - 1; !slices.ContainsFunc(f.columns[last].values, isNonzeroRest) {
		f.columns = f.columns[:last]
	}
}

// restsOf gives the rests of column i, or nil if they are all 0.
func (f *foldBuffer) restsOf(i, from, to int) []float64 {
	if i++; i < len(f.columns) && f.columns[i].input == restsOfPrevious {
		return f.columns[i].values[from:to]
	}
	return nil
}

func missing(v float64) bool { return v != v }

func isNonzeroRest(rest float64) bool { return rest != 0 && rest == rest }

// present gives the values that are not missing, and their rests, if there are any.
func (f *foldBuffer) present(times []int64, values, rests []float64) ([]int64, []float64, []float64) {
	f.presentTimes, f.presentValues, f.presentRests = f.presentTimes[:0], f.presentValues[:0], f.presentRests[:0]
	for i, v := range values {
		if v == v {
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

func (f *foldBuffer) foldTexts(groups []groupRows, input int, column [][]byte, rows Selection) {
	from := 0
	for _, l := range groups {
		f.texts = f.texts[:0]
		for k := from; k < l.end; k++ {
			if v := column[rows.At(k)]; v != nil {
				f.texts = append(f.texts, v)
			}
		}
		from = l.end
		for _, a := range l.state.folded.inputs[input].accumulators {
			a.(functions.TextAccumulator).AddTexts(f.texts)
		}
	}
}

// resize gives a slice n items with any content, and keeps its memory.
func resize[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n, n+n/4)
	}
	return s[:n]
}
