package avro

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads the schemas of wide, flat records, such as those of results, several times faster than the parser.
// They can have thousands of fields but have only a few types. So the parser gets to see one field of each type, and
// the other fields share that type, which also saves most of their memory.

// rawObject is a JSON object whose values are not decoded yet.
type rawObject map[string]json.RawMessage

// decode stores each value in the place with its key, and reports whether all have one and fit it. Decoding into a struct
// would also take "Units" for "units".
func (o rawObject) decode(places map[string]any) bool {
	for key, value := range o {
		if place := places[key]; place == nil || json.Unmarshal(value, place) != nil {
			return false
		}
	}
	return true
}

// parseFlat returns the type of a schema that has only the keys of an avroRecord, or else nil.
func parseFlat(text string) *format.Type {
	var r avroRecord
	var record rawObject
	var fields []rawObject
	ofRecord := map[string]any{
		"type": &r.Type, "name": &r.Name, "namespace": &r.Namespace, "aliases": &r.Aliases, "doc": &r.Doc, "fields": &fields,
	}
	if json.Unmarshal([]byte(text), &record) != nil || !record.decode(ofRecord) {
		return nil
	}
	var f avroField
	ofField := map[string]any{"name": &f.Name, "doc": &f.Doc, "units": &f.Units, "description": &f.Description}
	for _, field := range fields {
		typ := field["type"]
		f = avroField{Type: typ, Default: field["default"]}
		delete(field, "type")
		delete(field, "default")
		mayBeNamed := bytes.Contains(typ, []byte(`"name"`)) // flatType would find that out only by parsing it.
		if typ == nil || mayBeNamed || !field.decode(ofField) {
			return nil
		}
		r.Fields = append(r.Fields, f)
	}
	return r.flatType()
}

// flatType returns the type of a record whose fields have no named types. It returns nil for any other record, and
// if something is wrong with it, which the parser can explain.
func (r avroRecord) flatType() *format.Type {
	few := r
	few.Fields = nil
	places := map[string]int{} // in few.Fields, by type and default
	placeOf := make([]int, len(r.Fields))
	names := make(map[string]bool, len(r.Fields))
	for i, f := range r.Fields {
		key := fmt.Sprintf("%s=%s", f.Type, []byte(f.Default)) // As a RawMessage, no default would print as null.
		if _, ok := places[key]; !ok {
			places[key] = len(few.Fields)
			few.Fields = append(few.Fields, f)
		}
		placeOf[i] = places[key]
		names[f.Name] = true
	}
	if len(r.Fields) == 0 || len(names) < len(r.Fields) || names[""] || len(r.Fields) > format.MaxFields {
		return nil
	}
	short, err := few.text()
	if err != nil {
		return nil
	}
	root, err := parseType(short, nil)
	if err != nil || root.Kind != format.KindRecord {
		return nil
	}
	examples := root.Fields
	if slices.ContainsFunc(examples, func(m format.Member) bool { return hasNamedType(m.Type) }) {
		return nil
	}
	root.Fields = make([]format.Member, len(r.Fields))
	for i, f := range r.Fields {
		example := &examples[placeOf[i]]
		root.Fields[i] = format.Member{
			Name: f.Name, Type: example.Type, Default: example.Default,
			Doc: f.Doc, Units: f.Units, Description: f.Description,
		}
	}
	return root
}

// hasNamedType reports whether a type is or contains a record, an enum or a fixed.
func hasNamedType(t *format.Type) bool {
	return t.Name != "" || t.Item != nil && hasNamedType(t.Item) || slices.ContainsFunc(t.Branches, hasNamedType)
}
