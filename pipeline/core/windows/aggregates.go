package windows

import (
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file computes the aggregates of one result, that is, of one window and group.
//
// An aggregate is a named expression over calls of aggregate functions. For example, max(x) - min(x) has two calls,
// which read accumulators of the input x. An input is a column of values that are aggregated. The value of each call is
// put into a batch of one row, and the expressions are then evaluated over that row.
//
// A value that may be a number in one result and a string in the next is tagged. It is encoded as a stream.GroupValue,
// whose first byte says its type.

// aggregateValues evaluates the aggregates of one result after another. It is not safe for concurrent use.
type aggregateValues struct {
	plan *planner.Plan
	// callRow is the one row that the expressions read. The index of a call in the plan is also that of its column.
	callRow expression.Input
	// taggedBufs has, for each call, the memory for its value as a tagged one.
	taggedBufs [][]byte
	// evaluators has an entry for each aggregate.
	evaluators []*expression.Evaluator
	// carried has, for each call, its value if it is a function of series, such as increase. These are computed when
	// the result is listed (see follower), and the caller of compute has to put them here.
	carried []float64
	// hasLists is true if any aggregate is a list, and jsonBuf is scratch memory for measuring their strings.
	hasLists bool
	jsonBuf  []byte
}

func newAggregateValues(plan *planner.Plan) *aggregateValues {
	av := &aggregateValues{
		plan:       plan,
		callRow:    expression.Input{Rows: 1},
		taggedBufs: make([][]byte, len(plan.Calls)),
		hasLists:   plan.ListItems() > 0,
	}
	for range plan.Calls {
		av.callRow.Numbers = append(av.callRow.Numbers, make([]float64, 1))
		av.callRow.Texts = append(av.callRow.Texts, make([][]byte, 1))
	}
	for _, aggregate := range plan.Aggregates {
		av.evaluators = append(av.evaluators, aggregate.NewEvaluator())
	}
	return av
}

// compute fills r.Aggregates, which must have a place for each aggregate. An aggregate that is a string gets NaN there,
// and its value in r.Strings. So does a list, whose value is in r.Lists. inputs has the accumulators into which all
// records of the result were merged.
func (av *aggregateValues) compute(r *stream.Result, inputs []inputState) {
	for call := range av.plan.Calls {
		av.readCall(call, r, inputs)
	}
	if av.hasLists {
		av.computeLists(r, inputs)
	}
	for i, evaluator := range av.evaluators {
		var text []byte
		switch av.plan.Aggregates[i].Type() {
		case expression.Text:
			r.Aggregates[i] = nan
			text = evaluator.Texts(&av.callRow)[0]
		case expression.Value: // a tagged value
			r.Aggregates[i], text = untagged(evaluator.Texts(&av.callRow)[0])
		default:
			r.Aggregates[i] = evaluator.Numbers(&av.callRow)[0]
		}
		if text == nil {
			continue
		}
		if r.Strings == nil { // it stays nil unless an aggregate is a string
			r.Strings = make([][]byte, len(av.evaluators))
		}
		r.Strings[i] = truncatedCopy(text)
	}
}

// readCall puts the value of the plan's call with the index i into callRow, in the type in which the expressions read
// it. It also sets r.Rounded if an accumulator gives a number that may have been rounded.
func (av *aggregateValues) readCall(i int, r *stream.Result, inputs []inputState) {
	call := &av.plan.Calls[i]

	// A call gives a number, a string, or nothing. If none of the cases applies, it is count(), which counts records.
	number := float64(r.Count)
	isNumber := true
	var text []byte
	switch {
	case call.OfTotal != nil: // a function of series
		number = av.carried[i]
		isNumber = !missing(number)
	case call.Input >= 0: // a function that reads an accumulator
		a := inputs[call.Input].accumulators[call.Slot] // an input has one for each kind of statistic
		number, isNumber = call.Value(a)
		if !isNumber && call.Text != nil {
			text = call.Text(a)
		}
		if stream.MayBeRounded(number) {
			r.Rounded = true
		}
	case call.OfWindow != nil: // a function of the window's bounds, such as window_size()
		number = call.OfWindow(r.Start, r.End)
	}

	// call.As is the type in which the expressions read the call. Value is a tagged value, and NaN is a missing number.
	switch {
	case call.As == expression.Value && isNumber:
		av.taggedBufs[i] = stream.AppendKeyNumber(av.taggedBufs[i][:0], number)
		text = av.taggedBufs[i]
	case call.As == expression.Value && text != nil:
		av.taggedBufs[i] = stream.AppendKeyText(av.taggedBufs[i][:0], text)
		text = av.taggedBufs[i]
	case call.As == expression.Presence && text != nil:
		number = 1 // The expression only asks whether there is a value, and any number says that there is.
	case !isNumber:
		number = nan
	}
	av.callRow.Numbers[i][0] = number
	av.callRow.Texts[i][0] = text
}

// maxStringBytes limits the length of a string in a result, because a broker refuses records that are too large.
const maxStringBytes = 16 << 10

// truncatedCopy returns a copy of a UTF-8 string, which is never nil. If the string has more than maxStringBytes, it is
// cut between two characters, and an ellipsis takes the place of its end.
func truncatedCopy(text []byte) []byte {
	const ellipsis = "…"
	if len(text) <= maxStringBytes {
		return append([]byte{}, text...)
	}
	end := maxStringBytes - len(ellipsis)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return append(text[:end:end], ellipsis...) // the limited capacity forces the copy
}
