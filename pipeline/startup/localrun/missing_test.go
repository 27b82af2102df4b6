package localrun

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// These tests compare a spec that sets missing with one that does not, and whose records have null in those places.

// measurement is a record, whose values are nil, a bool, a float64, or a slice of these. a and b are doubles, f is a float, n is
// a counter and on is a boolean. w, fs and flags are arrays of doubles, floats and booleans. The group g and the id also
// have copies, which are never null, and by which the spec without missing tells the records apart.
type measurement map[string]any

// declaration is a setting of missing, together with a second implementation of it.
type declaration struct {
	setting string
	numbers func(field string) []float64
}

var declarations = []declaration{
	{`[-9999, 9.9e37, .inf]`, func(string) []float64 { return []float64{-9999, 9.9e37, math.Inf(1)} }},
	{`[0, 1, "-inf"]`, func(string) []float64 { return []float64{0, 1, math.Inf(-1)} }},
	{`{"?": -9999, "f*": [9.9e37, 0], a: 1, "w[*]": 1, value: [1, -9999]}`, func(field string) []float64 {
		return map[string][]float64{
			"a": {-9999, 1}, "b": {-9999}, "n": {-9999}, "g": {-9999}, "f": {-9999, 9.9e37, 0}, "fs": {9.9e37, 0}, "w": {-9999, 1}, "value": {1, -9999},
		}[field]
	}},
}

func drawMeasurement(r *rand.Rand, count int, hasInfinity bool) measurement {
	odd := []float64{-9999, -9999, 9.9e37, 0, 1}
	if hasInfinity {
		odd = append(odd, math.Inf(1), math.Inf(-1))
	}
	number := func() any {
		if r.IntN(3) == 0 {
			return odd[r.IntN(len(odd))]
		}
		return float64(r.IntN(400)-100) / 4
	}
	boolean := func() any { return r.IntN(2) == 0 }
	array := func(element func() any) []any {
		all := []any{}
		for range r.IntN(5) {
			all = append(all, element())
		}
		return all
	}
	group := []float64{-9999, 0, 7}[r.IntN(3)]
	id := float64(count)
	counter := float64(count)
	if r.IntN(5) == 0 {
		id = -9999
	}
	if r.IntN(5) == 0 {
		counter = -9999
	}
	return measurement{
		"a": number(), "b": number(), "f": number(), "n": counter, "on": boolean(), "g": group, "g_copy": group, "id": id, "id_copy": id,
		"w": array(number), "fs": array(number), "flags": array(boolean),
	}
}

// withNulls returns the measurement with nil in place of the declared numbers. The format calls the field a by the name nameOfA.
func (r measurement) withNulls(d declaration, nameOfA string) measurement {
	blank := func(field string, v any) any {
		if field == "a" {
			field = nameOfA
		}
		if number, ok := v.(float64); ok && !strings.HasSuffix(field, "_copy") && slices.Contains(d.numbers(field), number) {
			return nil
		}
		return v
	}
	nulled := measurement{}
	for field, v := range r {
		nulled[field] = blank(field, v)
		if array, ok := v.([]any); ok {
			elements := []any{}
			for _, element := range array {
				elements = append(elements, blank(field, element))
			}
			nulled[field] = elements
		}
	}
	return nulled
}

// asJSON writes a measurement. spell may replace each value or element, whose position is -1 outside arrays.
func (r measurement) asJSON(spell func(field string, v any, position int) any) string {
	spelled := map[string]any{}
	for field, v := range r {
		array, isArray := v.([]any)
		if !isArray {
			spelled[field] = spell(field, v, -1)
			continue
		}
		elements := []any{}
		for position, element := range array {
			elements = append(elements, spell(field, element, position))
		}
		spelled[field] = elements
	}
	text, _ := json.Marshal(spelled)
	return string(text)
}

func (r measurement) plain() string { return r.asJSON(func(_ string, v any, _ int) any { return v }) }

// quoted puts numbers in strings. An array begins with a plain number, because a glob passes over one of strings alone.
func (r measurement) quoted() string {
	return r.asJSON(func(field string, v any, position int) any {
		if _, isNumber := v.(float64); isNumber && position != 0 && slices.Contains([]string{"a", "b", "n", "w"}, field) {
			return fmt.Sprint(v)
		}
		return v
	})
}

// typed writes the data of a binary record. An array of Protobuf cannot have null, so NaN takes its place.
func (r measurement) typed() string {
	return r.asJSON(func(_ string, v any, position int) any {
		switch v {
		case nil:
			if position >= 0 {
				return "NaN"
			}
		case math.Inf(1):
			return "Infinity"
		case math.Inf(-1):
			return "-Infinity"
		}
		return v
	})
}

func (r measurement) line() string {
	var fields []string
	for _, field := range slices.Sorted(maps.Keys(r)) {
		if _, isArray := r[field].([]any); !isArray && r[field] != nil {
			fields = append(fields, fmt.Sprint(field, "=", r[field]))
		}
	}
	return "m " + strings.Join(fields, ",")
}

func (r measurement) text() string {
	if r["a"] == nil {
		return "NaN"
	}
	return fmt.Sprint(r["a"])
}

func (r measurement) dataPoint() string {
	return `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m","gauge":{"dataPoints":[{"timeUnixNano":"TIME","asDouble":"` + r.text() + `"}]}}]}]}]}`
}

const (
	avroMeasurement = `{"type":"record","name":"R","fields":[{"name":"a","type":["null","double"]},{"name":"b","type":["null","double"]},
		{"name":"f","type":["null","float"]},{"name":"n","type":["null","long"]},{"name":"on","type":"boolean"},{"name":"g","type":["null","int"]},
		{"name":"g_copy","type":"int"},{"name":"id","type":["null","int"]},{"name":"id_copy","type":"int"},
		{"name":"w","type":{"type":"array","items":"double"}},{"name":"fs","type":{"type":"array","items":"float"}},
		{"name":"flags","type":{"type":"array","items":"boolean"}}]}`
	protobufMeasurement = `syntax = "proto3"; message R { optional double a = 1; optional double b = 2; optional float f = 3; optional int64 n = 4;
		bool on = 5; optional sint32 g = 6; sint32 g_copy = 7; optional int32 id = 8; int32 id_copy = 9; repeated double w = 10;
		repeated float fs = 11; repeated bool flags = 12; }`
	describedMeasurement = `{"type":"object","properties":{"a":{"type":"number"},"b":{"type":"number"},"f":{"type":"number"},"n":{"type":"integer"},
		"on":{"type":"boolean"},"g":{"type":"integer"},"g_copy":{"type":"integer"},"id":{"type":"integer"},"id_copy":{"type":"integer"},
		"w":{"type":"array","items":{"type":"number"}},"fs":{"type":"array","items":{"type":"number"}},"flags":{"type":"array","items":{"type":"boolean"}}}}`
)

// use is a pipeline. The spec without missing has g_copy and id_copy in place of GROUP and ID, which stand wherever a
// field that identifies rows keeps its value: in the setting that names it, and in where.
type use struct{ source, rest string }

var (
	usesOfFields = []use{
		{`fields: ["*", "*[:]"], booleans: true`, `group_by: GROUP, operations: [count, min, mean, median, count_distinct], aggregates: {s: sum(g), c: count(g)}`},
		{`fields: [a, on, "w[0:2]", "w[:]", "f*[*]", "flags[:]"], map: {a: renamed}, unique: ID`, `operations: [count, max, last], aggregates: {ids: count(id)}`},
		{`where: "a == nil || b > 3", derive: {either: "a ?? b ?? -1", twice: 2 * f, gap: a - b, first: "w[0]", text: string(f)}`,
			`operations: [count, sum], aggregates: {l: last(a), d: count_distinct(b), t: last(text), truths: count_if(on), k: sum(number(b))}`},
		{`expect: "a > -9999"`, `aggregates: {m: "mean(w[*])", c: "count(w[*])", d: "count_distinct(fs[*])", p: "count_if(w[*] != nil)",
			s: "sum(flags[*])", o: sum(on), outer: sum($record.b), by: "max_by(a, b)", has: count_if(f != nil), all: "collect_list(a, 100)"}`},
		{`fields: [n]`, `series: GROUP, operations: [increase, delta], aggregates: {r: rate(n), i: integral(a)}`},
		{`where: "GROUP < 5 && ID != nil", derive: {next: g + 1}, unique: ID`, `group_by: GROUP, aggregates: {s: sum(next), c: count(g), ids: count(id)}`},
		{`where: "GROUP != nil", derive: {key: g}`, `series: GROUP, aggregates: {i: increase(n), k: min(key), l: last(g)}`},
		{`derive: {key: g}`, `group_by: key, aggregates: {s: sum(a)}`},
	}
	usesOfValue = []use{
		{`booleans: true`, `operations: [count, mean]`},
		{`where: "(value ?? 2) != 5"`, `aggregates: {s: sum(value), i: increase(value)}`},
	}
)

// wireFormat is a way to write measurements.
type wireFormat struct {
	name, source       string
	write              func(measurement) string
	schemaType, schema string
}

var wireFormats = []wireFormat{
	{name: "JSON", source: "format: json,", write: measurement.plain},
	{name: "quoted", source: "format: json,", write: measurement.quoted},
	{name: "rows", source: "format: json, within: rows,", write: func(r measurement) string {
		return fmt.Sprintf(`{"rows":[%s,%[1]s]}`, r.plain())
	}},
	{name: "line protocol", source: "format: influx,", write: measurement.line},
	{name: "text", source: "format: text,", write: measurement.text},
	{name: "OTLP", source: "format: otlp,", write: measurement.dataPoint},
	{name: "Avro", write: measurement.typed, schemaType: "AVRO", schema: avroMeasurement},
	{name: "Protobuf", write: measurement.typed, schemaType: "PROTOBUF", schema: protobufMeasurement},
	{name: "JSON Schema", write: measurement.plain, schemaType: "JSON", schema: describedMeasurement},
}

// encode returns the records of some measurements, which are 100 ms apart.
func (f wireFormat) encode(t *testing.T, schemas *Registry, measurements []measurement) (all []*kgo.Record) {
	t.Helper()
	writer := format.Writer{Append: format.AppendVerbatim}
	var header []byte
	if f.schema != "" {
		id, _ := schemas.Register(f.schemaType, f.schema, nil)
		header = slices.Clip(format.AppendHeader(nil, id))
		registered, _ := formats.Registered(f.schemaType)
		writers, err := registered.Writers(format.Writing{Schema: []byte(f.schema), Registered: true})
		if err != nil {
			t.Fatal(err)
		}
		writer = writers[0]
	}
	for i, r := range measurements {
		at := now.Add(time.Duration(i) * 100 * time.Millisecond)
		value, err := writer.Append(header, []byte(strings.Replace(f.write(r), "TIME", fmt.Sprint(at.UnixNano()), 1)))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, &kgo.Record{Topic: "a", Offset: int64(i), Value: value, Timestamp: at})
	}
	return all
}

// resultsOf returns a line for each value of each result, and one for the outcomes of the records.
func (f wireFormat) resultsOf(t *testing.T, u use, measurements []measurement) []string {
	t.Helper()
	schemas := NewRegistry()
	all := f.encode(t, schemas, measurements)
	before := fmt.Sprint(all[0].Value, all[len(all)/2].Value)
	plan := testkit.Parsed(t, fmt.Sprintf("pipelines: {p: {window: 1s, %s, source: {topics: a, exclude_fields: [g, id, '*_copy'], %s %s}}}", u.rest, f.source, u.source))
	serde := records.New(plan, []*registry.Client{schemas.Client}, nil, slog.New(slog.DiscardHandler))
	o, err := Run(t.Context(), plan, Input{Topics: []Topic{{Name: "a", Partitions: 1, Records: all}}, Serde: serde, Now: now.Add(time.Hour)})
	if err != nil || o.Bad > 0 || o.Used == 0 {
		t.Fatalf("%v: %v, %+v", u, err, o)
	}
	if fmt.Sprint(all[0].Value, all[len(all)/2].Value) != before {
		t.Errorf("%v: decoding has changed a record", u)
	}
	lines := []string{fmt.Sprintf("%+v", o.Counts)}
	sink := o.Sinks["a-aggregated"]
	for _, r := range sink.Results {
		for i, name := range sink.Names {
			lines = append(lines, fmt.Sprint(r.Start, r.Key, " ", name, " ", r.shown(i), r.arrays[i]))
		}
	}
	slices.Sort(lines)
	return lines
}

func TestMissingNumbersAreLikeNull(t *testing.T) {
	direct := strings.NewReplacer("GROUP", "g", "ID", "id")
	copied := strings.NewReplacer("GROUP", "g_copy", "ID", "id_copy")
	for i, f := range wireFormats {
		t.Run(f.name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(58, uint64(i)))
			uses, nameOfA := usesOfFields, "a"
			if f.name == "text" || f.name == "OTLP" {
				uses, nameOfA = usesOfValue, "value"
			}
			for _, d := range declarations {
				var sent, nulled []measurement
				for count := range testsize.Rounds(150, 3000) {
					sent = append(sent, drawMeasurement(r, count, f.name == "Avro" || f.name == "Protobuf"))
					nulled = append(nulled, sent[count].withNulls(d, nameOfA))
				}
				for _, u := range uses {
					got := f.resultsOf(t, use{direct.Replace(u.source) + ", missing: " + d.setting, direct.Replace(u.rest)}, sent)
					without := use{copied.Replace(u.source), copied.Replace(u.rest)}
					want := f.resultsOf(t, without, nulled)
					if !slices.Equal(got, want) {
						t.Errorf("missing: %s in %v:\ngot  %.600q\nwant %.600q", d.setting, u, firstNotIn(got, want), firstNotIn(want, got))
					}
					if d.setting == declarations[0].setting && slices.Equal(want, f.resultsOf(t, without, sent)) {
						t.Errorf("the declared numbers make no difference to %v", u)
					}
				}
			}
		})
	}
}

// firstNotIn returns the first few lines that a sorted list lacks.
func firstNotIn(lines, sorted []string) []string {
	lacking := slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		_, found := slices.BinarySearch(sorted, line)
		return found
	})
	return lacking[:min(len(lacking), 3)]
}
