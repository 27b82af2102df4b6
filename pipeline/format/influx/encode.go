package influx

import (
	"math"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file writes results. The library's encoder is not used: it writes a line end in a string as \n,
// which Telegraf's parser does not read back, and refuses a line for a tag that it cannot write.

// encoder writes a result as one line, whose timestamp is the middle, the start or the end of the window. count is an
// integer, and all other numbers are floats unless sink.types says otherwise, so that a field keeps its type in a
// database. A missing value, NaN and infinity are no field. An array becomes a field for each element, named as Telegraf
// flattens arrays: mean_wave_each_0, mean_wave_each_1 and so on.
type encoder struct {
	measurement measurement
	tags        tagWriter
	fields      [][]string // for each source: its keys, as written
	aggregates  []string
	empty       []float64 // the operations of a field without values
	dating      format.Dating
	typing      stream.Typing
}

// EncoderOf makes the encoder of a sink.
func EncoderOf(r format.Results) format.Encoder {
	e := &encoder{measurement: measurementOf(r), tags: newTagWriter(r.Output, r.Sink.NamedBy()), empty: r.Empty}
	e.dating = format.DatingOf(r.Output)
	e.typing = r.Output.Typing()
	for _, fields := range r.Output.Sources {
		var keys []string
		for _, f := range fields {
			for _, op := range r.Output.Operations {
				keys = append(keys, ","+escapedKey([]byte(r.Output.Naming.Of(op.Name, f.Name)))+"=")
			}
		}
		e.fields = append(e.fields, keys)
	}
	for _, a := range r.Output.Aggregates {
		e.aggregates = append(e.aggregates, ","+a.Name+"=")
	}
	return e
}

// Append implements format.Encoder.
func (e *encoder) Append(dst []byte, r *stream.Result) []byte {
	dst = e.tags.append(e.measurement.append(dst, r.Group), r.Group)
	dst = appendFloat(dst, " window_size=", float64(r.End-r.Start)/1e9)
	dst = append(strconv.AppendInt(append(dst, ",count="...), r.Count, 10), 'i')
	for s, values := range r.Fields {
		dst = e.appendOperations(dst, e.fields[s], values, e.typing.Fields[s])
	}
	for _, a := range r.Arrays {
		dst = appendElements(dst, e.fields[a.Source][a.Index], a.Values)
	}
	for i, key := range e.aggregates {
		typ := stream.TypeAt(e.typing.Aggregates, i)
		switch v, text := r.Aggregate(i); {
		case typ != 0:
			dst = appendTyped(dst, key, v, text, typ)
		case text != nil:
			dst = appendString(append(dst, key...), text)
		default:
			dst = appendFloat(dst, key, v)
		}
	}
	timestamp := r.Start
	switch e.dating {
	case format.ByMiddle:
		timestamp += (r.End - r.Start) / 2
	case format.ByEnd:
		timestamp = r.End
	}
	return append(strconv.AppendInt(append(dst, ' '), timestamp, 10), '\n')
}

// appendOperations leaves out the fields without values, even their counts of 0. Otherwise each series
// would get the fields of all others that the worker has met.
func (e *encoder) appendOperations(dst []byte, keys []string, values []float64, types []stream.KeyType) []byte {
	same := func(a, b float64) bool { return a == b || math.IsNaN(a) && math.IsNaN(b) }
	for from, n := 0, len(e.empty); from < len(values); from += n {
		if slices.EqualFunc(values[from:from+n], e.empty, same) {
			continue
		}
		for i := from; i < from+n; i++ {
			if typ := stream.TypeAt(types, i); typ != 0 {
				dst = appendTyped(dst, keys[i], values[i], nil, typ)
			} else {
				dst = appendFloat(dst, keys[i], values[i])
			}
		}
	}
	return dst
}

// appendElements appends the elements of an array that have a value. key is that of the array, and ends in =.
func appendElements(dst []byte, key string, values []float64) []byte {
	for i, v := range values {
		if isWritable(v) {
			dst = append(dst, key[:len(key)-1]...)
			dst = strconv.AppendInt(append(dst, '_'), int64(i), 10)
			dst = appendFloat(dst, "=", v)
		}
	}
	return dst
}

// isWritable reports whether line protocol can hold a number.
func isWritable(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }

// appendTyped appends a field that has a type in sink.types, unless its value is missing or does not fit.
func appendTyped(dst []byte, key string, number float64, text []byte, typ stream.KeyType) []byte {
	var room [format.ConversionRoom]byte
	v := stream.ConvertResult(room[:0], number, text, typ)
	switch {
	case v == nil:
		return dst
	case typ == stream.KeyNumber:
		return appendFloat(dst, key, v.Number())
	case typ == stream.KeyInteger:
		return append(strconv.AppendInt(append(dst, key...), v.Integer(), 10), 'i')
	case typ == stream.KeyBoolean:
		return strconv.AppendBool(append(dst, key...), v.Boolean())
	}
	return appendString(append(dst, key...), v.Text())
}

func appendFloat(dst []byte, key string, v float64) []byte {
	if !isWritable(v) {
		return dst
	}
	return format.AppendJSONNumber(append(dst, key...), v)
}

// appendString appends the value of a string field. Line ends stay as they are.
func appendString(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
