package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// gatheredRecords holds the few records of several group states together.
type gatheredRecords struct {
	fewRecords
	hasRests bool // some inputs have rests

	times               []int64    // empty until they are needed
	column, columnRests []float64  // room for the values of one input
	starts              []float64  // and for the start times of counters
	secondColumn        []float64  // and for those of its second argument
	buffer              foldBuffer // room for those that are not missing
}

// load takes the records of shares, in their order. width is the number of inputs.
func (g *gatheredRecords) load(width int, shares []share) {
	g.reset()
	g.width, g.times = width, g.times[:0]
	for i := range shares {
		g.append(&shares[i].state.few)
	}
	g.rows = slices.Grow(g.rows, 3) // QEMU reads a whole vector of four, even lanes that are masked
}

// fold folds the values of an input. Rests are folded with the values that they belong to.
func (g *gatheredRecords) fold(into *inputState, input int, plan planner.Opened) {
	if len(into.accumulators) == 0 {
		return
	}
	if len(g.times) == 0 {
		g.times = g.appendTimes(g.times)
	}
	g.column = g.appendColumn(g.column[:0], input)
	if plan.Starts != planner.Absent {
		g.starts = g.appendColumn(g.starts[:0], plan.Starts)
	}
	if input < len(plan.Inputs) && plan.Inputs[input].Paired {
		g.foldPair(into, input, plan)
		return
	}
	times, values, rests := g.times, g.column, []float64(nil)
	if g.hasRests {
		rests = g.restsAt(plan.Rests(input))
	}
	if slices.ContainsFunc(values, missing) {
		times, values, rests = g.buffer.present(times, values, rests)
	}
	if len(values) > 0 {
		into.add(times, values, rests, g.buffer.presentStarts(g.starts, g.column), int64(plan.Spec.MinSample))
	}
}

// restsAt gives the rests that an input holds, or nil if they are all 0.
func (g *gatheredRecords) restsAt(input int) []float64 {
	if input <= 0 {
		return nil
	}
	if g.columnRests = g.appendColumn(g.columnRests[:0], input); !slices.ContainsFunc(g.columnRests, isNonzeroRest) {
		return nil
	}
	return g.columnRests
}
