package windows

import (
	"github.com/aggrun/aggrun/pipeline/expression"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// aggregateValues evaluates the aggregates of a window and group. It has one owner.
type aggregateValues struct {
	plan       planner.Opened
	in         expression.Input
	evaluators []*expression.Evaluator
}

func newAggregateValues(p planner.Opened) *aggregateValues {
	o := &aggregateValues{plan: p, in: expression.Input{Rows: 1, Numbers: make([][]float64, len(p.Calls))}}
	for i := range o.in.Numbers {
		o.in.Numbers[i] = make([]float64, 1)
	}
	for _, a := range p.Aggregates {
		o.evaluators = append(o.evaluators, a.NewEvaluator())
	}
	return o
}

// compute fills the aggregates of a result, from the accumulators of the inputs.
func (o *aggregateValues) compute(r *stream.Result, inputs []fieldState) {
	for i := range o.plan.Calls {
		c := &o.plan.Calls[i]
		v, ok := float64(r.Count), true
		switch {
		case c.Input >= 0:
			v, ok = c.Value(inputs[c.Input].accumulators[c.Slot])
		case c.OfWindow != nil:
			v = c.OfWindow(r.Start, r.End)
		}
		if !ok {
			v = nan
		}
		o.in.Numbers[i][0] = v
	}
	for i, e := range o.evaluators {
		r.Aggregates[i] = e.Numbers(&o.in)[0]
	}
}
