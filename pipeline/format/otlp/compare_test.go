package otlp

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
	resources "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	"google.golang.org/protobuf/encoding/protowire"
)

// This file compares the decoder with the judge, on random records and on damaged ones.

// pair is a decoder, and one of JSON for the same columns. Both last for many records.
type pair struct {
	ours  *decoder
	json  format.Decoder
	slots int
}

// requests have every form on every kind of member. Columns that often fail are apart from the others,
// or they would hide them.
var requests = []format.Request{
	{Columns: usualColumns},
	{Columns: usualColumns[1:], Open: func(path string, _ bool) (bool, bool) { return path == "value", false }},
	{Columns: []stream.Column{{Path: "attributes.a", Optional: true}}, Open: func(path string, _ bool) (bool, bool) {
		return strings.HasPrefix(path, "attributes."), path == "attributes"
	}},
	inSlots("value", stream.Number, "value", stream.Rest, "value", stream.Key, "value", stream.Presence, "$record.value", stream.Seconds, "value", stream.Float,
		"start_time", stream.Number, "start_time", stream.Rest, "$time", stream.Number, "$time", stream.Key, "$key", stream.Text),
	inSlots("monotonic", stream.Boolean, "temporality", stream.Text, "type", stream.Key, "scope", stream.Text, "unit", stream.Key, "other", stream.Number,
		"attributes.le", stream.Presence, "resource.host.name", stream.Text, "attributes.b.a", stream.Presence, "attributes.a[0]", stream.Presence),
	inSlots("attributes.a", stream.Number, "value", stream.Time),
	inSlots("attributes.a", stream.Key, "start_time", stream.Time),
	inSlots("attributes.b[*]", stream.Number),
	inSlots("attributes.b", stream.Time, "resource.a", stream.Text),
	inSlots("value", stream.Text, "start_time.x", stream.Number),
	inSlots("value", stream.Boolean),
	inSlots("$time", stream.Entries),
}

// inSlots takes the path and the form of each column.
func inSlots(columns ...any) (r format.Request) {
	for c := range slices.Chunk(columns, 2) {
		r.Columns = append(r.Columns, stream.Column{Path: c[0].(string), Form: c[1].(stream.Form), Slot: len(r.Columns), Unit: "ns"})
	}
	return r
}

func newPairs(t testing.TB) (all []pair) {
	for _, r := range requests {
		for _, histograms := range []bool{false, true} {
			ours, err := Records{histograms}.newDecoder(r)
			theirs, wrong := plainjson.NewDecoder(r)
			if err != nil || wrong != nil {
				t.Fatal(err, wrong)
			}
			all = append(all, pair{ours, theirs, len(r.Columns)})
		}
	}
	return all
}

// compare checks that a record has the judge's rows, or its error. It reports whether there are rows.
func (p pair) compare(t *testing.T, value []byte) bool {
	rows, err := p.ours.Split(value)
	want, wantErr := judged(value, p.ours.histograms)
	if err == nil && wantErr != nil && strings.Contains(wantErr.Error(), "UTF-8") { // the judge cannot read such a record
		want, wantErr = p.ownRows(), nil
	}
	// The decoder parses a copy in which invalid bytes are replaced, so its syntax errors can quote another character.
	if err != nil && wantErr != nil && isJSON(value) && !utf8.Valid(value) {
		wantErr = err
	}
	if rows != len(want) || fmt.Sprint(err) != fmt.Sprint(wantErr) && !strings.Contains(fmt.Sprint(wantErr), "UTF-8") {
		t.Fatalf("%q has %d rows, %v; want %d, %v", value, rows, err, len(want), wantErr)
	}
	for i := range want {
		got, other := newRow(p.slots), newRow(p.slots)
		err, wantErr = p.ours.DecodeRow(i, 0, got), format.ErrFiltered
		if want[i] != nil {
			_, wantErr = p.json.DecodeRun(want[i:i+1], 0, other)
		}
		if !sameError(err, wantErr) || err == nil && !sameRow(got, other) {
			t.Fatalf("row %d of %q, %s\nis   %v %q %v, %v\nwant %v %q %v, %v", i, value, want[i], got.Numbers, got.Texts, got.Times, err, other.Numbers, other.Texts, other.Times, wantErr)
		}
	}
	return rows > 0
}

func (p pair) ownRows() (all [][]byte) {
	for _, r := range p.ours.rows {
		if all = append(all, nil); r.isRead() {
			all[len(all)-1] = r.appendJSON(nil)
		}
	}
	return all
}

// sameError allows for messages that quote a string as it is written, which is with other escapes.
func sameError(a, b error) bool {
	return errors.Is(a, b) || a != nil && b != nil && (a.Error() == b.Error() || strings.Contains(a.Error(), `\\`) || strings.Contains(b.Error(), `\\`))
}

func sameRow(a, b *stream.Batch) bool {
	number := func(x, y []float64) bool {
		return math.Float64bits(x[0]) == math.Float64bits(y[0]) || math.IsNaN(x[0]) && math.IsNaN(y[0])
	}
	text := func(x, y [][]byte) bool { return bytes.Equal(x[0], y[0]) && (x[0] == nil) == (y[0] == nil) }
	return a.Times[0] == b.Times[0] && slices.EqualFunc(a.Numbers, b.Numbers, number) && slices.EqualFunc(a.Texts, b.Texts, text)
}

// checkOnly checks that a row of a record is the same in a dead letter.
func checkOnly(t *testing.T, value []byte, choice int) {
	all := Records{true}.Show(value)
	if len(all) == 0 {
		return
	}
	row := all[choice%len(all)]
	again := Records{true}.Show(only(value, []int{choice % len(all)}, true))
	if !json.Valid(row) || !slices.ContainsFunc(again, func(r []byte) bool { return bytes.Equal(r, row) }) || len(again) > 1 && !bytes.Contains(again[0], []byte("_count")) {
		t.Fatalf("%q has the row %s, and alone %q", value, row, again)
	}
}

func TestSameRowsAsTheJudge(t *testing.T) {
	r, pairs, n, valid := rand.New(rand.NewPCG(1, 2)), newPairs(t), testsize.Seeds(1500, 30_000), 0
	for i := range n {
		p, value := pairs[i%len(pairs)], drawRecord(r)
		if !p.compare(t, value) {
			t.Fatalf("%q is refused", value)
		}
		if value = damage(r, value, metricsData); p.compare(t, value) {
			valid++
		}
		if i%8 == 0 {
			checkOnly(t, value, i/8)
		}
	}
	if t.Logf("%d of %d damaged records are still valid", valid, n); valid < n/10 || valid > n*9/10 {
		t.Error("want both valid and invalid ones")
	}
}

func TestUsualRecordsNeedNoLibrary(t *testing.T) {
	r, all := rand.New(rand.NewPCG(3, 4)), reader{histograms: true}
	for range 200 {
		if value := drawRecord(r); all.readUsual(value) != nil {
			t.Fatalf("%q is left to the library", value)
		}
	}
}

func FuzzMetrics(f *testing.F) {
	f.Add([]byte(inJSON))
	f.Add([]byte("{\"resourceMetrics\": [\x80"))
	f.Add(inProtobuf(f))
	r := rand.New(rand.NewPCG(5, 6))
	for range 10 {
		f.Add(drawRecord(r))
	}
	pairs := newPairs(f)
	f.Fuzz(func(t *testing.T, value []byte) {
		if len(value) > 4096 { // the judge has no limits
			return
		}
		for _, p := range pairs {
			p.compare(t, value)
		}
		checkOnly(t, value, len(value))
	})
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// some draws from least to least+1 things.
func some[T any](r *rand.Rand, least int, draw func() T) (all []T) {
	for range least + r.IntN(2) {
		all = append(all, draw())
	}
	return all
}

func attribute(key, text string) *common.KeyValue {
	return &common.KeyValue{Key: key, Value: &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: text}}}
}

func ofHost(name string, scopes ...*metrics.ScopeMetrics) *metrics.ResourceMetrics {
	return &metrics.ResourceMetrics{Resource: &resources.Resource{Attributes: []*common.KeyValue{attribute("host.name", name)}}, ScopeMetrics: scopes}
}

func drawDouble(r *rand.Rand) float64 {
	return pick(r, r.NormFloat64(), r.NormFloat64()*1e19, 0, math.Copysign(0, -1), 7, 1e-9, 1<<53, 1<<63, 1798135200e9, math.NaN(), math.Inf(1))
}

func drawWhole(r *rand.Rand) uint64 {
	return pick(r, 0, 3, 1798135200e9+r.Uint64N(1e9), 1798135200e9, 1798135200, r.Uint64())
}

func drawAttributes(r *rand.Rand, depth int) []*common.KeyValue {
	return some(r, r.IntN(2), func() *common.KeyValue {
		return &common.KeyValue{Key: pick(r, "a", "a", "b", "b.a", "le", ""), Value: drawValue(r, depth)}
	})
}

func drawValue(r *rand.Rand, depth int) *common.AnyValue {
	v := &common.AnyValue{}
	switch r.IntN(10 - 2*min(depth, 1)) {
	case 0:
		return pick(r, nil, v)
	case 1:
		v.Value = &common.AnyValue_BoolValue{BoolValue: r.IntN(2) == 0}
	case 2:
		v.Value = &common.AnyValue_IntValue{IntValue: int64(drawWhole(r))}
	case 3:
		v.Value = &common.AnyValue_DoubleValue{DoubleValue: drawDouble(r)}
	case 4:
		v.Value = &common.AnyValue_BytesValue{BytesValue: []byte{0, 255}}
	case 8:
		v.Value = &common.AnyValue_ArrayValue{ArrayValue: &common.ArrayValue{Values: some(r, 1, func() *common.AnyValue { return drawValue(r, depth+r.IntN(2)) })}}
	case 9:
		v.Value = &common.AnyValue_KvlistValue{KvlistValue: &common.KeyValueList{Values: drawAttributes(r, depth+r.IntN(2))}}
	default:
		return attribute("", pick(r, "idle", "", "12", "é\u2028 \"q\"\\\n", strings.Repeat("long", 40))).Value
	}
	return v
}

func drawExemplars(r *rand.Rand) []*metrics.Exemplar {
	return some(r, -r.IntN(2), func() *metrics.Exemplar {
		return &metrics.Exemplar{FilteredAttributes: drawAttributes(r, 1), TraceId: []byte{1}}
	})
}

func drawNumberPoints(r *rand.Rand) []*metrics.NumberDataPoint {
	return some(r, 1, func() *metrics.NumberDataPoint {
		p := &metrics.NumberDataPoint{
			Attributes: drawAttributes(r, 0), StartTimeUnixNano: drawWhole(r), TimeUnixNano: drawWhole(r), Exemplars: drawExemplars(r), Flags: pick[uint32](r, 0, 0, 0, 1, 2),
		}
		if n := r.IntN(9); n < 4 {
			p.Value = &metrics.NumberDataPoint_AsInt{AsInt: int64(drawWhole(r))}
		} else if n < 8 {
			p.Value = &metrics.NumberDataPoint_AsDouble{AsDouble: drawDouble(r)}
		}
		return p
	})
}

func drawMetric(r *rand.Rand) *metrics.Metric {
	m := &metrics.Metric{Name: pick(r, "m", "m_count", "n"), Unit: pick(r, "", "s"), Description: pick(r, "", "what"), Metadata: drawAttributes(r, 1)}
	counts, total, flags := metrics.AggregationTemporality(r.IntN(4)), pick(r, nil, new(drawDouble(r))), pick[uint32](r, 0, 0, 1)
	switch r.IntN(7) {
	case 0:
		m.Data = &metrics.Metric_Histogram{Histogram: &metrics.Histogram{AggregationTemporality: counts, DataPoints: []*metrics.HistogramDataPoint{{
			Attributes: drawAttributes(r, 0), StartTimeUnixNano: drawWhole(r), TimeUnixNano: drawWhole(r), Count: drawWhole(r), Sum: total, Flags: flags, Exemplars: drawExemplars(r),
			BucketCounts: some(r, r.IntN(3), func() uint64 { return drawWhole(r) }), ExplicitBounds: some(r, r.IntN(2), func() float64 { return drawDouble(r) }),
		}}}}
	case 1:
		m.Data = &metrics.Metric_ExponentialHistogram{ExponentialHistogram: &metrics.ExponentialHistogram{AggregationTemporality: counts, DataPoints: []*metrics.ExponentialHistogramDataPoint{{
			Attributes: drawAttributes(r, 0), TimeUnixNano: drawWhole(r), Count: drawWhole(r), Sum: total, Flags: flags, Scale: 3, ZeroCount: 1, Exemplars: drawExemplars(r),
			Positive: &metrics.ExponentialHistogramDataPoint_Buckets{Offset: -1, BucketCounts: []uint64{1, 300}},
		}}}}
	case 2:
		m.Data = &metrics.Metric_Summary{Summary: &metrics.Summary{DataPoints: []*metrics.SummaryDataPoint{{
			Attributes: drawAttributes(r, 0), TimeUnixNano: drawWhole(r), Count: drawWhole(r), Sum: drawDouble(r), Flags: flags,
			QuantileValues: []*metrics.SummaryDataPoint_ValueAtQuantile{{Quantile: 0.5, Value: 1}},
		}}}}
	case 3, 4:
		m.Data = &metrics.Metric_Gauge{Gauge: &metrics.Gauge{DataPoints: drawNumberPoints(r)}}
	default:
		m.Data = &metrics.Metric_Sum{Sum: &metrics.Sum{AggregationTemporality: counts, IsMonotonic: r.IntN(2) == 0, DataPoints: drawNumberPoints(r)}}
	}
	return m
}

func drawRecord(r *rand.Rand) []byte {
	drawScope := func() *metrics.ScopeMetrics {
		named := &common.InstrumentationScope{Name: pick(r, "lib", "s"), Version: "1", Attributes: drawAttributes(r, 1)}
		return &metrics.ScopeMetrics{Scope: pick(r, nil, named), Metrics: some(r, 1, func() *metrics.Metric { return drawMetric(r) })}
	}
	return marshal(&metrics.MetricsData{ResourceMetrics: some(r, 1, func() *metrics.ResourceMetrics {
		of := ofHost(pick(r, "a", "b"), some(r, 1, drawScope)...)
		of.Resource.Attributes = append(of.Resource.Attributes, drawAttributes(r, 0)...)
		of.Resource.EntityRefs = some(r, -r.IntN(2), func() *common.EntityRef { return &common.EntityRef{Type: "host"} })
		of.Resource = pick(r, of.Resource, of.Resource, nil)
		return of
	})})
}

// damage changes one message in a record, at any depth, and keeps the lengths around it right. Some
// changes leave valid Protobuf: fields that come twice, in another order, or under another tag.
func damage(r *rand.Rand, message []byte, of kind) []byte {
	var all [][]byte
	var inner []fields
	for f := (fields{message: message}); f.next(); {
		if all = append(all, message[f.start:f.end]); f.kindIn(of) >= flat {
			inner = append(inner, f)
		}
	}
	if len(inner) > 0 && r.IntN(7) > 0 {
		f := pick(r, inner...)
		changed := protowire.AppendBytes(protowire.AppendVarint(nil, f.tag), damage(r, f.bytes(), f.kindIn(of)))
		return slices.Concat(message[:f.start], changed, message[f.end:])
	}
	strange := [][]byte{{0x7b, 0x08, 1, 0x7c}, {0xa0, 0x06, 1}, {0x31, 1, 0, 0, 0, 0, 0, 0, 0}, {0x8a, 0x00, 0x80, 0x00}, {0x3d, 1, 2, 3, 4}, {0x2a, 0}, {0x3a, 0}, {0}}
	switch choice := r.IntN(8); {
	case choice == 0 || len(all) == 0:
		all = slices.Insert(all, r.IntN(len(all)+1), pick(r, strange...))
	case choice == 1:
		all = append(all, pick(r, all...))
	case choice == 2:
		r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	case choice == 3:
		return message[:r.IntN(len(message))]
	case choice == 4:
		i := r.IntN(len(all))
		all[i] = slices.Concat([]byte{byte(r.IntN(13))<<3 | all[i][0]&7}, all[i][1:])
	default:
		message = slices.Clone(message)
		message[r.IntN(len(message))] ^= 1 << r.IntN(8)
		return message
	}
	return slices.Concat(all...)
}
