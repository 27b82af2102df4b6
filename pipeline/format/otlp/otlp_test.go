package otlp

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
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
		{"name": "latency", "unit": "s", "histogram": {"aggregationTemporality": 2, "dataPoints": [
			{"startTimeUnixNano": 4, "timeUnixNano": 5, "count": 7, "sum": 9.5, "explicitBounds": [0.25, 1e6], "bucketCounts": [1, 2, 4]}]}},
		{"name": "pause", "summary": {"dataPoints": [{"count": 2, "quantileValues": [{"quantile": 0.5, "value": 1}]}]}},
		{"name": "requests", "sum": {"aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [{"startTimeUnixNano": 3, "timeUnixNano": 4, "asInt": "0"}]}}]}]}]}`

func inProtobuf(t testing.TB) []byte {
	value, err := toUsual([]byte(inJSON))
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func marshal(m proto.Message) []byte {
	value, err := proto.Marshal(m)
	if err != nil {
		panic(err)
	}
	return value
}

func shown(o Records, value []byte) string { return string(bytes.Join(o.Show(value), []byte("\n"))) }

func TestRows(t *testing.T) {
	const shared = `{"resource":{"host.name":"a \"b\""},"scope":"lib","name":`
	const load = shared + `"load","unit":"1","type":"gauge","attributes":`
	const latency = `","unit":"s","type":"histogram","temporality":"cumulative","monotonic":true,"attributes":`
	const pause = `","unit":"","type":"summary","temporality":"cumulative","monotonic":true,"attributes":{},"value":`
	want := []string{
		load + `{"i":9007199254740993,"b":true,"d":0.5,"raw":"AP8=","none":null,"list":[1,{"k":""}]},"$time":1798135200000000001,"value":1.5}`,
		load + `{},"$time":2,"value":null}`,
		load + `{},"$time":3,"value":null}`,
		load + `{},"value":1.8446744073709552e+19}`,
		shared + `"latency_count` + latency + `{},"start_time":4,"$time":5,"value":7}`,
		shared + `"latency_sum` + latency + `{},"start_time":4,"$time":5,"value":9.5}`,
		shared + `"latency_bucket` + latency + `{"le":"0.25"},"start_time":4,"$time":5,"value":1}`,
		shared + `"latency_bucket` + latency + `{"le":"1000000"},"start_time":4,"$time":5,"value":3}`,
		shared + `"latency_bucket` + latency + `{"le":"+Inf"},"start_time":4,"$time":5,"value":7}`,
		shared + `"pause_count` + pause + `2}`,
		shared + `"pause_sum` + pause + `0}`,
		shared + `"requests","unit":"","type":"sum","temporality":"delta","monotonic":true,"attributes":{},"start_time":3,"$time":4,"value":0}`,
	}
	for _, value := range [][]byte{[]byte(inJSON), []byte("\n " + inJSON), inProtobuf(t)} {
		for _, c := range []struct {
			histograms bool
			only       []int
			want       []string
		}{
			{true, nil, want},
			{false, nil, slices.Concat(want[:4], want[11:])},
			{false, []int{1, 6}, []string{want[1], want[11]}},
			{true, []int{3, 5, 6}, want[3:9]},
		} {
			part := value
			if c.only != nil {
				part = only(value, c.only, c.histograms)
			}
			if got := shown(Records{c.histograms}, part); got != strings.Join(c.want, "\n") || isJSON(part) != isJSON(value) {
				t.Errorf("with histograms: %v, the rows %v of %.20q are\n%s", c.histograms, c.only, value, got)
			}
		}
	}
}

func TestOtherKindsAreFiltered(t *testing.T) {
	d := newTestDecoder(t, Records{})
	if n, err := d.Split(inProtobuf(t)); n != 7 || err != nil {
		t.Fatalf("%d rows, %v", n, err)
	}
	b := newRow(4)
	if err := d.DecodeRow(0, 0, b); err != nil || b.Numbers[0][0] != 1.5 || b.Times[0] != 1798135200000000001 {
		t.Errorf("the first row is %v at %v, %v", b.Numbers, b.Times, err)
	}
	if err := d.DecodeRow(4, 0, b); !errors.Is(err, format.ErrFiltered) {
		t.Errorf("a histogram: %v", err)
	}
}

// usualColumns are those of a spec that says nothing but the format.
var usualColumns = []stream.Column{
	{Path: "value", Optional: true}, {Path: "$time", Form: stream.Time, Unit: "ns"},
	{Path: "name", Form: stream.Key}, {Path: "attributes", Form: stream.Entries, Slot: 1}, {Path: "resource", Form: stream.Entries, Slot: 2},
}

func newTestDecoder(t testing.TB, o Records, columns ...stream.Column) *decoder {
	if columns == nil {
		columns = usualColumns
	}
	d, err := o.newDecoder(format.Request{Columns: columns})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// newRow returns a batch of one row.
func newRow(slots int) *stream.Batch {
	b := &stream.Batch{Times: []int64{7}, Arena: []byte{}}
	for range slots {
		b.Numbers, b.Texts = append(b.Numbers, []float64{-1}), append(b.Texts, [][]byte{[]byte("stale")})
	}
	return b
}

func TestBytesThatAreNotUTF8AreSpeltOut(t *testing.T) {
	damage := strings.NewReplacer("raw", "r\xff\xfe", "lib", "é\xe9", "load", "lo\xe2\x82", "host", "\uFFFD\x80")
	spell := strings.NewReplacer("raw", `r\\xff\\xfe`, "lib", `é\\xe9`, "load", `lo\\xe2\\x82`, "host", "\uFFFD"+`\\x80`)
	for _, whole := range [][]byte{[]byte(inJSON), inProtobuf(t)} {
		flawed := []byte(damage.Replace(string(whole)))
		want := spell.Replace(shown(Records{true}, whole))
		if got := shown(Records{true}, flawed); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
		firstRow, _, _ := strings.Cut(want, "\n")
		if got := shown(Records{true}, only(flawed, []int{0}, true)); got != firstRow {
			t.Errorf("the dead letter of the first row has %s", got)
		}
		decodeAll(t, newTestDecoder(t, Records{true}, usualColumns[2:]...), flawed, newRow(3))
	}
}

// gauges returns a record with n equal data points.
func gauges(n int, name string, value *common.AnyValue) []byte {
	point := &metrics.NumberDataPoint{Attributes: []*common.KeyValue{{Key: "a", Value: value}}}
	m := &metrics.Metric{Name: name, Data: &metrics.Metric_Gauge{Gauge: &metrics.Gauge{DataPoints: slices.Repeat([]*metrics.NumberDataPoint{point}, n)}}}
	return marshal(&metrics.MetricsData{ResourceMetrics: []*metrics.ResourceMetrics{{ScopeMetrics: []*metrics.ScopeMetrics{{Metrics: []*metrics.Metric{m}}}}}})
}

// withResource gives a record a resource with an attribute of some size.
func withResource(value []byte, size int) []byte {
	data, _ := parse(value)
	data.ResourceMetrics[0] = ofHost(strings.Repeat("h", size), data.ResourceMetrics[0].ScopeMetrics[0])
	return marshal(data)
}

func TestLargeResourceIsNotCopiedForAllRows(t *testing.T) {
	const size = 300_000
	value := withResource(gauges(1000, "m", nil), size)
	decodeAll(t, newTestDecoder(t, Records{}, usualColumns[2:]...), value, newRow(3))
	if n := len(Records{}.Show(value)); n != maxRowBytes/size+1 {
		t.Errorf("%d rows are shown", n)
	}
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
		"recursion depth":                gauges(1, "m", deep),
		"more than 100000 data points":   gauges(maxRows+1, "m", nil),
		"more than 512 MiB":              withResource(gauges(2000, "m", nil), 300_000),
		"more than 64 MiB":               gauges(70, strings.Repeat("m", 1<<20), nil),
	} {
		if _, err := newTestDecoder(t, Records{}).Split(value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// TestProtobufThatBeginsLikeJSON has a first message of 123 bytes, which is the code of {.
func TestProtobufThatBeginsLikeJSON(t *testing.T) {
	if value := gauges(1, strings.Repeat("m", 108), nil); !bytes.HasPrefix(value, []byte("\n{")) || !Recognize(value) {
		t.Errorf("%q is not recognized", value)
	}
}

// collected returns a batch of a collector: 20 hosts, each with 10 metrics of 10 series.
func collected(r *rand.Rand) []byte {
	data := &metrics.MetricsData{}
	for host := range 20 {
		s := &metrics.ScopeMetrics{Scope: &common.InstrumentationScope{Name: "hostmetrics"}}
		for name := range 10 {
			g := &metrics.Gauge{}
			for cpu := range 10 {
				g.DataPoints = append(g.DataPoints, &metrics.NumberDataPoint{
					Attributes:        []*common.KeyValue{attribute("cpu", "cpu"+strconv.Itoa(cpu)), attribute("state", "idle")},
					StartTimeUnixNano: 1798130000e9, TimeUnixNano: 1798135200e9, Value: &metrics.NumberDataPoint_AsDouble{AsDouble: r.Float64()},
				})
			}
			s.Metrics = append(s.Metrics, &metrics.Metric{Name: "system.cpu." + strconv.Itoa(name), Data: &metrics.Metric_Gauge{Gauge: g}})
		}
		data.ResourceMetrics = append(data.ResourceMetrics, ofHost("host-"+strconv.Itoa(host), s))
	}
	return marshal(data)
}

func decodeAll(t testing.TB, d *decoder, value []byte, b *stream.Batch) {
	rows, _ := d.Split(value)
	for i := range max(rows, 1) {
		b.Arena = b.Arena[:0]
		if err := d.DecodeRow(i, 0, b); err != nil {
			t.Fatal(err)
		}
	}
}

func TestKnownSeriesAllocateNothing(t *testing.T) {
	d, b, value := newTestDecoder(t, Records{}), newRow(3), collected(rand.New(rand.NewPCG(1, 2)))
	if n := testing.AllocsPerRun(3, func() { decodeAll(t, d, value, b) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkRecord reads records of 2,000 data points.
func BenchmarkRecord(b *testing.B) {
	d, batch, value := newTestDecoder(b, Records{}), newRow(3), collected(rand.New(rand.NewPCG(1, 2)))
	for b.Loop() {
		decodeAll(b, d, value, batch)
	}
}
