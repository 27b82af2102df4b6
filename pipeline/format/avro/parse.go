package avro

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/hamba/avro/v2"
)

// Only this file uses hamba/avro. The library parses schema texts, and this file
// converts its types to nodes. Its decoder never reads the bytes of a topic.

// jsonLevels bounds the nesting of a schema's JSON. Each nested type adds at most
// four levels: an object, its list of fields, a field, and a union.
const jsonLevels = 4 * format.MaxLevels

// defaultMark is the property that replaces a field's default by its JSON text.
// This hides the default from the parser, for two reasons:
// registries often hold defaults that do not fit their type, and nested defaults
// cost the parser exponential time.
const defaultMark = "aggrun.default"

// ParseSchema parses an Avro schema in JSON. References are the texts of schemas
// whose named types it uses. A reference must come after those that it uses itself.
func ParseSchema(text string, references ...string) (*format.Schema, error) {
	size := len(text)
	for _, r := range references {
		size += len(r)
	}
	if size > format.MaxSchema {
		return nil, fmt.Errorf("the schema has %d bytes, which is over the limit of %d", size, format.MaxSchema)
	}
	if len(references) == 0 {
		if root := parseFlat(text); root != nil {
			return format.NewSchema(root, encoding{}, text, nil), nil
		}
	}
	root, err := parseType(text, references)
	if err != nil {
		return nil, err
	}
	return format.NewSchema(root, encoding{}, text, references), nil
}

// parseType gives the whole text of a schema to the parser.
func parseType(text string, references []string) (*format.Type, error) {
	cache := &avro.SchemaCache{}
	for i, r := range references {
		if _, err := parseText(r, cache); err != nil {
			return nil, fmt.Errorf("reference %d: %w", i+1, err)
		}
	}
	parsed, err := parseText(text, cache)
	if err != nil {
		return nil, err
	}
	c := converter{named: map[string]*format.Type{}}
	return c.convert(parsed, 0)
}

func parseText(text string, cache *avro.SchemaCache) (avro.Schema, error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return nil, fmt.Errorf("the schema is not JSON: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("the schema is not JSON: there is extra text after its end")
	}
	if err := markDefaults(v, 0); err != nil {
		return nil, err
	}
	marked, err := json.Marshal(escapeType(v))
	if err != nil {
		return nil, err
	}
	s, err := avro.ParseBytesWithCache(bytes.TrimSpace(marked), "", cache)
	if err != nil {
		return nil, fmt.Errorf("the schema is not valid Avro: %s", unescape(strings.TrimPrefix(err.Error(), "avro: ")))
	}
	return s, nil
}

// markDefaults replaces the default of every field in v by defaultMark, and fails
// if v is nested too deep.
func markDefaults(v any, depth int) error {
	if depth > jsonLevels {
		return errLevels
	}
	switch v := v.(type) {
	case []any:
		for _, x := range v {
			if err := markDefaults(x, depth+1); err != nil {
				return err
			}
		}
	case map[string]any:
		markFields(v["fields"])
		for _, x := range v {
			if err := markDefaults(x, depth+1); err != nil {
				return err
			}
		}
	}
	return nil
}

func markFields(fields any) {
	list, _ := fields.([]any)
	for _, f := range list {
		f, ok := f.(map[string]any)
		if !ok {
			continue
		}
		delete(f, defaultMark)
		if v, ok := f["default"]; ok {
			delete(f, "default")
			text, _ := json.Marshal(v) // it was decoded from JSON
			f[defaultMark] = string(text)
		}
	}
}

var errLevels = fmt.Errorf("the schema nests types more than %d levels deep", format.MaxLevels)

// converter makes nodes. Each named type becomes one node.
type converter struct {
	named  map[string]*format.Type
	fields int
}

func (c *converter) convert(s avro.Schema, level int) (*format.Type, error) {
	if level > format.MaxLevels {
		return nil, errLevels
	}
	if ref, ok := s.(*avro.RefSchema); ok {
		s = ref.Schema()
	}
	n := &format.Type{}
	if named, ok := s.(avro.NamedSchema); ok {
		if done := c.named[named.FullName()]; done != nil {
			return done, nil
		}
		n.Name, n.Aliases = unescape(named.FullName()), unescapeAll(named.Aliases())
		c.named[named.FullName()] = n
	}
	k := slices.Index(format.KindNames[:], string(s.Type()))
	if s.Type() == avro.Error {
		k = int(format.KindRecord)
	}
	if k < 0 {
		return nil, fmt.Errorf("the schema has the unknown type %s", s.Type())
	}
	n.Kind = format.Kind(k)
	n.Logical, n.Scale = logical(s, n.Kind)
	if err := c.convertMembers(n, s, level+1); err != nil {
		return nil, err
	}
	if p, ok := s.(avro.PropertySchema); ok {
		connect(n, text(p.Prop("connect.name")), p.Prop("connect.parameters"))
	}
	return n, nil
}

func (c *converter) convertMembers(n *format.Type, s avro.Schema, level int) (err error) {
	switch s := s.(type) {
	case *avro.RecordSchema:
		return c.convertFields(n, s, level)
	case *avro.ArraySchema:
		n.Item, err = c.convert(s.Items(), level)
	case *avro.MapSchema:
		n.Item, err = c.convert(s.Values(), level)
	case *avro.UnionSchema:
		n.Branches = make([]*format.Type, len(s.Types()))
		for i, b := range s.Types() {
			if n.Branches[i], err = c.convert(b, level); err != nil {
				return err
			}
		}
	case *avro.EnumSchema:
		n.Symbols, n.Fallback = unescapeAll(s.Symbols()), s.HasDefault()
	case *avro.FixedSchema:
		n.Size = s.Size()
	}
	return err
}

func (c *converter) convertFields(n *format.Type, s *avro.RecordSchema, level int) error {
	if c.fields += len(s.Fields()); c.fields > format.MaxFields {
		return fmt.Errorf("the schema has more than %d fields", format.MaxFields)
	}
	n.Fields = make([]format.Member, len(s.Fields()))
	for i, f := range s.Fields() {
		typ, err := c.convert(f.Type(), level)
		if err != nil {
			return err
		}
		n.Fields[i] = format.Member{
			Name: unescape(f.Name()), Aliases: unescapeAll(f.Aliases()), Type: typ, Doc: f.Doc(),
			Units: text(f.Prop("units")), Description: text(f.Prop("description")), Beside: text(f.Prop("logicalType")),
			Default: text(f.Prop(defaultMark)),
		}
	}
	return nil
}

// logical returns the logical type of s, whether the parser knows it or not, and
// the scale of a decimal. It returns "" if Avro does not define the logical type
// for kind k, or if a decimal is not valid.
func logical(s avro.Schema, k format.Kind) (name string, scale int) {
	if l, ok := s.(avro.LogicalTypeSchema); ok && l.Logical() != nil {
		name = string(l.Logical().Type())
		if d, ok := l.Logical().(*avro.DecimalLogicalSchema); ok {
			return name, d.Scale()
		}
	} else if p, ok := s.(avro.PropertySchema); ok {
		name = text(p.Prop("logicalType"))
	}
	if name == "decimal" || !slices.Contains(logicals[name], k) {
		return "", 0
	}
	return name, 0
}

func text(property any) string {
	s, _ := property.(string)
	return s
}

// logicals are the logical types that Avro defines, each with the kinds that can
// carry it. Avro says to ignore a logical type on another kind or of another name.
var logicals = map[string][]format.Kind{
	"date":                   {format.KindInt},
	"time-millis":            {format.KindInt},
	"time-micros":            {format.KindLong},
	"timestamp-millis":       {format.KindLong},
	"timestamp-micros":       {format.KindLong},
	"timestamp-nanos":        {format.KindLong},
	"local-timestamp-millis": {format.KindLong},
	"local-timestamp-micros": {format.KindLong},
	"local-timestamp-nanos":  {format.KindLong},
	"decimal":                {format.KindBytes, format.KindFixed},
	"uuid":                   {format.KindString, format.KindFixed},
	"duration":               {format.KindFixed},
}
