package avro

import (
	"encoding/binary"
	"encoding/json"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// This file writes aggregates that may be strings to Avro.

// aggregateField is a double, as every other result, unless the aggregate may be a string. Then it is
// a union of null and its types, whatever nulls says.
func aggregateField(a stream.Aggregate, nulls spec.Nulls) avroField {
	if !a.Strings {
		return valueField(a.Name, a.Text, a.Units, nulls)
	}
	union := []string{"null", "string"}
	if a.Numbers {
		union = slices.Insert(union, 1, "double")
	}
	return avroField{Name: a.Name, Type: union, Default: json.RawMessage("null"), Doc: a.Text, Units: a.Units}
}

// appendAggregates appends the aggregates of a result, as aggregateField describes them.
func (e *Encoder) appendAggregates(dst []byte, r *stream.Result) []byte {
	if e.allDoubles {
		format.CheckResult("strings", len(r.Strings) == 0, len(r.Strings), 0)
		return e.appendValues(dst, r.Aggregates, len(e.aggregates), nil)
	}
	format.CheckResult("values", len(r.Aggregates) <= len(e.aggregates), len(r.Aggregates), len(e.aggregates))
	for i, a := range e.aggregates {
		typ := stream.TypeAt(e.typing.Aggregates, i)
		switch v, text := r.Aggregate(i); {
		case e.timestamps && stream.IsBound(a.Name): // It has been written as a timestamp.
		case a.List:
			dst = appendList(dst, r.ItemsAs(i, typ), a, typ)
		case typ != 0:
			dst = appendTypedResult(dst, v, text, typ)
		case text != nil:
			format.CheckResult("strings", a.Strings, 1, 0)
			dst = append(binary.AppendVarint(append(dst, stringBranch(a)), int64(len(text))), text...)
		case !a.Strings:
			dst = e.appendValues(dst, []float64{v}, 1, nil)
		case v != v:
			dst = append(dst, branchNull)
		default:
			format.CheckResult("numbers", a.Numbers, 1, 0)
			dst = appendDouble(append(dst, branchDouble), v)
		}
	}
	return dst
}

func stringBranch(a stream.Aggregate) byte {
	if a.Numbers {
		return 2 << 1
	}
	return 1 << 1
}
