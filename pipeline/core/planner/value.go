package planner

import (
	"math"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/spec"
)

// Value is one operation of a field that had n values. first is the first of them, and NaN means
// no value. Below min_sample_size, small_sample: first_value concerns kafka-aggregator's
// operations alone, and small_sample: null all but counts and times.
func (p *Plan) Value(op int, n int64, first float64, a functions.Accumulator) float64 {
	fn := &p.Operations[op]
	switch null := p.Spec.SmallSample == spec.NullValue; {
	case n == 0 || n >= int64(p.Spec.MinSample):
	case null && fn.Unit != functions.NoUnit && fn.Unit != functions.SecondsUnit:
		return math.NaN()
	case !null && fn.FirstValue:
		return first
	}
	if v, ok := fn.Value(a); ok {
		return v
	}
	return math.NaN()
}

// Empty gives the operations of a field without values.
func (p *Plan) Empty() []float64 {
	values := make([]float64, len(p.Operations))
	for op, fn := range p.Operations {
		values[op] = p.Value(op, 0, 0, functions.Make(fn.Kind, 1)[0])
	}
	return values
}
