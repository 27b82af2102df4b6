package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// This file folds inputs that are more than a column of numbers: those with a second argument, and
// those that have strings among their values.

// rowsOf gives the columns of an input for all rows of the batch, without times.
func (r *program) rowsOf(input int) functions.Rows {
	all := functions.Rows{X: r.numbers[input], Strings: r.strings[input], XRests: r.restsOf(input), Starts: r.starts}
	if in := &r.plan.Inputs[input]; in.Paired {
		all.Y, all.YRests = r.numbers[in.Y], r.restsOf(in.Y)
		if all.Y == nil && r.plan.HasCondition(input) {
			all.Y = slices.Repeat([]float64{nan}, len(all.X))
		} else if all.Y == nil {
			all.X = nil // the source has no y
		}
	}
	return all
}

func (r *program) restsOf(input int) []float64 {
	if rests := r.plan.Rests(input); rests > 0 {
		return r.numbers[rests]
	}
	return nil
}

// foldRows folds selected rows of an input. times are those of the selection. It returns how many more
// values tracks keep.
func (f *foldBuffer) foldRows(groups []groupRows, r *program, input int, times []int64, rows Selection) (kept int64) {
	all, from, anyY := r.rowsOf(input), 0, r.plan.HasCondition(input)
	for _, l := range groups {
		if l.state.folded != nil && all.X != nil {
			s := &l.state.folded.inputs[input]
			kept -= s.trackValues()
			s.addRows(f.presentRows(&all, anyY, times, rows, from, l.end))
			kept += s.trackValues()
		}
		from = l.end
	}
	return kept
}

// foldPair folds the gathered records of an input that has a second argument.
func (g *gatheredRecords) foldPair(into *inputState, input int, plan planner.Opened) {
	y := plan.Inputs[input].Y
	g.secondColumn = g.appendColumn(g.secondColumn[:0], y)
	all, n := functions.Rows{X: g.column, Y: g.secondColumn, YRests: g.restsAt(plan.Rests(y)), Starts: g.starts}, len(g.column)
	into.addRows(g.buffer.presentRows(&all, plan.HasCondition(input), g.times, Selection{to: int32(n)}, 0, n))
}

// presentRows gives the rows of a selection, from the from-th up to the to-th, in which no argument
// is missing; with anyY, y may be. They are valid until the next call.
func (f *foldBuffer) presentRows(all *functions.Rows, anyY bool, times []int64, rows Selection, from, to int) *functions.Rows {
	f.picked, f.rowsBuf.Times = f.picked[:0], f.rowsBuf.Times[:0]
	for k := from; k < to; k++ {
		i := rows.At(k)
		if missing(all.X[i]) && (all.Strings == nil || all.Strings[i] == nil) || !anyY && all.Y != nil && missing(all.Y[i]) {
			continue
		}
		f.picked, f.rowsBuf.Times = append(f.picked, i), append(f.rowsBuf.Times, times[k])
	}
	room := &f.rowsBuf
	f.pickedRows = functions.Rows{
		Times: room.Times, X: pick(&room.X, all.X, f.picked), Strings: pick(&room.Strings, all.Strings, f.picked), Y: pick(&room.Y, all.Y, f.picked),
		XRests: pick(&room.XRests, all.XRests, f.picked), YRests: pick(&room.YRests, all.YRests, f.picked), Starts: pick(&room.Starts, all.Starts, f.picked),
	}
	return &f.pickedRows
}

// pick gives some rows of a column, in the memory of room. It gives nil if there is no column.
func pick[T any](room *[]T, column []T, rows []int) []T {
	if column == nil {
		return nil
	}
	*room = resize(*room, len(rows))
	for k, i := range rows {
		(*room)[k] = column[i]
	}
	return *room
}

func (s *inputState) addRows(rows *functions.Rows) {
	s.count += int64(len(rows.Times))
	for _, a := range s.accumulators {
		a.(functions.RowAccumulator).AddRows(rows)
	}
}
