package otlp

import (
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
)

// This file is the second implementation: OpenTelemetry's own definitions parse a record, and each row is
// written as JSON. It is how aggrun read OTLP at first.

// judge collects the rows of one record. Those that are not read are nil.
type judge struct {
	histograms bool
	rows       [][]byte
	shared     []byte // how the rows of the current scope begin
	metric     *metrics.Metric
	counting   string // what rows say of the current metric's type
}

func judged(value []byte, histograms bool) ([][]byte, error) {
	data, err := parse(value)
	if err != nil {
		return nil, err
	}
	j := judge{histograms: histograms}
	for _, r := range data.ResourceMetrics {
		for _, s := range r.ScopeMetrics {
			j.shared = writeAttributes([]byte(`{"resource":`), r.GetResource().GetAttributes())
			j.shared = writeString(append(j.shared, `,"scope":`...), s.GetScope().GetName())
			for _, j.metric = range s.Metrics {
				j.addMetric()
			}
		}
	}
	return j.rows, nil
}

func (j *judge) addMetric() {
	m := j.metric
	counts := func(name string, t metrics.AggregationTemporality, monotonic bool) {
		j.counting = fmt.Sprintf(`%q%s,"monotonic":%v`, name, temporalities[t], monotonic)
	}
	j.counting = `"gauge"`
	for _, p := range m.GetGauge().GetDataPoints() {
		j.addNumber(p)
	}
	for _, p := range m.GetSum().GetDataPoints() {
		counts("sum", m.GetSum().AggregationTemporality, m.GetSum().IsMonotonic)
		j.addNumber(p)
	}
	for _, p := range m.GetHistogram().GetDataPoints() {
		if counts("histogram", m.GetHistogram().AggregationTemporality, true); j.addTotals(p, p.Count, p.Sum) {
			j.addBuckets(p)
		}
	}
	for _, p := range m.GetExponentialHistogram().GetDataPoints() {
		counts("exponential_histogram", m.GetExponentialHistogram().AggregationTemporality, true)
		j.addTotals(p, p.Count, p.Sum)
	}
	for _, p := range m.GetSummary().GetDataPoints() {
		counts("summary", metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE, true)
		j.addTotals(p, p.Count, &p.Sum)
	}
}

type anyPoint interface {
	GetAttributes() []*common.KeyValue
	GetStartTimeUnixNano() uint64
	GetTimeUnixNano() uint64
	GetFlags() uint32
}

func (j *judge) addNumber(p *metrics.NumberDataPoint) {
	switch v := p.Value.(type) {
	case *metrics.NumberDataPoint_AsInt:
		j.add(p, "", strconv.AppendInt(nil, v.AsInt, 10))
	case *metrics.NumberDataPoint_AsDouble:
		j.add(p, "", writeDouble(nil, v.AsDouble))
	default:
		j.add(p, "", []byte("null"))
	}
}

func (j *judge) addTotals(p anyPoint, count uint64, total *float64) (read bool) {
	if !j.histograms {
		j.rows = append(j.rows, nil)
		return false
	}
	if j.add(p, "_count", strconv.AppendUint(nil, count, 10)); total != nil {
		j.add(p, "_sum", writeDouble(nil, *total))
	}
	return true
}

func (j *judge) addBuckets(p *metrics.HistogramDataPoint) {
	var below uint64
	for i, bound := range p.ExplicitBounds[:min(len(p.ExplicitBounds), len(p.BucketCounts))] {
		if below += p.BucketCounts[i]; bound != math.Inf(1) {
			j.add(p, "_bucket", strconv.AppendUint(nil, below, 10), attribute("le", strconv.FormatFloat(bound, 'f', -1, 64)))
		}
	}
	j.add(p, "_bucket", strconv.AppendUint(nil, p.Count, 10), attribute("le", "+Inf"))
}

func (j *judge) add(p anyPoint, suffix string, value []byte, more ...*common.KeyValue) {
	dst := writeString(append(slices.Clone(j.shared), `,"name":`...), j.metric.Name+suffix)
	dst = writeString(append(dst, `,"unit":`...), j.metric.Unit)
	dst = writeAttributes(append(dst, `,"type":`+j.counting+`,"attributes":`...), slices.Concat(p.GetAttributes(), more))
	if at := p.GetStartTimeUnixNano(); at != 0 {
		dst = strconv.AppendUint(append(dst, `,"start_time":`...), at, 10)
	}
	if at := p.GetTimeUnixNano(); at != 0 {
		dst = strconv.AppendUint(append(dst, `,"$time":`...), at, 10)
	}
	if p.GetFlags()&uint32(metrics.DataPointFlags_DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK) != 0 {
		value = []byte("null")
	}
	j.rows = append(j.rows, append(append(append(dst, `,"value":`...), value...), '}'))
}

func writeAttributes(dst []byte, all []*common.KeyValue) []byte {
	dst = append(dst, '{')
	for i, a := range all {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = writeValue(append(writeString(dst, a.Key), ':'), a.Value)
	}
	return append(dst, '}')
}

// writeValue appends the value of an attribute. Bytes are in base64, as in OTLP's JSON.
func writeValue(dst []byte, value *common.AnyValue) []byte {
	switch v := value.GetValue().(type) {
	case *common.AnyValue_StringValue:
		return writeString(dst, v.StringValue)
	case *common.AnyValue_BoolValue:
		return strconv.AppendBool(dst, v.BoolValue)
	case *common.AnyValue_IntValue:
		return strconv.AppendInt(dst, v.IntValue, 10)
	case *common.AnyValue_DoubleValue:
		return writeDouble(dst, v.DoubleValue)
	case *common.AnyValue_BytesValue:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), v.BytesValue), '"')
	case *common.AnyValue_KvlistValue:
		return writeAttributes(dst, v.KvlistValue.GetValues())
	case *common.AnyValue_ArrayValue:
		dst = append(dst, '[')
		for i, element := range v.ArrayValue.GetValues() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = writeValue(dst, element)
		}
		return append(dst, ']')
	}
	return append(dst, "null"...)
}

// writeDouble writes an exponent wherever a whole number is not the double itself: digits alone are
// read as an exact integer.
func writeDouble(dst []byte, v float64) []byte {
	switch size := math.Abs(v); {
	case math.IsNaN(v) || math.IsInf(v, 0):
		return append(dst, "null"...)
	case size >= 1<<53 || size != 0 && size < 1e-6:
		return strconv.AppendFloat(dst, v, 'e', -1, 64)
	}
	return strconv.AppendFloat(dst, v, 'f', -1, 64)
}

func writeString(dst []byte, s string) []byte { return stream.AppendJSONString(dst, []byte(s)) }
