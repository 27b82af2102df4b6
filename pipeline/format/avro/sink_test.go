package avro

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
	"github.com/rogpeppe/go-internal/txtar"
)

// sinkCase is read from an archive. Its comment has one "key: value" a line: topic,
// name, namespace, formerly, nulls, operations, map, group (a name and types), aggregate (a name
// and text) and others. Its files named source are the schemas of the sources.
type sinkCase struct {
	topic string
	sink  spec.Sink
	out   stream.Output
}

func parseSinkCase(t *testing.T, a *txtar.Archive) sinkCase {
	c := sinkCase{}
	renames := map[string]string{}
	lines := bufio.NewScanner(bytes.NewReader(a.Comment))
	for lines.Scan() {
		key, value, _ := strings.Cut(lines.Text(), ": ")
		name, rest, _ := strings.Cut(value, " ")
		switch key {
		case "topic":
			c.topic = value
		case "name":
			c.sink.Name = value
		case "namespace":
			c.sink.Namespace = value
		case "formerly":
			c.out.Formerly = strings.Fields(value)
		case "nulls":
			c.sink.Nulls = spec.Nulls(value)
		case "map":
			renames[name] = rest
		case "group":
			c.out.Group = append(c.out.Group, stream.GroupField{Name: name, Types: []stream.KeyType(rest)})
		case "described":
			g := &c.out.Group[len(c.out.Group)-1]
			g.Doc, g.Units, g.Description = value, "m", value
		case "aggregate":
			c.out.Aggregates = append(c.out.Aggregates, stream.Aggregate{Name: name, Text: rest})
		case "units":
			c.out.Aggregates[len(c.out.Aggregates)-1].Units = value
		case "operations":
			c.out.Operations = lookup(t, strings.Fields(value)...)
		}
	}
	for _, f := range a.Files {
		if f.Name == "source" {
			c.out.Sources = append(c.out.Sources, renamed(mustParse(t, string(f.Data)).Fields(), renames))
		}
	}
	return c
}

func lookup(t *testing.T, names ...string) (found []functions.Function) {
	for _, name := range names {
		f, ok := functions.Lookup(name)
		if !ok {
			t.Fatalf("no function %s", name)
		}
		found = append(found, f)
	}
	return found
}

func renamed(fields []stream.Field, renames map[string]string) []stream.Field {
	for i, f := range fields {
		if to, ok := renames[f.Path]; ok {
			fields[i].Name = to
		}
	}
	return fields
}

func TestSinkSchema(t *testing.T) {
	golden(t, "testdata/sink/*.txtar", "sink", func(t *testing.T, a *txtar.Archive) string {
		c := parseSinkCase(t, a)
		s, err := SinkSchema(c.topic, c.sink, c.out)
		if err != nil {
			return "error: " + err.Error() + "\n"
		}
		wantAsParsed(t, s)
		again, err := SinkSchema(c.topic, c.sink, c.out)
		if err != nil || again.Text() != s.Text() {
			t.Error("a second derivation differs")
		}
		if got, want := fmt.Sprint(fieldNames(s)), fmt.Sprint(columnNames(c.out)); got != want {
			t.Errorf("fields are %s, want %s", got, want)
		}
		var b bytes.Buffer
		if err := json.Indent(&b, []byte(s.Text()), "", "  "); err != nil {
			t.Fatal(err)
		}
		return b.String() + "\n"
	})
}

// columnNames returns the names of an output's fields, in the order of a Result.
func columnNames(out stream.Output) []string {
	names := []string{"time", "window_size", "count"}
	for _, g := range out.Group {
		names = append(names, g.Name)
	}
	for _, fields := range out.Sources {
		for _, f := range fields {
			for _, op := range out.Operations {
				names = append(names, stream.OutputName(op.Name, f.Name))
			}
		}
	}
	for _, a := range out.Aggregates {
		names = append(names, a.Name)
	}
	return names
}

func fieldNames(s *format.Schema) (names []string) {
	for _, f := range s.Root().Fields {
		names = append(names, f.Name)
	}
	return names
}

// TestSinkSchemaGrows checks that a schema with more fields, aggregates and types
// of group values can read what the smaller ones wrote, with either way of writing
// nulls.
func TestSinkSchemaGrows(t *testing.T) {
	grown := []stream.Output{
		{Group: []stream.GroupField{{Name: "g"}, {Name: "h", Types: types("i")}}},
		{Group: []stream.GroupField{{Name: "g", Types: types("t")}, {Name: "h", Types: types("i")}}, Sources: [][]stream.Field{{{Name: "a"}}}},
		{Group: []stream.GroupField{{Name: "g", Types: types("ti")}, {Name: "h", Types: types("ib")}}, Sources: [][]stream.Field{{{Name: "a"}}, {{Name: "b"}}}},
		{Group: []stream.GroupField{{Name: "g", Types: types("tid")}, {Name: "h", Types: types("ibt")}}, Sources: [][]stream.Field{{{Name: "a"}, {Name: "c"}}, {{Name: "b"}}}},
		{Group: []stream.GroupField{{Name: "g", Types: types("tidb")}, {Name: "h", Types: types("ibtd")}}, Sources: [][]stream.Field{{{Name: "a"}, {Name: "c"}}, {{Name: "b"}}}, Aggregates: []stream.Aggregate{{Name: "x", Text: "count()"}}},
	}
	for _, nulls := range []spec.Nulls{spec.NullsUnion, spec.NullsNaN} {
		var versions []*format.Schema
		for _, out := range grown {
			out.Operations = lookup(t, "mean")
			s := mustSink(t, nulls, out)
			versions = append(versions, s)
			for _, older := range versions {
				if err := Compatible(s, older); err != nil {
					t.Errorf("nulls %s: %v", nulls, err)
				}
			}
		}
	}
}

func types(letters string) []stream.KeyType { return []stream.KeyType(letters) }

func mustSink(t *testing.T, nulls spec.Nulls, out stream.Output) *format.Schema {
	t.Helper()
	s, err := SinkSchema("t", spec.Sink{Nulls: nulls}, out)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestSinkSchemaTypesFromRegistered checks that a schema gives back the types of a
// group field from which it was derived, and that their order does not change its
// text.
func TestSinkSchemaTypesFromRegistered(t *testing.T) {
	for letters, want := range map[string]string{"": "t", "t": "t", "ti": "it", "bd": "db", "tbdi": "idbt"} {
		s := mustSink(t, spec.NullsUnion, stream.Output{Group: []stream.GroupField{{Name: "g", Types: types(letters)}}})
		f, ok, err := s.Field("g")
		if got := string(f.KeyTypes); !ok || err != nil || got != want {
			t.Errorf("types %q come back as %q, want %q", letters, got, want)
		}
		again := mustSink(t, spec.NullsUnion, stream.Output{Group: []stream.GroupField{{Name: "g", Types: f.KeyTypes}}})
		if again.Text() != s.Text() {
			t.Errorf("types %q: the schema of what came back differs", letters)
		}
	}
}

// wantAsParsed fails unless a derived schema is what the parser makes of its text.
func wantAsParsed(t *testing.T, derived *format.Schema) {
	t.Helper()
	parsed, err := parseType(derived.Text(), nil)
	if err != nil || !reflect.DeepEqual(derived.Root(), parsed) {
		t.Errorf("the schema differs from its parsed text (%v): %s", err, derived.Text())
	}
}

func TestSinkSchemaIsNotParsedInFull(t *testing.T) {
	out := stream.Output{
		Operations: lookup(t, "mean", "max"), Sources: make([][]stream.Field, 1), Timestamps: true, Formerly: []string{"old"},
		Group:      []stream.GroupField{{Name: "g", Types: []stream.KeyType{stream.KeyInteger}}, {Name: "tags", Entries: true}},
		Aggregates: []stream.Aggregate{{Name: "numbers", List: true}, {Name: "mixed", List: true, Strings: true, Numbers: true}},
		Types:      map[string]stream.KeyType{"max_f7": stream.KeyInteger},
	}
	for i := range 500 {
		out.Sources[0] = append(out.Sources[0], stream.Field{Name: "f" + strconv.Itoa(i), Units: "m", Description: "a < b"})
	}
	s := mustSink(t, spec.NullsUnion, out)
	wantAsParsed(t, s)
	wantAsParsed(t, mustSink(t, spec.NullsNaN, out))
	deriving := testing.AllocsPerRun(3, func() { mustSink(t, spec.NullsUnion, out) })
	reading := testing.AllocsPerRun(3, func() { ParseSchema(s.Text()) })
	parsing := testing.AllocsPerRun(3, func() { parseType(s.Text(), nil) })
	if max(deriving, reading) > parsing/2 {
		t.Errorf("deriving takes %v allocations, reading its text %v, and parsing all of it %v", deriving, reading, parsing)
	}
}
