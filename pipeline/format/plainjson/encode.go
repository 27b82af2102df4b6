package plainjson

import (
	"math"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// Encoder writes results as JSON objects with the fields of SinkSchema, in the same
// order. It is immutable and safe for concurrent use.
type Encoder struct {
	groups     []string   // keys, as written
	fields     [][]string // for each source
	aggregates []string   // The key is "" for one that is left out.
	empty      []float64  // written for each field that a result lacks, one value for each operation

	dating     format.Dating
	timestamps bool
	typing     stream.Typing
	arrays     [][]bool // as Output.Arrays returns them
}

// NewEncoder makes an encoder for the results that out describes. A result may have
// fewer fields than out; the others are written with the values in operations.
func NewEncoder(out stream.Output, operations []float64) *Encoder {
	e := &Encoder{empty: operations, dating: format.DatingOf(out), timestamps: out.Timestamps, typing: out.Typing()}
	e.arrays = out.Arrays()
	key := func(name string) string { return `,"` + name + `":` }
	for _, g := range out.Group {
		e.groups = append(e.groups, key(g.Name))
	}
	for _, fields := range out.Sources {
		var keys []string
		for _, f := range fields {
			for _, op := range out.Operations {
				keys = append(keys, key(out.Naming.Of(op.Name, f.Name)))
			}
		}
		e.fields = append(e.fields, keys)
	}
	for _, a := range out.Aggregates {
		if out.IsTimestamp(a) {
			e.aggregates = append(e.aggregates, "")
		} else {
			e.aggregates = append(e.aggregates, key(a.Name))
		}
	}
	return e
}

// Append appends the record value of r to dst. r must be as Encoder.Append needs it.
func (e *Encoder) Append(dst []byte, r *stream.Result) []byte {
	whole := e.appendResult(dst, r, true)
	if len(r.Arrays) == 0 || len(whole)-len(dst) <= maxBytesWithNulls {
		return whole
	}
	return e.appendResult(whole[:len(dst)], r, false)
}

// maxBytesWithNulls is the size beyond which a result with arrays leaves out its fields without values. The engine has
// made room only for the others, because it depends on the worker which further fields there are.
const maxBytesWithNulls = stream.MaxListBytes + 50_000

// appendResult is Append. Unless withNulls is set, it leaves out the operations that have no value.
func (e *Encoder) appendResult(dst []byte, r *stream.Result, withNulls bool) []byte {
	format.CheckResult("group values", len(r.Group) == len(e.groups), len(r.Group), len(e.groups))
	format.CheckResult("sources", len(r.Fields) <= len(e.fields), len(r.Fields), len(e.fields))
	dst = format.AppendJSONNumber(append(dst, `{"time":`...), format.ResultTime(r.Start, r.End, e.dating))
	dst = format.AppendJSONNumber(append(dst, `,"window_size":`...), format.Seconds(r.End-r.Start))
	dst = strconv.AppendInt(append(dst, `,"count":`...), r.Count, 10)
	for i, key := range e.groups {
		dst = append(dst, key...)
		if typ := stream.TypeAt(e.typing.Group, i); typ != 0 {
			dst = appendTypedGroup(dst, r.Group[i], typ)
		} else {
			dst = r.Group[i].AppendJSON(dst)
		}
	}
	if e.timestamps {
		dst = appendTimestamps(dst, r)
	}
	for s, keys := range e.fields {
		var values []float64
		if s < len(r.Fields) {
			values = r.Fields[s]
		}
		if e.typing.Fields[s] != nil || e.arrays[s] != nil || !withNulls {
			dst = e.appendOneByOne(dst, r, s, values, withNulls)
		} else {
			dst = appendJSONValues(dst, keys, values, e.empty)
		}
	}
	format.CheckResult("values", len(r.Aggregates) <= len(e.aggregates), len(r.Aggregates), len(e.aggregates))
	for i, key := range e.aggregates {
		typ := stream.TypeAt(e.typing.Aggregates, i)
		switch v, text := r.Aggregate(i); {
		case key == "":
		case r.Items(i) != nil:
			dst = appendList(append(dst, key...), r.ItemsAs(i, typ), typ)
		case typ != 0:
			dst = appendTypedResult(append(dst, key...), v, text, typ)
		case text != nil:
			dst = stream.AppendJSONString(append(dst, key...), text)
		default:
			dst = format.AppendJSONNumber(append(dst, key...), v)
		}
	}
	return append(dst, '}')
}

// appendJSONValues appends values with their keys. If there are more keys than values, the
// others get the values in empty, repeated, or null.
func appendJSONValues(dst []byte, keys []string, values, empty []float64) []byte {
	format.CheckResult("values", len(values) <= len(keys), len(values), len(keys))
	for i, key := range keys {
		dst = format.AppendJSONNumber(append(dst, key...), format.OperationAt(values, empty, i))
	}
	return dst
}

// appendOneByOne is appendJSONValues for the operations of a source, of which some are arrays or have a type in sink.types.
func (e *Encoder) appendOneByOne(dst []byte, r *stream.Result, source int, values []float64, withNulls bool) []byte {
	keys := e.fields[source]
	arrays := e.arrays[source]
	format.CheckResult("values", len(values) <= len(keys), len(values), len(keys))
	for i, key := range keys {
		v := format.OperationAt(values, e.empty, i)
		isEmpty := math.IsNaN(v) || v == format.OperationAt(nil, e.empty, i)
		if !withNulls && isEmpty && r.ArrayAt(source, i) == nil {
			continue
		}
		dst = append(dst, key...)
		switch typ := stream.TypeAt(e.typing.Fields[source], i); {
		case arrays != nil && arrays[i]:
			dst = appendArray(dst, r.ArrayAt(source, i))
		case typ != 0:
			dst = appendTypedResult(dst, v, nil, typ)
		default:
			dst = format.AppendJSONNumber(dst, v)
		}
	}
	return dst
}
