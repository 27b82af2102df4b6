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
var seriesWriters = map[spec.Format]func(e *encoder, dst []byte, ms, key int64) []byte{
	spec.FormatInflux: (*encoder).appendLine,
	spec.FormatOTLP:   (*encoder).appendMetrics,
	spec.FormatText:   (*encoder).appendLogLine,
}

// appendLine appends one line, as Telegraf writes it.
func (e *encoder) appendLine(dst []byte, ms, key int64) []byte {
	dst = strconv.AppendInt(append(dst, "bench,host=host-"...), key, 10)
	for i := range e.fields {
		f := &e.fields[i]
		dst = append(append(append(dst, " ,"[min(i, 1)]), f.name...), '=')
		dst = appendNumber(dst, e.value(f))
	}
	return append(strconv.AppendInt(append(dst, ' '), ms*1e6, 10), '\n')
}

// appendMetrics appends a gauge with one data point for each field, or a collector's batch.
func (e *encoder) appendMetrics(dst []byte, ms, key int64) []byte {
	data := &metrics.MetricsData{}
	if e.collected {
		data.ResourceMetrics = e.collect(ms)
	} else {
		data.ResourceMetrics = append(data.ResourceMetrics, e.export(ms, attributes("host.name", "host-"+strconv.FormatInt(key, 10)), attributes()))
	}
	dst, _ = proto.MarshalOptions{}.MarshalAppend(dst, data) // its strings are valid
	return dst
}

// collect returns a collector's batch: 4 exports of each of 5 hosts, with 10 series for each field.
func (e *encoder) collect(ms int64) (all []*metrics.ResourceMetrics) {
	var series [][]*common.KeyValue
	for cpu := range 5 {
		name := "cpu" + strconv.Itoa(cpu)
		series = append(series, attributes("cpu", name, "state", "user"), attributes("cpu", name, "state", "idle"))
	}
	for i := range 20 {
		host := attributes("host.name", "host-"+strconv.Itoa(i%5), "os.type", "linux", "service.name", "shop", "cloud.region", "eu-west-1")
		all = append(all, e.export(ms+int64(i/5), host, series...))
	}
	return all
}

// export returns a gauge for each field, with a data point for each series.
func (e *encoder) export(ms int64, host []*common.KeyValue, series ...[]*common.KeyValue) *metrics.ResourceMetrics {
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

// attributes takes the name and the string of each.
func attributes(pairs ...string) (all []*common.KeyValue) {
	for pair := range slices.Chunk(pairs, 2) {
		all = append(all, &common.KeyValue{Key: pair[0], Value: &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: pair[1]}}})
	}
	return all
}
