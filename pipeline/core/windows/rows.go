package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file folds the inputs that are more than one column of numbers. An input is what a function aggregates, and here
// it has a second argument y, as in corr(x, y), or strings among its numbers, as in last(status). Accumulators take such
// values as functions.Rows.
//
// A row is left out if x or y is missing. The exception is a y that is the condition of a counter, as in
// increase_if(x, y). That sample has to stay, or the step after it would count by the condition of an earlier sample.
//
// A rest is what a float64 has lost of a large integer. The rests of an input are in an input of their own, whose
// number plan.Rests gives, or 0 if there is none. A start is the time in ns at which a counter was 0, and a new one
// reveals a reset. A missing number is NaN.
//
// A program has the columns that one source, which is an entry of the spec's sources, gives for a batch. They are
// indexed by input and then by row, and are nil if the source has no such values.

// rowsOf returns the columns of an input for all rows of the batch, without their times. X is nil if this source has
// nothing to fold.
func (prog *program) rowsOf(input int) functions.Rows {
	all := functions.Rows{
		X:       prog.numbers[input],
		Strings: prog.strings[input],
		XRests:  prog.restsOf(input),
		Starts:  prog.starts,
	}
	in := &prog.plan.Inputs[input]
	if !in.Paired { // it has no second argument; if it has one, in.Y is the number of the input with y
		return all
	}
	all.Y = prog.numbers[in.Y]
	all.YRests = prog.restsOf(in.Y)
	if all.Y == nil { // this source has no y, so it is missing in each row
		if prog.plan.HasCondition(input) {
			all.Y = slices.Repeat([]float64{nan}, len(all.X))
		} else {
			all.X = nil
		}
	}
	return all
}

// restsOf returns the column with the rests of one of the plan's own inputs, or nil if it has none.
func (prog *program) restsOf(input int) []float64 {
	if restsInput := prog.plan.Rests(input); restsInput > 0 {
		return prog.numbers[restsInput]
	}
	return nil
}

// foldRows folds an input of the selected rows. ranges says which positions of the selection belong to which group
// state, and times has the event times by position.
//
// It returns by how many values those have grown that the accumulators of lists, counters and gauges keep. The caller
// counts these against max_samples.
func (f *foldBuffer) foldRows(ranges []groupRows, prog *program, input int, times []int64, rows Selection) int64 {
	all := prog.rowsOf(input)
	yMayBeMissing := prog.plan.HasCondition(input)
	var growth int64
	from := 0
	for _, r := range ranges {
		// A state without accumulators has taken its rows as they are.
		if r.folded != nil && all.X != nil {
			in := &r.folded.inputs[input]
			present := f.presentRows(&all, yMayBeMissing, times, rows, from, r.end)
			before := in.someKept()
			in.addRows(present)
			growth += in.someKept() - before
		}
		from = r.end
	}
	return growth
}

// foldPair folds an input with a second argument from records that a group state has kept as they are. The caller has
// put the values of x into g.column, and has filled g.times and g.starts.
func (g *gatheredRecords) foldPair(into *inputState, input int, plan *planner.Plan) {
	y := plan.Inputs[input].Y
	g.secondColumn = g.appendColumn(g.secondColumn[:0], y)
	// XRests is left out. Only functions that count distinct values read it, and they have no second argument.
	all := functions.Rows{
		X:      g.column,
		Y:      g.secondColumn,
		YRests: g.restsAt(plan.Rests(y)),
		Starts: g.starts,
	}
	n := len(g.column)
	yMayBeMissing := plan.HasCondition(input)
	present := g.buffer.presentRows(&all, yMayBeMissing, g.times, Selection{to: int32(n)}, 0, n)
	into.addRows(present)
}

// presentRows copies the rows at the positions [from, to) of a selection, except those with a missing argument. The
// columns of all are indexed by row, and times by position. The result is valid until the next call.
func (f *foldBuffer) presentRows(
	all *functions.Rows, yMayBeMissing bool, times []int64, rows Selection, from, to int,
) *functions.Rows {
	buf := &f.rowsBuf
	f.picked = f.picked[:0]
	buf.Times = buf.Times[:0]
	for k := from; k < to; k++ {
		row := rows.At(k)
		xMissing := missing(all.X[row]) && (all.Strings == nil || all.Strings[row] == nil)
		if xMissing {
			continue
		}
		needsY := !yMayBeMissing && all.Y != nil
		if needsY && missing(all.Y[row]) {
			continue
		}
		f.picked = append(f.picked, row)
		buf.Times = append(buf.Times, times[k])
	}
	f.pickedRows = functions.Rows{
		Times:   buf.Times,
		X:       pick(&buf.X, all.X, f.picked),
		Strings: pick(&buf.Strings, all.Strings, f.picked),
		Y:       pick(&buf.Y, all.Y, f.picked),
		XRests:  pick(&buf.XRests, all.XRests, f.picked),
		YRests:  pick(&buf.YRests, all.YRests, f.picked),
		Starts:  pick(&buf.Starts, all.Starts, f.picked),
	}
	return &f.pickedRows
}

// pick copies the given rows of a column to *buf, and returns the copy. It returns nil if the column is nil.
func pick[T any](buf *[]T, column []T, rows []int) []T {
	if column == nil {
		return nil
	}
	*buf = resize(*buf, len(rows))
	for k, row := range rows {
		(*buf)[k] = column[row]
	}
	return *buf
}

// addRows folds rows into all accumulators of an input that has a second argument or strings.
func (in *inputState) addRows(rows *functions.Rows) {
	in.count += int64(len(rows.Times))
	for _, a := range in.accumulators {
		a.(functions.RowAccumulator).AddRows(rows)
	}
}
