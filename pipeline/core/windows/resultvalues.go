package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file evaluates having or top.by for one result, whose values it puts into a batch of one row.

// resultEvaluator evaluates an expression for one result after another.
type resultEvaluator struct {
	plan      *planner.Plan
	setting   string // having or top.by
	reads     []planner.ResultRead
	evidence  []nameEvidence // for each read
	evaluator *expression.Evaluator
	// row has a column for each read, and buffers has the memory for its value as a stream.GroupValue.
	row     expression.Input
	buffers [][]byte

	// places has, for each read of an operation, where the results of a shard with the fields boundTo have it. It is nil
	// if none of these fields gives that name.
	places  []*planner.OperationPlace
	boundTo [][]stream.Field
	// empty has the operations of a field without values. They stand in for those of a field that this process has not
	// met, so that count_x == 0 holds whether or not an earlier window had x.
	empty []float64
}

func newResultEvaluator(plan *planner.Plan, e *planner.ResultExpression) *resultEvaluator {
	re := &resultEvaluator{
		plan:      plan,
		reads:     e.Reads,
		setting:   e.Path,
		evidence:  make([]nameEvidence, len(e.Reads)),
		evaluator: e.NewEvaluator(),
		row:       expression.Input{Rows: 1},
		buffers:   make([][]byte, len(e.Reads)),
		places:    make([]*planner.OperationPlace, len(e.Reads)),
		empty:     plan.Empty(),
	}
	for range e.Reads {
		re.row.Numbers = append(re.row.Numbers, make([]float64, 1))
		re.row.Texts = append(re.row.Texts, make([][]byte, 1))
	}
	return re
}

// bind looks up the names of operations among the fields of a shard.
func (re *resultEvaluator) bind(e Emission) {
	if slices.EqualFunc(re.boundTo, e.Fields, isSameList) {
		return
	}
	re.boundTo = append(re.boundTo[:0], e.Fields...)
	for i, read := range re.reads {
		if read.Part != planner.PartOperation {
			continue
		}
		if place, found := re.plan.FindOperation(read.Name, e.Fields); found {
			re.places[i] = &place
			re.evidence[i].usable = true
		} else {
			re.places[i] = nil
			re.evidence[i].suspect = true
		}
	}
}

// readsBlank reports whether the expression reads one of the values that a window has to leave blank.
func (re *resultEvaluator) readsBlank(e Emission, blanks *planner.Blanks) bool {
	if blanks == nil {
		return false
	}
	for i, read := range re.reads {
		place := re.places[i]
		isBlank := false
		switch {
		case read.Part == planner.PartAggregate:
			isBlank = blanks.Aggregate(read.Index)
		case place != nil:
			isBlank = blanks.Operation(place.Source, &e.Fields[place.Source][place.Field], place.Operation)
		case read.Part == planner.PartOperation:
			// The records that the earlier version has read may have had the field, in any source.
			joined := stream.Field{Input: len(re.plan.Inputs)}
			for source := range re.plan.Sources {
				isBlank = isBlank || blanks.Operation(source, &joined, read.Index)
			}
		}
		if isBlank {
			return true
		}
	}
	return false
}

// evaluate returns the value of the expression for a computed result. A condition gives 1 or 0, and NaN means no value.
func (re *resultEvaluator) evaluate(r *stream.Result) float64 {
	for i := range re.reads {
		read := &re.reads[i]
		value := re.value(i, r)
		number, text := read.Type.Convert(value)
		re.row.Numbers[i][0] = number
		re.row.Texts[i][0] = text
		re.evidence[i].noteValue(read, value, text != nil || !missing(number))
	}
	return re.evaluator.Numbers(&re.row)[0]
}

// value returns what a result has for the read with the index i, or nil if it has no value.
func (re *resultEvaluator) value(i int, r *stream.Result) stream.GroupValue {
	read := &re.reads[i]
	var number float64
	var text []byte
	switch read.Part {
	case planner.PartGroup:
		return r.Group[read.Index].Entry(read.Entry)
	case planner.PartCount:
		number = float64(r.Count)
	case planner.PartWindowSize:
		number = float64(r.End-r.Start) / 1e9
	case planner.PartAggregate:
		number, text = r.Aggregate(read.Index)
	case planner.PartOperation:
		number = re.empty[read.Index]
		if place := re.places[i]; place != nil {
			number = r.Fields[place.Source][place.Field*len(re.empty)+place.Operation]
		}
	}

	switch {
	case text != nil:
		re.buffers[i] = stream.AppendKeyText(re.buffers[i][:0], text)
	case missing(number):
		return nil
	default:
		re.buffers[i] = stream.AppendKeyNumber(re.buffers[i][:0], number)
	}
	return re.buffers[i]
}
