package expression

import (
	"math"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what expressions over finished results need, which are those of having and top.by.

// ParseResults reads an expression over the named values of one result. It cannot call aggregate functions.
func (p Parser) ParseResults(src string) (*Tree, error) {
	tree, _, err := p.read(src, inResult)
	return tree, err
}

// aggregateInResult is the message for a call of an aggregate function in an expression over results.
func aggregateInResult(function string) string {
	if function == "count" {
		return "aggregate functions cannot be called here. For the number of records, write count without " +
			"parentheses. Give any other count a name under aggregates, and use that name"
	}
	message := "aggregate functions cannot be called here. Give this call of " + function +
		" a name under aggregates, and use that name"
	if function == "max" || function == "min" {
		message += ". To compare the results of a window with each other, use the top setting instead"
	}
	return message
}

// Convert returns what the column of a Read of type t holds for a Value: either a number, or bytes for Text and Value.
// A value that cannot be read in that type is missing.
func (t Type) Convert(value []byte) (number float64, text []byte) {
	v := stream.GroupValue(value)
	switch {
	case t == Float, t == Rest && v == nil:
		return 0, nil
	case v == nil:
		return nan, nil
	case t == Presence:
		return 1, nil
	case t == Value:
		return nan, v
	case t == Text && v.Type() == stream.KeyText:
		return nan, v.Text()
	case t == Text:
		return nan, v.AppendJSON(nil)
	case t == Boolean:
		return truthOf(v), nil
	}

	exact := exactOf(v)
	if t != Number && math.IsNaN(exact.x) {
		exact = secondsOr(v.Text(), exact)
	}
	if t == Rest {
		return exact.rest, nil
	}
	return exact.x, nil
}

// truthOf reads a Value as a condition. Results hold booleans as 1 and 0, and tags and tables hold them as strings.
func truthOf(v stream.GroupValue) float64 {
	switch v.Type() {
	case stream.KeyBoolean, stream.KeyInteger, stream.KeyNumber:
		return truth(exactOf(v).x != 0)
	}
	isTrue, err := strconv.ParseBool(string(v.Text()))
	if err != nil {
		return nan
	}
	return truth(isTrue)
}
