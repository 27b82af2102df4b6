package plain

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format"
	ours "github.com/aggrun/aggrun/pipeline/format/avro"
)

// typesIn returns the types of records in a file. They are parsed as a worker parses them.
//
// A file that stands for a registry may be a list of schemas, each after those that it refers to. Such a
// reference is only a part of a record. Its fields are not at the top, so it is left out.
func typesIn(text []byte, registered bool) ([]*format.Schema, error) {
	var items []json.RawMessage
	if !registered || json.Unmarshal(text, &items) != nil || slices.ContainsFunc(items, func(t json.RawMessage) bool { return t[0] != '{' }) {
		schema, err := ours.ParseSchema(string(text))
		return []*format.Schema{schema}, err
	}
	var schemas []*format.Schema
	var earlier []string
	for _, item := range items {
		schema, err := ours.ParseSchema(string(item))
		if err != nil {
			schemas = slices.DeleteFunc(schemas, func(s *format.Schema) bool { return len(s.Names()) == 0 || refersTo(item, s) })
			if schema, err = ours.ParseSchema(string(item), earlier...); err != nil {
				return nil, err
			}
		}
		if earlier = append(earlier, string(item)); !isEnumOrFixed(item) {
			schemas = append(schemas, schema)
		}
	}
	if len(schemas) == 0 {
		return nil, errors.New("the list of schemas has no record")
	}
	return schemas, nil
}

func isEnumOrFixed(text []byte) bool {
	var of struct{ Type string }
	return json.Unmarshal(text, &of) == nil && (of.Type == "enum" || of.Type == "fixed")
}

// refersTo reports whether the text of a schema names another one as a type.
func refersTo(text []byte, other *format.Schema) bool {
	return slices.ContainsFunc(other.Names(), func(name string) bool {
		return bytes.Contains(text, []byte(`"`+name+`"`)) || bytes.Contains(text, []byte(`"`+name[strings.LastIndexByte(name, '.')+1:]+`"`))
	})
}
