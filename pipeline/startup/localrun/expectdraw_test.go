package localrun_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file draws the specs, the conditions and the records of TestExpectInEveryFormat.

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// family has the records that one topic can mix. With a registry, nearly each of them has a writer schema of its own.
type family struct {
	name     string
	format   spec.Format
	field    string // the path of the field whose shape varies
	number   string // an expression that is a number in ordinary records
	roles    []role
	shapes   []testkit.Shape
	registry *localrun.Registry
	written  map[testkit.Shape]*written
}

// moreRoles come in addition to those of TestEveryShapeInEveryRole. Most leave x to the conditions or to operations.
var moreRoles = []role{
	{},
	{source: "time: {field: ~at, unit: s}"},
	{source: `where: "~v > 1"`},
	{pipeline: "operations: [count, sum]"},
	{source: "exclude_fields: ~x", pipeline: "operations: sum"},
	{pipeline: `aggregates: {a: "first(~x ?? ~v)", b: "max_by(~x, ~v)", c: "collect_list(~x, 3)"}`},
}

// bareRoles are for records that are a single value.
var bareRoles = []role{
	{pipeline: "aggregates: {a: count()}"},
	{pipeline: "operations: [count, sum]"},
	{pipeline: "aggregates: {a: sum(value)}"},
	{pipeline: "aggregates: {a: last(value)}"},
	{pipeline: "aggregates: {a: sum(number(value))}"},
	{pipeline: "group_by: value, aggregates: {a: count()}"},
	{source: `where: 'value != "a"'`, pipeline: "operations: sum"},
	{source: `derive: {d: 'number(split(value, " ", 1))'}`, pipeline: "operations: sum"},
}

func families() []*family {
	all := []*family{
		bareFamily("text", spec.FormatText, `"a"`, `"a 2"`, `"N/A"`, `"true"`, `" "`, `"2026-12-25T09:00:00Z"`, `"{\"y\":1}"`, `0`, `-1`, `2.5`),
		bareFamily("bare", spec.FormatJSON, `"a"`, `"2"`, `true`, `0`, `-1`, `2.5`, `[1]`, `{}`, `{"value":1}`, `{"value":"a"}`),
	}
	for _, shape := range testkit.Shapes() {
		name := string(shape.Format) + shape.File
		if all[len(all)-1].name != name {
			all = append(all, objectFamily(name, shape.Format))
		}
		f := all[len(all)-1]
		f.shapes = append(f.shapes, shape)
	}
	for _, f := range all {
		f.registry = localrun.NewRegistry()
		f.written = map[testkit.Shape]*written{}
	}
	return all
}

func bareFamily(name string, format spec.Format, values ...string) *family {
	f := &family{name: name, format: format, field: "value", number: "$partition", roles: bareRoles}
	for _, value := range values {
		f.shapes = append(f.shapes, testkit.Shape{Name: value, Format: format, Value: value, Record: value})
	}
	return f
}

func objectFamily(name string, format spec.Format) *family {
	prefix := map[spec.Format]string{spec.FormatOTLP: "attributes."}[format]
	f := &family{name: name, format: format, field: prefix + "x", number: prefix + "v", roles: slices.Repeat(moreRoles, 4)}
	for _, r := range roles {
		isRefused := strings.Contains(r.source, "within") && (format == spec.FormatInflux || format == spec.FormatOTLP)
		if !isRefused && !strings.Contains(r.pipeline, "from:") {
			f.roles = append(f.roles, r)
		}
	}
	return f
}

// In these expressions, X stands for a field and V for a number.
var (
	conditionForms = []string{
		"X >= 0", "(X ?? 0) >= 0", "X != nil", "X == nil", `X == "a"`, `(X ?? "a") != ""`, "X", "not (X ?? false)",
		"number(X) > 0", "len(X) > 0", "X in [0, 1]", "X % 2 == 0", "X == V", "epoch(X) > 0", "hour(X) == 9", "X < $time + 1",
		"V != 2", "V != 2 or X > 0", `V != 2 and lower(X) != "a"`, `string(X) != "0"`,
	}
	derivedForms = []string{"X", "X ?? V", "number(X)", "X * 2", "lower(X)", "X != nil", "V + 1"}
)

// drawSpec returns a spec without expect, and conditions for it. Each record has groups of its own, by the header record.
func (f *family) drawSpec(t *testing.T, r *rand.Rand) (p spec.Pipeline, conditions []string) {
	p = testkit.Parsed(t, "pipelines:\n"+oneOf(r, f.roles...).text(0, f.format)).Spec
	p.Sink.Format = oneOf(r, spec.FormatAvro, spec.FormatAvro, spec.FormatJSON, spec.FormatInflux)
	p.GroupBy = append(slices.Clone(p.GroupBy), "$header.record")
	p.Sources = slices.Clone(p.Sources)
	source := &p.Sources[0]

	x := f.field
	fields := []string{x, x, x, x, x, x + ".y", x + "[0]", x + "x", "$key", "$key.x", "$header.x", "$header.none"}
	number := f.number
	if source.Within != "" {
		fields = append(fields, "y", "y", "y", "y", "$record.x")
		number = "$record.v"
	}
	if number != "$partition" && r.IntN(2) == 0 { // This tells the rows of one record apart.
		source.Derive = append(slices.Clone(source.Derive), spec.Named{Name: "row", Text: number + " + 0"})
		p.GroupBy = append(p.GroupBy, "row")
	}
	expression := func(forms []string) string {
		return strings.NewReplacer("X", oneOf(r, fields...), "V", number).Replace(oneOf(r, forms...))
	}
	switch r.IntN(5) {
	case 0:
		source.Derive = append(slices.Clone(source.Derive), spec.Named{Name: "e", Text: expression(derivedForms)})
		fields = []string{"e", "e", x}
	case 1:
		table := lookup.Of("m.csv", []string{"id", "price", "site"}, []string{"a", "2", "a"}, []string{"0", "", "b"}, []string{"1", "-1", ""})
		source.Lookups = []spec.Lookup{{Name: "m", Key: []spec.LookupKey{{Column: "id", Field: oneOf(r, x, "$header.x")}}, Table: table}}
		fields = []string{"m.price", "m.site", x}
		if r.IntN(2) == 0 {
			p.Aggregates = append(slices.Clone(p.Aggregates), spec.Named{Name: "price", Text: oneOf(r, "sum", "last") + "(m.price)"})
		}
	}
	for range oneOf(r, 1, 1, 2, 3) {
		conditions = append(conditions, expression(conditionForms))
	}
	return p, conditions
}

// These turn a shape into one in which x is absent, and into one in which v is 2.
var (
	renamesX = strings.NewReplacer(`"x"`, `"z"`, " x = ", " z = ", " x=", " z=", ",x=", ",z=")
	raisesV  = strings.NewReplacer(`"v":1`, `"v":2`, "v=1", "v=2", `{"intValue":"1"}`, `{"intValue":"2"}`)
)

func (f *family) drawValue(t *testing.T, r *rand.Rand) *written {
	shape := oneOf(r, f.shapes...)
	if r.IntN(8) == 0 {
		shape.Schema = renamesX.Replace(shape.Schema)
		shape.Record = renamesX.Replace(shape.Record)
	}
	if r.IntN(2) == 0 {
		shape.Record = raisesV.Replace(shape.Record)
	}
	if f.written[shape] == nil {
		f.written[shape] = writeTo(t, f.registry, shape)
	}
	return f.written[shape]
}

// drawnRecord is a record with the values that were put together for it, each of which could be a record by itself.
type drawnRecord struct {
	kgo.Record
	parts []*written
}

// drawRecords repeats a few values, so that decoders also get runs of records with the same schema.
func (f *family) drawRecords(t *testing.T, r *rand.Rand) []drawnRecord {
	values := make([]*written, 1+r.IntN(12))
	for i := range values {
		values[i] = f.drawValue(t, r)
	}
	all := make([]drawnRecord, 16)
	for i := range all {
		record := &all[i]
		record.parts = []*written{oneOf(r, values...)}
		record.Value = record.parts[0].value
		if join, canJoin := joins[f.name]; canJoin && r.IntN(4) == 0 {
			record.parts = append(record.parts, oneOf(r, values...))
			record.Value = fmt.Appendf(nil, oneOf(r, join...), record.Value, record.parts[1].value)
			record.Value = bytes.Replace(record.Value, []byte(betweenExports), []byte(","), 1)
		}
		other := oneOf(r, values...)
		record.Key = oneOf(r, nil, other.value, other.value, []byte(other.Value), make([]byte, 8), []byte(`{"x":1}`), []byte("\xff"))
		record.Headers = []kgo.RecordHeader{
			{Key: "record", Value: []byte(strconv.Itoa(i))},
			{Key: "x", Value: oneOf(r, nil, []byte(other.Value), []byte("a"), []byte("1"), []byte("\xff"))},
		}
	}
	return all
}

// betweenExports is the end of a record of OTLP and the start of the next. A comma in its place makes them one.
const betweenExports = `]}{"resourceMetrics":[`

// joins has the ways in which a family can put two values into one record.
var joins = map[string][]string{"json": {"[%s,%s]", "%s\n%s"}, "influx": {"%s\n%s"}, "otlp": {"%s%s"}}
