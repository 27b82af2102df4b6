// Package plain encodes JSON data as Avro records of a given schema, so that `aggrun test` and `aggrun eval` can feed
// them to the real decoder. It provides the Writers of Avro in the table of formats, and leaves the encoding to the
// library twmb/avro. Workers do not use it: their results are written by package avro.
package plain

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/avro"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// Writers makes a writer for each type of record in a schema file: see typesIn.
func Writers(w format.Writing) (writers []format.Writer, _ error) {
	types, err := typesIn(bytes.TrimPrefix(w.Schema, format.ByteOrderMark), w.Registered)
	if err != nil {
		return nil, err
	}
	for _, t := range types {
		writer := format.Writer{Schema: t, Append: appender(t)}
		for i, text := range t.References() {
			writer.References = append(writer.References, format.Reference{Name: strconv.Itoa(i), Text: text})
		}
		writers = append(writers, writer)
	}
	return writers, nil
}

// encoder is a schema as the library has it.
type encoder struct {
	schema *avro.Schema
	root   *avro.SchemaNode
}

func newEncoder(t *format.Schema) (encoder, error) {
	var cache avro.SchemaCache
	for _, text := range t.References() {
		_, _ = cache.Parse(text) // two may define the same type; if one that is needed fails, so does the schema
	}
	schema, err := cache.Parse(t.Text())
	if err != nil {
		return encoder{}, fmt.Errorf("records cannot be written with its schema: %w", err)
	}
	return encoder{schema, schema.Root().ExpandReferences()}, nil
}

// appender makes the encoder for the first record. The library refuses some schemas that a worker reads,
// and aggrun plan, which writes no records, has to accept these.
func appender(t *format.Schema) func(dst, data []byte) ([]byte, error) {
	prepared := sync.OnceValues(func() (encoder, error) { return newEncoder(t) })
	return func(dst, data []byte) ([]byte, error) {
		e, err := prepared()
		if err != nil {
			return nil, err
		}
		value, err := parse(data)
		if err != nil {
			return nil, err
		}
		if value, err = fit(value, e.root, ""); err == nil {
			dst, err = e.schema.AppendEncode(dst, value)
		}
		if err != nil {
			return nil, fmt.Errorf("does not fit its schema: %w", err)
		}
		return dst, nil
	}
}

// parse reads JSON, and keeps the digits of numbers.
func parse(data []byte) (value any, err error) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		return nil, fmt.Errorf("not JSON: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("not JSON: there is extra text after the value")
	}
	return value, nil
}

// fit returns a value as the encoder takes it for a type. The encoder would ignore a misspelled field,
// and refuse a record that leaves out a field which may be null.
func fit(value any, t *avro.SchemaNode, path string) (any, error) {
	if len(t.Branches) > 0 {
		return fitUnion(value, t.Branches, path)
	}
	switch v := value.(type) {
	case map[string]any:
		if t.Type == "record" {
			return fitRecord(v, t, path)
		}
		if t.Values != nil {
			return fitMap(v, t.Values, path)
		}
	case []any:
		if t.Items != nil {
			return fitArray(v, t.Items, path)
		}
	case string:
		if f, err := strconv.ParseFloat(v, 64); err == nil && f-f != 0 && (t.Type == "double" || t.Type == "float") {
			return f, nil // NaN and the infinities, which JSON does not have
		}
	}
	return value, nil
}

func fitRecord(v map[string]any, t *avro.SchemaNode, path string) (_ any, err error) {
	out, known := make(map[string]any, len(t.Fields)), 0
	missing := ""
	for i := range t.Fields {
		f := &t.Fields[i]
		switch value, given := v[f.Name]; {
		case given:
			known++
			if out[f.Name], err = fit(value, &f.Type, path+f.Name+"."); err != nil {
				return nil, err
			}
		case f.HasDefault:
		case slices.ContainsFunc(f.Type.Branches, func(b avro.SchemaNode) bool { return b.Type == "null" }):
			out[f.Name] = nil
		case missing == "":
			missing = f.Name
		}
	}
	if known < len(v) {
		return nil, unknownField(v, t, path)
	}
	if missing != "" {
		return nil, fmt.Errorf("field %s%s is missing, and has no default", path, missing)
	}
	return out, nil
}

func unknownField(v map[string]any, t *avro.SchemaNode, path string) error {
	var known []string
	for _, f := range t.Fields {
		known = append(known, f.Name)
	}
	unknown := slices.DeleteFunc(slices.Sorted(maps.Keys(v)), func(name string) bool { return slices.Contains(known, name) })
	if near := spec.Suggest(unknown[0], known); near != "" {
		return fmt.Errorf("there is no field %s%s (did you mean %s?)", path, unknown[0], near)
	}
	return fmt.Errorf("there is no field %s%s", path, unknown[0])
}

func fitMap(v map[string]any, of *avro.SchemaNode, path string) (_ any, err error) {
	out := make(map[string]any, len(v))
	for _, key := range slices.Sorted(maps.Keys(v)) {
		if out[key], err = fit(v[key], of, path+key+"."); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func fitArray(v []any, of *avro.SchemaNode, path string) (_ any, err error) {
	out := make([]any, len(v))
	for i := range v {
		if out[i], err = fit(v[i], of, path); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// fitUnion chooses among the records of a union by their fields. The encoder chooses among other types.
// A value may also name its type, as in Avro's own JSON: {"double": 1.5}.
func fitUnion(value any, branches []avro.SchemaNode, path string) (out any, err error) {
	object, isObject := value.(map[string]any)
	_, isArray := value.([]any)
	_, isString := value.(string)
	for i := range branches {
		b := &branches[i]
		inner, named := object[typeName(b)]
		switch {
		case isObject && (b.Type == "record" || b.Values != nil), isArray && b.Items != nil:
			if out, err = fit(value, b, path); err == nil {
				return map[string]any{typeName(b): out}, nil
			}
		case isString && b.Type == "string":
			return value, nil
		}
		if named && len(object) == 1 {
			out, err = fit(inner, b, path)
			return map[string]any{typeName(b): out}, err
		}
	}
	if i := slices.IndexFunc(branches, func(b avro.SchemaNode) bool { return b.Type == "double" || b.Type == "float" }); i >= 0 && isString {
		return fit(value, &branches[i], path)
	}
	return value, err
}

func typeName(t *avro.SchemaNode) string {
	switch {
	case t.Name == "":
		return t.Type
	case t.Namespace == "":
		return t.Name
	}
	return t.Namespace + "." + t.Name
}
