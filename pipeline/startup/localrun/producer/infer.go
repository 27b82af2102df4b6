package producer

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/internal/files/jsonlines"
)

// This file infers an Avro schema from values.

// shape is what the values at one path have been.
type shape struct {
	null, boolean, long, double, text, nonFinite bool

	items   *shape   // of arrays; nil: there was none
	objects int      // how many there were
	names   []string // of their fields, in the order in which they came
	fields  map[string]*shape
	seen    int // how many values there were
}

var avroName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

func inferSchema(values [][]byte) ([]byte, error) {
	var top shape
	for _, v := range values {
		top.add(v)
	}
	if i := slices.IndexFunc(top.names, isNoName); i >= 0 {
		return nil, fmt.Errorf("%q is not a valid Avro field name. "+
			"If the records are JSON, write `format: json` in the source", top.names[i])
	}
	records := 0
	return json.Marshal(top.schema(&records))
}

func isNoName(name string) bool { return !avroName.MatchString(name) }

// add takes a value, which is valid JSON.
func (s *shape) add(value []byte) {
	switch s.seen++; value[0] {
	case 'n':
		s.null = true
	case 't', 'f':
		s.boolean = true
	case '"':
		nonFinite := slices.Contains([]string{`"NaN"`, `"Infinity"`, `"-Infinity"`, `"+Inf"`, `"-Inf"`}, string(value))
		s.text, s.nonFinite = s.text || !nonFinite, s.nonFinite || nonFinite
	case '[':
		if s.items == nil {
			s.items = &shape{}
		}
		for _, item := range jsonlines.Parts(value) {
			s.items.add(item)
		}
	case '{':
		s.objects++
		for name, field := range jsonlines.Parts(value) {
			s.field(name).add(field)
		}
	default:
		_, err := strconv.ParseInt(string(value), 10, 64)
		s.long, s.double = s.long || err == nil, s.double || err != nil
	}
}

func (s *shape) field(name string) *shape {
	if s.fields == nil {
		s.fields = map[string]*shape{}
	}
	if s.fields[name] == nil {
		s.fields[name], s.names = &shape{}, append(s.names, name)
	}
	return s.fields[name]
}

// schema returns the type of the values. records counts those that have a name so far.
func (s *shape) schema(records *int) any {
	var union []any
	for _, t := range []struct {
		name string
		has  bool
	}{{"boolean", s.boolean}, {"long", s.long && !s.double && !s.nonFinite}, {"double", s.double || s.nonFinite}, {"string", s.text}} {
		if t.has {
			union = append(union, t.name)
		}
	}
	if s.items != nil {
		union = append(union, map[string]any{"type": "array", "items": s.items.schema(records)})
	}
	if s.objects > 0 {
		union = append(union, s.object(records))
	}
	if len(union) == 0 {
		union = []any{"double"} // nothing says what it is, and most fields are numbers
	}
	if s.null {
		return append([]any{"null"}, union...)
	}
	if len(union) == 1 {
		return union[0]
	}
	return union
}

// object returns a record or, if a key cannot be the name of a field, a map.
func (s *shape) object(records *int) any {
	if slices.ContainsFunc(s.names, isNoName) {
		var all shape
		for _, name := range s.names {
			all.merge(s.fields[name])
		}
		return map[string]any{"type": "map", "values": all.schema(records)}
	}
	*records++
	name, fields := "Inferred"+strconv.Itoa(*records), []any{}
	for _, name := range s.names {
		f := s.fields[name]
		f.null = f.null || f.seen < s.objects
		fields = append(fields, map[string]any{"name": name, "type": f.schema(records)})
	}
	return map[string]any{"type": "record", "name": name, "fields": fields}
}

func (s *shape) merge(o *shape) {
	s.null, s.boolean, s.text = s.null || o.null, s.boolean || o.boolean, s.text || o.text
	s.long, s.double, s.nonFinite = s.long || o.long, s.double || o.double, s.nonFinite || o.nonFinite
	s.seen, s.objects = s.seen+o.seen, s.objects+o.objects
	if o.items != nil {
		if s.items == nil {
			s.items = &shape{}
		}
		s.items.merge(o.items)
	}
	for _, name := range o.names {
		s.field(name).merge(o.fields[name])
	}
}
