package bench

import (
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/spec"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	resource "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	"google.golang.org/protobuf/proto"
)

// This file writes records in the formats that have series. Each key is a host, and all fields are doubles.

// seriesWriters append a record in each of these formats, and in plain text (logs.go).
var seriesWriters = map[spec.Format]func(e *Encoder, dst []byte, ms, key int64) []byte{
	spec.FormatInflux: (*Encoder).appendLine,
	spec.FormatOTLP:   (*Encoder).appendMetrics,
	spec.FormatText:   (*Encoder).appendLogLine,
}

// appendLine appends one line, as Telegraf writes it.
func (e *Encoder) appendLine(dst []byte, ms, key int64) []byte {
	dst = strconv.AppendInt(append(dst, "bench,host=host-"...), key, 10)
	for i := range e.fields {
		f := &e.fields[i]
		dst = append(append(append(dst, " ,"[min(i, 1)]), f.name...), '=')
		dst = appendNumber(dst, e.value(f))
	}
	return append(strconv.AppendInt(append(dst, ' '), ms*1e6, 10), '\n')
}

// appendMetrics appends a gauge with one data point for each field.
func (e *Encoder) appendMetrics(dst []byte, ms, key int64) []byte {
	return AppendExports(dst, e.Export(ms, Attributes("host.name", "host-"+strconv.FormatInt(key, 10)), Attributes()))
}

// AppendExports appends a record of OTLP.
func AppendExports(dst []byte, exports ...*metrics.ResourceMetrics) []byte {
	dst, _ = proto.MarshalOptions{}.MarshalAppend(dst, &metrics.MetricsData{ResourceMetrics: exports}) // its strings are valid
	return dst
}

// Export returns a gauge for each field, with a data point for each series.
func (e *Encoder) Export(ms int64, host []*common.KeyValue, series ...[]*common.KeyValue) *metrics.ResourceMetrics {
	scope := &metrics.ScopeMetrics{}
	for i := range e.fields {
		gauge := &metrics.Gauge{}
		for _, of := range series {
			value := &metrics.NumberDataPoint_AsDouble{AsDouble: e.value(&e.fields[i])}
			gauge.DataPoints = append(gauge.DataPoints, &metrics.NumberDataPoint{Attributes: of, TimeUnixNano: uint64(ms * 1e6), Value: value})
		}
		scope.Metrics = append(scope.Metrics, &metrics.Metric{Name: e.fields[i].name, Data: &metrics.Metric_Gauge{Gauge: gauge}})
	}
	return &metrics.ResourceMetrics{Resource: &resource.Resource{Attributes: host}, ScopeMetrics: []*metrics.ScopeMetrics{scope}}
}

// Attributes takes the name and the string of each.
func Attributes(pairs ...string) (all []*common.KeyValue) {
	for pair := range slices.Chunk(pairs, 2) {
		all = append(all, &common.KeyValue{Key: pair[0], Value: &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: pair[1]}}})
	}
	return all
}
