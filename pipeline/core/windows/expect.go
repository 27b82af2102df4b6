package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file applies source.expect. Each condition has an input, which is a column of values that are aggregated, with a value
// for each row that fails. A result carries the warning if any of these inputs has counted a value.

// checker evaluates one condition.
type checker struct {
	*planner.Condition
	evaluator *expression.Evaluator
	failures  []float64 // the memory of its input
}

// These are the values of failing rows.
const (
	FailsAsFalse   = 0
	FailsAsMissing = 1
	// FailsAsMistyped + i says that the value in the column Condition.Doubtful[i] has the wrong type.
	FailsAsMistyped = 2
)

// failuresIn returns the input of the condition for a batch, or nil if no row fails.
func (c *checker) failuresIn(in *expression.Input) []float64 {
	var failures []float64
	fail := func(row, how int) {
		if failures == nil {
			c.failures = slices.Grow(c.failures[:0], in.Rows)[:in.Rows]
			failures = c.failures
			for i := range failures {
				failures[i] = nan
			}
		}
		failures[row] = float64(how)
	}
	for row, holds := range c.evaluator.Numbers(in) {
		switch {
		case holds == 1:
		case missing(holds):
			fail(row, FailsAsMissing)
		default:
			fail(row, FailsAsFalse)
		}
	}
	for i := range c.Doubtful {
		flags := in.Numbers[c.Doubtful[i].Mistyped] // It has further rows if the batch was cut at the end of a bounded run.
		for row, isMistyped := range flags[:min(len(flags), in.Rows)] {
			if isMistyped == 1 {
				fail(row, FailsAsMistyped+i)
			}
		}
	}
	return failures
}

// markUnexpected gives a result its warning if any row in em.merged has failed a condition.
func (em *emitter) markUnexpected(r *stream.Result) {
	for _, input := range em.plan.Failures {
		if em.merged.inputs[input].count > 0 {
			r.Warnings |= stream.RowsUnexpected
		}
	}
}

// markForLeftOut gives the warning to all results of a window, from the index first on, if having or top has left out a result
// that would have carried it. That group may be missing only because of its failing rows.
func (em *emitter) markForLeftOut(first int) {
	isSession := em.plan.Spec.Window.Session > 0 // A session is the only result of its window.
	if em.chooser == nil || !em.chooser.leftOutUnexpected || isSession {
		return
	}
	for i := first; i < len(em.results); i++ {
		em.results[i].Warnings |= stream.UnexpectedValues
	}
}
