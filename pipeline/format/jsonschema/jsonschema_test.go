package jsonschema_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/jsonschema"
)

func TestNumbersOfSchemas(t *testing.T) {
	references := []format.Reference{{Name: "https://example.com/loc.json", Text: `{"properties": {"x": {"$ref": "#/$defs/n"}}, "$defs": {"n": {"type": "number"}}}`}}
	for _, c := range []struct{ schema, glob, want string }{
		{`{"properties": {"a": {"type": "number"}, "b": {"type": ["null", "integer"]}, "c": {"type": "string"}, "d": true}}`, "*", "a b"},
		{`{"properties": {"a": {"oneOf": [{"type": "null"}, {"type": "number"}]}}}`, "*", "a"},
		{`{"allOf": [{"properties": {"a": {"type": "number"}}}, {"properties": {"b": {"type": "number"}}}]}`, "*", "a b"},
		{`{"$ref": "#/definitions/a~1b", "definitions": {"a/b": {"properties": {"a": {"type": "number"}}}}}`, "*", "a"},
		{`{"$ref": "#/$defs/List%3Ca%20b%3E", "$defs": {"List<a b>": {"properties": {"a": {"type": "number"}}}}}`, "*", "a"},
		{`{"$ref": "#/$defs/a%20b", "$defs": {"a%20b": {"properties": {"a": {"type": "number"}}}}}`, "*", "a"},
		{`{"$id": "urn:plant:press", "properties": {"a": {"$ref": "urn:plant:press#/$defs/n"}}, "$defs": {"n": {"type": "number"}}}`, "*", "a"},
		{`{"id": "https://example.com/press#", "properties": {"a": {"$ref": "press#/$defs/n"}}, "$defs": {"n": {"type": "number"}}}`, "*", "a"},
		{`{"$id": "https://example.org/loc.json", "properties": {"a": {"$ref": "https://example.org/loc.json#/$defs/own"}}, "$defs": {"own": {"type": "number"}}}`, "*", "a"},
		{`{"properties": {"loc": {"$ref": "loc.json"}}}`, "loc.*", "loc.x"},
		{`{"properties": {"a": {"type": "number"}, "next": {"$ref": "#"}}}`, "next.next.*", "next.next.a"},
		{`{"properties": {"w": {"items": {"type": "number"}}}}`, "w*[1]", "w[1]"},
		{`{"properties": {"m": {"type": "object", "additionalProperties": {"type": "number"}}}}`, "m.*", ""}, // globs do not enter maps
	} {
		s, err := jsonschema.Parse(c.schema, references)
		if err != nil {
			t.Fatalf("%s: %v", c.schema, err)
		}
		fields, err := s.Expand(c.glob)
		var got []string
		for _, f := range fields {
			got = append(got, f.Path)
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s of %s: got %q, %v; want %s", c.glob, c.schema, got, err, c.want)
		}
	}
}

func TestErrorsOfSchemas(t *testing.T) {
	for schema, want := range map[string]string{
		`{"properties":`:         "the schema is not JSON",
		`{"$ref": "gone.json"}`:  `refers to "gone.json"`,
		`{"$ref": "#/$defs/no"}`: `refers to "#/$defs/no"`,
	} {
		if _, err := jsonschema.Parse(schema, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", schema, err, want)
		}
	}
}

// Columns may come from other schemas of the topic. That must not decide what counts in a record.
func TestUndeclaredFieldsAreMissing(t *testing.T) {
	s, err := jsonschema.Parse(`{"properties": {"a": {"type": "number"}, "s": {"type": "string"}}}`, nil)
	if err != nil {
		t.Fatal(err)
	}
	d, err := s.Compile([]stream.Column{{Path: "a", Optional: true}, {Path: "b", Slot: 1}, {Path: "s", Slot: 2, Optional: true}})
	if err != nil {
		t.Fatal(err)
	}
	b := stream.Batch{Numbers: [][]float64{{0}, {0}, {0}}}
	if _, err := d.DecodeRun([][]byte{[]byte(`{"a":1,"b":2,"s":3}`)}, 0, &b); err != nil || fmt.Sprint(b.Numbers) != "[[1] [NaN] [NaN]]" {
		t.Errorf("got %v, %v", b.Numbers, err)
	}
	if _, err := d.DecodeRun([][]byte{[]byte(`{"a":"N/A"}`)}, 0, &b); err == nil {
		t.Error("N/A is a number")
	}
}

// No key of a record reaches a column that the schema lacks, whatever its name and value.
func TestNoKeyFillsAnUndeclaredField(t *testing.T) {
	const key = `"(not in the schema) x"`
	for _, properties := range []string{`"a": {"type": "number"}`, key + `: {"type": "number"}`} {
		s, err := jsonschema.Parse(`{"properties": {`+properties+`}}`, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, value := range []string{`7`, `"text"`, `[1,2]`, `{"y":1}`} {
			d, err := s.Compile([]stream.Column{{Path: "x"}, {Path: "x.y", Slot: 1}, {Path: "x[0]", Slot: 2}, {Path: "x", Form: stream.Entries}, {Path: "x", Form: stream.Text, Slot: 1}})
			if err != nil {
				t.Fatal(err)
			}
			b := stream.Batch{Numbers: [][]float64{{0}, {0}, {0}}, Texts: [][][]byte{{nil}, {nil}}}
			_, err = d.DecodeRun([][]byte{[]byte(`{"x":1,` + key + `:` + value + `}`)}, 0, &b)
			if got := fmt.Sprint(b.Numbers, b.Texts); err != nil || got != "[[NaN] [NaN] [NaN]] [[[]] [[]]]" {
				t.Errorf("%s with %s: got %s, %v", properties, value, got, err)
			}
		}
	}
}
