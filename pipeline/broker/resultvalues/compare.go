package resultvalues

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// This file decides whether two values are the same, however they are spelled.

// tolerance is the part by which two fractions may differ. Processors disagree in the last bits of exp, pow and sin.
const tolerance = 1e-12

// Equal reports whether two values are the same. Whole numbers of up to 64 bits have to agree in every digit.
func Equal(a, b Value) bool {
	switch {
	case a.Text == nil || b.Text == nil:
		return a.Text == nil && b.Text == nil
	case a.IsString != b.IsString:
		return false
	case bytes.Equal(a.Text, b.Text):
		return true
	case a.IsString:
		return false
	}
	return equalParsed(parse(a.Text), parse(b.Text))
}

// parse returns what a text means in JSON. A text that is not JSON, such as a date from a database, stands for itself.
func parse(text []byte) any {
	if !json.Valid(text) {
		return string(text)
	}
	if isNumber(text) {
		return json.Number(text)
	}
	var parsed any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&parsed) // The text is valid.
	return parsed
}

// isNumber reports whether some valid JSON is a number.
func isNumber(text []byte) bool { return text[0] == '-' || text[0] >= '0' && text[0] <= '9' }

func equalParsed(a, b any) bool {
	switch a := a.(type) {
	case json.Number:
		other, ok := b.(json.Number)
		return ok && equalNumbers(a, other)
	case []any:
		other, ok := b.([]any)
		return ok && slices.EqualFunc(a, other, equalParsed)
	case map[string]any:
		other, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, other, equalParsed)
	}
	return a == b
}

func equalNumbers(a, b json.Number) bool {
	x, errOfA := a.Float64()
	y, errOfB := b.Float64()
	largest := max(math.Abs(x), math.Abs(y))
	switch {
	case errOfA != nil || errOfB != nil:
		return a == b
	case x != math.Trunc(x) || y != math.Trunc(y) || largest > 1<<64:
		return math.Abs(x-y) <= tolerance*largest
	case largest < 1<<53 || x != y:
		return x == y
	}
	// Beyond 2^53, several whole numbers have the same double.
	exactA, _ := new(big.Rat).SetString(a.String())
	exactB, _ := new(big.Rat).SetString(b.String())
	return exactA.Cmp(exactB) == 0
}

// IsBlank reports whether a field says no more than its absence would. That holds for null, which line protocol leaves out.
// It also holds for an operation on a field without values, such as count_speed: 0, because a result has that only if its
// writer has met the field in some other window.
func IsBlank(plan *planner.Plan, f Field) bool {
	if f.Text == nil {
		return true
	}
	isZero := string(f.Text) == "0" || string(f.Text) == "false" // sink.types can make a boolean of it.
	if !isZero {
		return false
	}
	i, _ := operationOf(plan, f.Name)
	return i >= 0 && plan.Empty()[i] == 0
}

// operationOf returns the index of the operation whose result has a name, or -1. isArray is as in
// Plan.ResultOperation.
func operationOf(plan *planner.Plan, name string) (index int, isArray bool) {
	if slices.ContainsFunc(plan.Spec.Aggregates, func(a spec.Named) bool { return a.Name == name }) {
		return -1, false
	}
	operation, isArray := plan.ResultOperation(name)
	return slices.Index(plan.Spec.Operations, operation), isArray
}

// HaveSameBytes reports whether two results are spelled alike, and so need not be decoded to be compared. Each comes with
// the decoder that knows its registry.
func HaveSameBytes(ctx context.Context, a *kgo.Record, ofA *Decoder, b *kgo.Record, ofB *Decoder) bool {
	idOfA, bodyOfA, errOfA := format.Header(a.Value)
	idOfB, bodyOfB, errOfB := format.Header(b.Value)
	if errOfA != nil || errOfB != nil { // They are not both in Avro.
		return bytes.Equal(a.Value, b.Value)
	}
	schemaOfA, errOfA := ofA.schemaOf(ctx, a.Topic, idOfA)
	schemaOfB, errOfB := ofB.schemaOf(ctx, b.Topic, idOfB)
	return errOfA == nil && errOfB == nil && schemaOfA.layout == schemaOfB.layout && bytes.Equal(bodyOfA, bodyOfB)
}

// layoutOf returns a text that is the same for two schemas of results whose records are encoded alike.
func layoutOf(fields []format.FieldInfo) string {
	var layout strings.Builder
	for _, f := range fields {
		fmt.Fprintln(&layout, f.Name, f.Type, f.KeyTypes)
	}
	return layout.String()
}

// JSON returns the value as JSON writes it.
func (v Value) JSON() string {
	switch {
	case v.Text == nil:
		return "null"
	case v.IsString:
		return string(stream.AppendJSONString(nil, v.Text))
	}
	return string(v.Text)
}
