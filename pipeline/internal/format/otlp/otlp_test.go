package otlp

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/testsize"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	logs "go.opentelemetry.io/proto/slim/otlp/logs/v1"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"
)

const inJSON = `{"resourceMetrics": [{
	"resource": {"attributes": [{"key": "host.name", "value": {"stringValue": "a \"b\""}}]},
	"scopeMetrics": [{"scope": {"name": "lib"}, "metrics": [
		{"name": "load", "unit": "1", "gauge": {"dataPoints": [
			{"timeUnixNano": "1798135200000000001", "asDouble": 1.5, "attributes": [
				{"key": "i", "value": {"intValue": "9007199254740993"}}, {"key": "b", "value": {"boolValue": true}},
				{"key": "d", "value": {"doubleValue": 0.5}}, {"key": "raw", "value": {"bytesValue": "AP8="}}, {"key": "none"},
				{"key": "list", "value": {"arrayValue": {"values": [{"intValue": 1}, {"kvlistValue": {"values": [{"key": "k", "value": {"stringValue": ""}}]}}]}}}]},
			{"timeUnixNano": 2, "asDouble": 3, "flags": 1}, {"timeUnixNano": 3, "asDouble": "NaN"}, {"asDouble": 1.8446744073709552e19}]}},
		{"name": "latency", "histogram": {"dataPoints": [{"count": 1}, {"count": 2}]}},
		{"name": "requests", "sum": {"aggregationTemporality": 1, "dataPoints": [{"timeUnixNano": 4, "asInt": "0"}]}}]}]}]}`

func inProtobuf(t testing.TB) []byte {
	data, err := parse([]byte(inJSON))
	if err != nil {
		t.Fatal(err)
	}
	return marshalLike(nil, data)
}

func TestRows(t *testing.T) {
	const shared = `{"resource":{"host.name":"a \"b\""},"scope":"lib",`
	const load = shared + `"name":"load","unit":"1","type":"gauge","attributes":`
	want := []string{
		load + `{"i":9007199254740993,"b":true,"d":0.5,"raw":"AP8=","none":null,"list":[1,{"k":""}]},"$time":1798135200000000001,"value":1.5}`,
		load + `{},"$time":2,"value":null}`,
		load + `{},"$time":3,"value":null}`,
		load + `{},"value":1.8446744073709552e+19}`,
		"", "",
		shared + `"name":"requests","unit":"","type":"sum","temporality":"delta","attributes":{},"$time":4,"value":0}`,
	}
	for _, value := range [][]byte{[]byte(inJSON), []byte("\n " + inJSON), inProtobuf(t)} {
		rows, err := split(nil, value)
		if got := string(bytes.Join(rows, []byte("\n"))); err != nil || got != strings.Join(want, "\n") {
			t.Errorf("got %v\n%s", err, got)
		}
		part := only(value, []int{1, 6})
		if rows, _ = split(nil, part); len(rows) != 2 || string(rows[0]) != want[1] || string(rows[1]) != want[6] || isJSON(part) != isJSON(value) {
			t.Errorf("two of them are %q", part)
		}
	}
}

func TestOtherKindsAreFiltered(t *testing.T) {
	d := newTestDecoder(t)
	if n, err := d.Split(inProtobuf(t)); n != 7 || err != nil {
		t.Fatalf("%d rows, %v", n, err)
	}
	b := newRow()
	if err := d.DecodeRow(0, 0, b); err != nil || b.Numbers[0][0] != 1.5 || b.Times[0] != 1798135200000000001 {
		t.Errorf("the first row is %v at %v, %v", b.Numbers, b.Times, err)
	}
	if err := d.DecodeRow(4, 0, b); !errors.Is(err, format.ErrFiltered) {
		t.Errorf("a histogram: %v", err)
	}
}

func newTestDecoder(t testing.TB) format.Splitter {
	d, err := Records{}.NewDecoder(format.Request{Columns: []stream.Column{
		{Path: "value"}, {Path: "$time", Form: stream.Time, Unit: "ns"}, {Path: "attributes", Form: stream.Entries},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return d.(format.Splitter)
}

func newRow() *stream.Batch {
	return &stream.Batch{Numbers: [][]float64{{0}}, Texts: [][][]byte{{nil}}, Times: []int64{0}}
}

// gauge returns a record with n equal data points.
func gauge(n int, name string, attribute *common.AnyValue) []byte {
	point := &metrics.NumberDataPoint{Attributes: []*common.KeyValue{{Key: "a", Value: attribute}}}
	m := &metrics.Metric{Name: name, Data: &metrics.Metric_Gauge{Gauge: &metrics.Gauge{DataPoints: slices.Repeat([]*metrics.NumberDataPoint{point}, n)}}}
	return marshalLike(nil, &metrics.MetricsData{ResourceMetrics: []*metrics.ResourceMetrics{{ScopeMetrics: []*metrics.ScopeMetrics{{Metrics: []*metrics.Metric{m}}}}}})
}

func TestRefused(t *testing.T) {
	deep := &common.AnyValue{}
	for range maxDepth {
		deep = &common.AnyValue{Value: &common.AnyValue_ArrayValue{ArrayValue: &common.ArrayValue{Values: []*common.AnyValue{deep}}}}
	}
	ofLogs, _ := proto.Marshal(&logs.LogsData{ResourceLogs: []*logs.ResourceLogs{{ScopeLogs: []*logs.ScopeLogs{{LogRecords: []*logs.LogRecord{{TimeUnixNano: 1}}}}}}})
	for want, value := range map[string][]byte{
		"the value is not OTLP metrics: cannot parse invalid wire-format data": inProtobuf(t)[:50],
		"it has no resourceMetrics":      []byte(`{"resourceSpans": []}`),
		"logs and traces cannot be read": ofLogs,
		"recursion depth":                gauge(1, "m", deep),
		"more than 100000 data points":   gauge(maxPoints+1, "m", nil),
		"more than 64 MiB":               gauge(70, strings.Repeat("m", 1<<20), nil),
	} {
		if _, err := split(nil, value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// TestProtobufThatBeginsLikeJSON has a first message of 123 bytes, which is the code of {.
func TestProtobufThatBeginsLikeJSON(t *testing.T) {
	if value := gauge(1, strings.Repeat("m", 108), nil); !bytes.HasPrefix(value, []byte("\n{")) || !Recognize(value) {
		t.Errorf("%q is not recognized", value)
	}
}

// checkRecord checks that a record is refused, or else has a valid row for each data point that the library finds.
func checkRecord(t *testing.T, d format.Splitter, value []byte) {
	rows, err := split(nil, value)
	if n, wrong := d.Split(value); n != len(rows) || (err == nil) != (wrong == nil) {
		t.Fatalf("%q has %d rows, %v, and then %d, %v", value, len(rows), err, n, wrong)
	}
	for i, row := range rows[:min(len(rows), 10)] {
		if row == nil {
			continue
		}
		_ = d.DecodeRow(i, 0, newRow()) // its time may be wrong
		if again := (Records{}).Show(d.Only(value, []int{i})); !json.Valid(row) || len(again) != 1 || !bytes.Equal(again[0], row) {
			t.Fatalf("%q has the row %s, and alone %q", value, row, again)
		}
	}
}

func TestDamagedRecords(t *testing.T) {
	r, d, whole := rand.New(rand.NewPCG(1, 2)), newTestDecoder(t), inProtobuf(t)
	for range testsize.Seeds(1000, 100_000) {
		value := slices.Clone(whole)
		value[r.IntN(len(value))] ^= byte(1 + r.IntN(255))
		checkRecord(t, d, value)
	}
}

func FuzzMetrics(f *testing.F) {
	f.Add([]byte(inJSON))
	f.Add(inProtobuf(f))
	f.Fuzz(func(t *testing.T, value []byte) { checkRecord(t, newTestDecoder(t), value) })
}

// BenchmarkRecord reads records with ten gauges of one data point each.
func BenchmarkRecord(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	scope := &metrics.ScopeMetrics{}
	for i := range 10 {
		point := &metrics.NumberDataPoint{TimeUnixNano: 1798135200e9, Value: &metrics.NumberDataPoint_AsDouble{AsDouble: r.Float64()}}
		scope.Metrics = append(scope.Metrics, &metrics.Metric{Name: "value" + strconv.Itoa(i), Data: &metrics.Metric_Gauge{Gauge: &metrics.Gauge{DataPoints: []*metrics.NumberDataPoint{point}}}})
	}
	value := marshalLike(nil, &metrics.MetricsData{ResourceMetrics: []*metrics.ResourceMetrics{{ScopeMetrics: []*metrics.ScopeMetrics{scope}}}})
	d, batch := newTestDecoder(b), newRow()
	b.ReportAllocs()
	for b.Loop() {
		rows, _ := d.Split(value)
		for i := range rows {
			batch.Arena = batch.Arena[:0]
			if err := d.DecodeRow(i, 0, batch); err != nil {
				b.Fatal(err)
			}
		}
	}
}
