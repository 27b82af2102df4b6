package otlp

import (
	"encoding/base64"
	"fmt"
	"math"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
)

// This file writes each data point as a JSON object.

// The limits of one record. Each row repeats the attributes of its resource, so rows can be far larger
// than their record.
const (
	maxPoints   = 100_000
	maxRowBytes = 64 << 20
)

var (
	errPoints   = fmt.Errorf("the record has more than %d data points", maxPoints)
	errRowBytes = fmt.Errorf("the data points of the record take more than %d MiB, each with the attributes of its resource", maxRowBytes>>20)
)

// rowWriter collects the rows of one record.
type rowWriter struct {
	rows   [][]byte
	block  []byte // of the next rows. A full one is not copied, since rows point into it
	size   int    // of all rows
	shared []byte // how the rows of the current metric begin
	row    []byte
}

// rowsOf appends a row for each data point. Those of other kinds than gauges and sums are nil.
func rowsOf(rows [][]byte, data *metrics.MetricsData) ([][]byte, error) {
	w := rowWriter{rows: rows}
	for _, r := range data.ResourceMetrics {
		w.shared = appendAttributes(append(w.shared[:0], `{"resource":`...), r.GetResource().GetAttributes())
		ofResource := len(w.shared)
		for _, s := range r.ScopeMetrics {
			w.shared = appendString(append(w.shared[:ofResource], `,"scope":`...), s.GetScope().GetName())
			ofScope := len(w.shared)
			for _, m := range s.Metrics {
				w.shared = appendMetric(w.shared[:ofScope], m)
				if err := w.addPoints(m); err != nil {
					return nil, err
				}
			}
		}
	}
	return w.rows, nil
}

func (w *rowWriter) addPoints(m *metrics.Metric) error {
	var points []*metrics.NumberDataPoint
	if at := numberPoints(m); at != nil {
		points = *at
	}
	others := otherPoints(m)
	if len(w.rows)+len(points)+others > maxPoints {
		return errPoints
	}
	w.rows = append(w.rows, make([][]byte, others)...)
	for _, p := range points {
		w.row = appendPoint(append(w.row[:0], w.shared...), p)
		if w.size += len(w.row); w.size > maxRowBytes {
			return errRowBytes
		}
		if len(w.row) > cap(w.block)-len(w.block) {
			w.block = make([]byte, 0, max(min(w.size, 1<<20), len(w.row)))
		}
		from := len(w.block)
		w.block = append(w.block, w.row...)
		w.rows = append(w.rows, w.block[from:len(w.block):len(w.block)])
	}
	return nil
}

func appendMetric(dst []byte, m *metrics.Metric) []byte {
	dst = appendString(append(dst, `,"name":`...), m.Name)
	dst = appendString(append(dst, `,"unit":`...), m.Unit)
	if m.GetSum() == nil {
		return append(dst, `,"type":"gauge"`...)
	}
	return append(append(dst, `,"type":"sum"`...), temporalities[m.GetSum().AggregationTemporality]...)
}

var temporalities = map[metrics.AggregationTemporality]string{
	metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_DELTA:      `,"temporality":"delta"`,
	metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE: `,"temporality":"cumulative"`,
}

// appendPoint completes a row. A time of 0 is none, and so is a value with the flag that says so.
func appendPoint(dst []byte, p *metrics.NumberDataPoint) []byte {
	dst = appendAttributes(append(dst, `,"attributes":`...), p.Attributes)
	if p.TimeUnixNano != 0 {
		dst = strconv.AppendUint(append(dst, `,"`+spec.OwnTime+`":`...), p.TimeUnixNano, 10)
	}
	dst = append(dst, `,"value":`...)
	switch whole, isWhole := p.Value.(*metrics.NumberDataPoint_AsInt); {
	case p.Value == nil || p.Flags&uint32(metrics.DataPointFlags_DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK) != 0:
		dst = append(dst, "null"...)
	case isWhole:
		dst = strconv.AppendInt(dst, whole.AsInt, 10)
	default:
		dst = appendDouble(dst, p.GetAsDouble())
	}
	return append(dst, '}')
}

func appendAttributes(dst []byte, all []*common.KeyValue) []byte {
	dst = append(dst, '{')
	for i, a := range all {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendValue(append(appendString(dst, a.Key), ':'), a.Value)
	}
	return append(dst, '}')
}

// appendValue appends the value of an attribute. Bytes are in base64, as in OTLP's JSON.
func appendValue(dst []byte, value *common.AnyValue) []byte {
	switch v := value.GetValue().(type) {
	case *common.AnyValue_StringValue:
		return appendString(dst, v.StringValue)
	case *common.AnyValue_BoolValue:
		return strconv.AppendBool(dst, v.BoolValue)
	case *common.AnyValue_IntValue:
		return strconv.AppendInt(dst, v.IntValue, 10)
	case *common.AnyValue_DoubleValue:
		return appendDouble(dst, v.DoubleValue)
	case *common.AnyValue_BytesValue:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), v.BytesValue), '"')
	case *common.AnyValue_KvlistValue:
		return appendAttributes(dst, v.KvlistValue.GetValues())
	case *common.AnyValue_ArrayValue:
		dst = append(dst, '[')
		for i, element := range v.ArrayValue.GetValues() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendValue(dst, element)
		}
		return append(dst, ']')
	}
	return append(dst, "null"...)
}

// appendDouble writes an exponent wherever a whole number is not the double itself: digits alone are
// read as an exact integer.
func appendDouble(dst []byte, v float64) []byte {
	switch size := math.Abs(v); {
	case math.IsNaN(v) || math.IsInf(v, 0):
		return append(dst, "null"...)
	case size >= 1<<53 || size != 0 && size < 1e-6:
		return strconv.AppendFloat(dst, v, 'e', -1, 64)
	}
	return strconv.AppendFloat(dst, v, 'f', -1, 64)
}

func appendString(dst []byte, s string) []byte { return stream.AppendJSONString(dst, []byte(s)) }
