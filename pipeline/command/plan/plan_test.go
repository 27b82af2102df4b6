package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// Whole pull requests are tried in cmd/aggrun: plan_test.go, and the script plan.txtar.

func TestMeaning(t *testing.T) {
	f := func(want bool, a, b string) {
		t.Helper()
		definition := func(text string) meaning {
			v := &version{Plan: testkit.Parsed(t, "pipelines: {p: {window: 1s, "+text+"}}")}
			_, definition := v.definition(column{name: "x"})
			return definition
		}
		if x, y := definition(a), definition(b); (x.digest == y.digest) != want {
			t.Errorf("%s and %s", x, y)
		}
	}
	const plain = "source: t, aggregates: {x: max(a)}"
	f(true, plain, "source: t, aggregates: {x: ' ( max( a ) )'}")
	f(true, plain, "source: {topics: t, map: {a: b}}, aggregates: {x: max(b)}")
	f(false, plain, "source: {topics: t, map: {b: a}}, aggregates: {x: max(a)}")
	const derived = "source: {topics: t, derive: {d: a + 1, e: d * 2}}, aggregates: {x: max(e)}"
	f(true, derived, "source: {topics: t, derive: {f: a+1, g: f*2}}, aggregates: {x: max(g)}")
	f(false, derived, "source: {topics: t, derive: {d: a + 2, e: d * 2}}, aggregates: {x: max(e)}")
}

func TestMisspelled(t *testing.T) {
	known := []string{"mount-a", "mount-001", "weather"}
	for name, want := range map[string]string{
		"wether": "weather", "weahter": "weather", "weatherr": "weather", "Mount_A": "mount-a", "mont-*": "mount-a",
		"mount-b": "", "mount-002": "", "mount-0011": "", "lift": "", "weather2": "",
	} {
		if got := preflight.Misspelled(name, known); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestSchemaFilesKeepTypesAndReferences(t *testing.T) {
	const point = `{"type": "record", "name": "a.Point", "fields": [{"name": "x", "type": "double"}]}`
	parse := func(name, typ string, references ...string) *format.Schema {
		s, err := avro.ParseSchema(fmt.Sprintf(`{"type": "record", "name": %q, "fields": [{"name": "v", "type": %q}]}`, name, typ), references...)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	text, err := avroText([]*format.Schema{parse("Plain", "int"), parse("Moved", "a.Point", point), parse("Stopped", "a.Point", point)})
	if err != nil {
		t.Fatal(err)
	}
	writers, err := formats.Of(spec.FormatAvro).Writers(format.Writing{Schema: text, Registered: true})
	var names []string
	for _, w := range writers {
		names = append(names, w.Schema.Names()...)
	}
	if got := fmt.Sprint(names, err); got != "[Plain Moved Stopped] <nil>" {
		t.Error(got)
	}
}

func TestSchemaFilesOfOtherFormats(t *testing.T) {
	f := func(schemaType, text, want string, references ...format.Reference) {
		t.Helper()
		of, _ := formats.Registered(schemaType)
		schema, err := of.Parse(text, references)
		if err != nil {
			t.Fatal(err)
		}
		file, err := withText(SchemaFile{Topic: "a"}, []*format.Schema{schema}, nil)
		if got := file.Name + ": " + string(file.Text) + file.Problem; err != nil || !strings.HasPrefix(got, want) {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
	const proto = `syntax = "proto3"; `
	f("JSON", `{"properties": {}}`, `a.schema.json: {"properties": {}}`)
	f("PROTOBUF", proto+`message A {}`, "a.proto: "+proto)
	f("PROTOBUF", proto+`message A {} message B {}`, "a.proto: its records are A,")
	f("PROTOBUF", proto+`import "b.proto"; message A {}`, "a.proto: its schema (Protobuf) refers to other files", format.Reference{Name: "b.proto", Text: proto})
}

func TestExamplesHaveNoValues(t *testing.T) {
	got := examplesOf([][]byte{
		[]byte(`{"who": "Ada", "n": "1.5", "at": "2020-02-03T04:05:06Z", "in": {"x": [7, null]}, "on": true}`),
		[]byte(`[{"x": 1}, {"x": 2}]`), []byte("\x00\x00\x00\x00\x01\x02"),
	})
	if want := `{"at":"2026-01-01T00:00:00Z","in":{"x":[0,null]},"n":"0","on":false,"who":"text"}` + "\n" + `{"x":0}` + "\n"; string(got) != want {
		t.Errorf("got %s", got)
	}
}

func TestShapes(t *testing.T) {
	tail := &cluster.Tail{}
	for _, value := range []string{
		`{"v0" : 1, "s": "a"}`, `{"v0" : -2.5, "s": "b\":"}`, `{"v1" : 1, "s": "a"}`, `{"v0" : null, "s": "a"}`, `{"v0" : "1", "s": "a"}`, `{"v0\`, "",
	} {
		tail.Records = append(tail.Records, &kgo.Record{Value: []byte(value)})
	}
	values := oneOfEachShape(spec.Source{Format: spec.FormatJSON}, tail)
	if got := fmt.Sprint(len(values), numbersIn(values, spec.Source{}, stream.NoElements)); got != "5 [v0 v1]" {
		t.Error(got)
	}
}
