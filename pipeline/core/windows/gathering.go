package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file folds the few records that group states have kept as they are into accumulators. That happens when a state
// gets too many records, and when a window closes. The records of one or more states are first copied together. Then one
// input (a column of values that are aggregated) after the other is taken out of them and folded.
//
// A rest is what a float64 has lost of a large integer, and a start is the time at which a counter was 0. Both are inputs
// of their own, without accumulators.

// gatheredRecords holds the few records of several group states, one after the other.
type gatheredRecords struct {
	fewRecords
	// copied is the memory of the records, unless they are those of a single state, which are read where they are.
	copied []float64
	tables *stateTables
	// hasRests is true if any input of the plan can have rests.
	hasRests bool

	// times has the event time of each record. It is empty until the first input is folded.
	times []int64
	// These have a value for each record, for the input that is being folded.
	column       []float64
	columnRests  []float64
	secondColumn []float64 // of its second argument, if it has one
	starts       []float64 // nil if the plan has no start times
	// buffer has the memory for the values that are not missing.
	buffer foldBuffer
}

// load replaces the records with those of some group states, in the order of shares. All these states must have few
// records, and none more than width inputs.
func (g *gatheredRecords) load(width int, shares []share) {
	g.times = g.times[:0]
	if only := shares[0].state; len(shares) == 1 && g.tables.width(only) == width {
		g.tables.blocks.view(&g.fewRecords, only.contents, int(only.fewCount))
		if width > functions.FewColumns {
			g.buffer.readAhead += warm(g.rows)
		}
		return
	}
	g.rows = g.copied[:0]
	g.width = width
	g.stride = g.tables.blocks.strideOf(width)
	if width == 0 { // The records are only counted, so there is nothing to read.
		return
	}
	var records fewRecords
	for i := range shares {
		gs := shares[i].state
		g.tables.blocks.view(&records, gs.contents, int(gs.fewCount))
		g.append(&records)
	}
	g.rows = slices.Grow(g.rows, vectorSlack)
	g.copied = g.rows
}

// fold folds the values that the records have for an input into its state. load must have been called first. Missing
// values, which are NaN, are left out.
func (g *gatheredRecords) fold(into *inputState, input int, plan *planner.Plan) {
	// Rests, starts and second arguments have no accumulators. They are folded with the input that they belong to.
	if len(into.accumulators) == 0 {
		return
	}
	if len(g.times) == 0 {
		g.times = g.appendTimes(g.times)
	}
	g.column = g.appendColumn(g.column[:0], input)
	if plan.Starts != planner.Absent { // the number of the input with the start times
		g.starts = g.appendColumn(g.starts[:0], plan.Starts)
	}
	// Only the plan's own inputs, which come before the fields that have joined at run time, can have a second
	// argument, as x has in corr(x, y).
	hasSecondArgument := input < len(plan.Inputs) && plan.Inputs[input].Paired
	if hasSecondArgument {
		g.foldPair(into, input, plan)
		return
	}

	times := g.times
	values := g.column
	var rests []float64
	if g.hasRests {
		rests = g.restsAt(plan.Rests(input))
	}
	if slices.ContainsFunc(values, missing) {
		times, values, rests = g.buffer.present(times, values, rests)
	}
	if len(values) > 0 {
		starts := g.buffer.presentStarts(g.starts, g.column) // those of the values that are not missing
		into.add(times, values, rests, starts, int64(plan.Spec.StoredMinSample()))
	}
}

// restsAt returns the values of an input that holds rests. It returns nil if all of them are 0, or if restsInput is 0,
// which is what plan.Rests gives for an input without rests.
func (g *gatheredRecords) restsAt(restsInput int) []float64 {
	if restsInput <= 0 {
		return nil
	}
	g.columnRests = g.appendColumn(g.columnRests[:0], restsInput)
	if !slices.ContainsFunc(g.columnRests, isNonzeroRest) {
		return nil
	}
	return g.columnRests
}
