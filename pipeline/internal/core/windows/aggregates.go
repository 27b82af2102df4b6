package windows

import (
	"math"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/expression"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// aggregateValues evaluates the aggregates of a window and group. It has one owner.
type aggregateValues struct {
	plan       planner.Opened
	in         expression.Input // one row; a call has its index as a slot
	tagged     [][]byte         // by call: memory for its result as a group value
	evaluators []*expression.Evaluator
	carried    []float64 // by call: its value, if it is a function of series
}

func newAggregateValues(p planner.Opened) *aggregateValues {
	o := &aggregateValues{plan: p, in: expression.Input{Rows: 1}, tagged: make([][]byte, len(p.Calls))}
	for range p.Calls {
		o.in.Numbers, o.in.Texts = append(o.in.Numbers, make([]float64, 1)), append(o.in.Texts, make([][]byte, 1))
	}
	for _, a := range p.Aggregates {
		o.evaluators = append(o.evaluators, a.NewEvaluator())
	}
	return o
}

// compute fills the aggregates of a result, from the accumulators of the inputs.
func (o *aggregateValues) compute(r *stream.Result, inputs []inputState) {
	for i := range o.plan.Calls {
		o.read(i, r, inputs)
	}
	for i, e := range o.evaluators {
		var text []byte
		switch o.plan.Aggregates[i].Type() {
		case expression.Text:
			r.Aggregates[i], text = nan, e.Texts(&o.in)[0]
		case expression.Value:
			r.Aggregates[i], text = untagged(e.Texts(&o.in)[0])
		default:
			r.Aggregates[i] = e.Numbers(&o.in)[0]
		}
		if text == nil {
			continue
		}
		if r.Strings == nil {
			r.Strings = make([][]byte, len(o.evaluators))
		}
		r.Strings[i] = truncatedCopy(text)
	}
}

// read gives the expressions the result of a call, in the type in which they read it.
func (o *aggregateValues) read(i int, r *stream.Result, inputs []inputState) {
	c := &o.plan.Calls[i]
	v, ok, text := float64(r.Count), true, []byte(nil)
	switch {
	case c.OfTotal != nil:
		v = o.carried[i]
		ok = !missing(v)
	case c.Input >= 0:
		a := inputs[c.Input].accumulators[c.Slot]
		if v, ok = c.Value(a); !ok && c.Text != nil {
			text = c.Text(a)
		}
		r.Rounded = r.Rounded || 1<<53 <= math.Abs(v) && math.Abs(v) <= 1<<64
	case c.OfWindow != nil:
		v = c.OfWindow(r.Start, r.End)
	}
	switch {
	case c.As == expression.Value && ok:
		o.tagged[i] = stream.AppendKeyNumber(o.tagged[i][:0], v)
		text = o.tagged[i]
	case c.As == expression.Value && text != nil:
		o.tagged[i] = stream.AppendKeyText(o.tagged[i][:0], text)
		text = o.tagged[i]
	case c.As == expression.Presence && text != nil:
		v = 1
	case !ok:
		v = nan
	}
	o.in.Numbers[i][0], o.in.Texts[i][0] = v, text
}

// maxString limits the bytes of a string in a result, so that brokers take the result.
const maxString = 16 << 10

// truncatedCopy gives a copy of a string. If it is too long, its end is replaced by an ellipsis.
func truncatedCopy(text []byte) []byte {
	const ellipsis = "…"
	if len(text) <= maxString {
		return append([]byte{}, text...)
	}
	end := maxString - len(ellipsis)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return append(text[:end:end], ellipsis...)
}
