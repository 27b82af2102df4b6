package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// Encoder writes results in one version of a sink schema. It is immutable, and safe
// for concurrent use.
type Encoder struct {
	id         int32
	group      [][]stream.KeyType // for each group field, the types of its union after null
	maps       []bool             // for each group field: it is a map, and the types are those of its values
	columns    []int              // for each source
	aggregates []stream.Aggregate
	allDoubles bool // each of them is written, and none may be a string or has a type in sink.types
	nan        bool
	empty      []float64 // written for each field that a result lacks, one value for each operation; nil: no value

	dating     format.Dating
	timestamps bool
	typing     stream.Typing
	arrays     [][]bool // as Output.Arrays returns them
}

// NewEncoder makes an encoder for the schema with that id. SinkSchema must have
// derived the schema from out and nulls.
func NewEncoder(schemaID int32, out stream.Output, nulls spec.Nulls) *Encoder {
	e := &Encoder{id: schemaID, aggregates: slices.Clone(out.Aggregates), nan: nulls == spec.NullsNaN}
	e.dating = format.DatingOf(out)
	e.timestamps = out.Timestamps
	e.typing = out.Typing()
	e.arrays = out.Arrays()
	isSpecial := func(a stream.Aggregate) bool { return a.Strings || a.List || out.IsTimestamp(a) }
	e.allDoubles = e.typing.Aggregates == nil && !slices.ContainsFunc(e.aggregates, isSpecial)
	for _, g := range out.Group {
		e.group, e.maps = append(e.group, groupBranches(g)), append(e.maps, g.Entries)
	}
	for _, fields := range out.Sources {
		e.columns = append(e.columns, len(fields)*len(out.Operations))
	}
	return e
}

// Filling returns an encoder that writes the given values, one for each operation,
// for every field that a result lacks.
func (e *Encoder) Filling(operations []float64) *Encoder {
	filling := *e
	filling.empty = operations
	return &filling
}

// Append appends the record value of r to dst: the wire format's header and the
// body. A value that is NaN or that r lacks is written as no value. r must have all
// group values, each of a type that the schema has (an integer may be written as a
// double), and no more results than the schema has columns.
func (e *Encoder) Append(dst []byte, r *stream.Result) []byte {
	format.CheckResult("group values", len(r.Group) == len(e.group), len(r.Group), len(e.group))
	format.CheckResult("sources", len(r.Fields) <= len(e.columns), len(r.Fields), len(e.columns))
	dst = format.AppendHeader(dst, e.id)
	dst = appendDouble(dst, format.ResultTime(r.Start, r.End, e.dating))
	dst = appendDouble(dst, format.Seconds(r.End-r.Start))
	dst = binary.AppendVarint(dst, r.Count)
	for i, branches := range e.group {
		switch typ := stream.TypeAt(e.typing.Group, i); {
		case typ != 0:
			dst = appendTypedGroup(dst, r.Group[i], typ)
		case e.maps[i]:
			dst = appendMap(dst, branches, r.Group[i])
		default:
			dst = appendGroupValue(dst, branches, r.Group[i])
		}
	}
	if e.timestamps {
		dst = appendTimestamp(dst, r.Start)
		dst = appendTimestamp(dst, r.End)
	}
	for s, columns := range e.columns {
		var values []float64
		if s < len(r.Fields) {
			values = r.Fields[s]
		}
		if e.typing.Fields[s] != nil || e.arrays[s] != nil {
			dst = e.appendOneByOne(dst, r, s, values)
		} else {
			dst = e.appendValues(dst, values, columns, e.empty)
		}
	}
	return e.appendAggregates(dst, r)
}

// appendOneByOne is appendValues for the operations of a source, of which some are arrays or have a type in sink.types.
func (e *Encoder) appendOneByOne(dst []byte, r *stream.Result, source int, values []float64) []byte {
	format.CheckResult("values", len(values) <= e.columns[source], len(values), e.columns[source])
	arrays := e.arrays[source]
	for i := range e.columns[source] {
		v := format.OperationAt(values, e.empty, i)
		switch typ := stream.TypeAt(e.typing.Fields[source], i); {
		case arrays != nil && arrays[i]:
			dst = appendArray(dst, r.ArrayAt(source, i))
		case typ != 0:
			dst = appendTypedResult(dst, v, nil, typ)
		default:
			dst = e.write(slices.Grow(dst, valueSize), []float64{v})
		}
	}
	return dst
}

// appendValues appends values. If there are more columns than values, the others
// get the values in empty, repeated, or no value.
func (e *Encoder) appendValues(dst []byte, values []float64, columns int, empty []float64) []byte {
	format.CheckResult("values", len(values) <= columns, len(values), columns)
	dst = slices.Grow(dst, columns*valueSize)
	dst = e.write(dst, values)
	for at := len(values); at < columns; at++ {
		v := noValue
		if len(empty) > 0 {
			v[0] = empty[at%len(empty)]
		}
		dst = e.write(dst, v[:])
	}
	return dst
}

var noValue = [1]float64{math.NaN()}

// The branches of ["null","double"] as a body encodes them, and the largest size of
// a value.
const (
	branchNull   = 0 << 1
	branchDouble = 1 << 1
	valueSize    = 1 + 8
)

// write appends values to dst, which must have room for them.
func (e *Encoder) write(dst []byte, values []float64) []byte {
	if e.nan {
		return appendDoubles(dst, values)
	}
	n, b := len(dst), dst[:cap(dst)]
	for _, v := range values {
		to := (*[valueSize]byte)(b[n : n+valueSize])
		if v != v {
			to[0] = branchNull
			n++
			continue
		}
		to[0] = branchDouble
		binary.LittleEndian.PutUint64(to[1:], math.Float64bits(v))
		n += valueSize
	}
	return b[:n]
}

// appendDoubles appends values that cannot be null.
func appendDoubles(dst []byte, values []float64) []byte {
	for _, v := range values {
		if v != v {
			v = math.NaN() // NaN always has the same bits
		}
		dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
	}
	return dst
}

// appendGroupValue appends a value of the union of null and branches.
func appendGroupValue(dst []byte, branches []stream.KeyType, v stream.GroupValue) []byte {
	if v == nil {
		return append(dst, branchNull)
	}
	at := branchOf(branches, v)
	return appendAs(binary.AppendVarint(dst, int64(at+1)), branches[at], v)
}

// branchOf returns the index of the type in which a group value is written.
func branchOf(branches []stream.KeyType, v stream.GroupValue) int {
	at := slices.Index(branches, v.Type())
	if at < 0 && v.Type() == stream.KeyInteger {
		at = slices.Index(branches, stream.KeyNumber)
	}
	if at < 0 {
		panic(fmt.Sprintf("format: a group value of type %c for a schema of %c", v.Type(), branches))
	}
	return at
}

func appendAs(dst []byte, typ stream.KeyType, v stream.GroupValue) []byte {
	switch typ {
	case stream.KeyInteger:
		return binary.AppendVarint(dst, v.Integer())
	case stream.KeyNumber:
		return appendDouble(dst, v.Number())
	case stream.KeyBoolean:
		return append(dst, v[1])
	}
	dst = binary.AppendVarint(dst, int64(len(v.Text())))
	return append(dst, v.Text()...)
}

func appendDouble(dst []byte, v float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
}
