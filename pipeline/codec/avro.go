package codec

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/hamba/avro/v2"
)

// Only this file uses hamba/avro. The library parses schema texts, and this file
// converts its types to nodes. Its decoder never reads the bytes of a topic.

// Java's Avro takes any letter in a name, and anything in namespaces and aliases, and so do we. The
// library has no other switch for this.
func init() { avro.SkipNameValidation = true }

// The limits of a schema.
const (
	MaxSchema = 1 << 20 // bytes of text, including references
	MaxFields = 10_000  // in all of its records together
	MaxLevels = 64      // of nested type definitions
)

// jsonLevels bounds the nesting of a schema's JSON. Each nested type adds at most
// four levels: an object, its list of fields, a field, and a union.
const jsonLevels = 4 * MaxLevels

// defaultMark is the property that replaces a field's default by its JSON text.
// This hides the default from the parser, for two reasons:
// registries often hold defaults that do not fit their type, and nested defaults
// cost the parser exponential time.
const defaultMark = "aggrun.default"

// ParseSchema parses an Avro schema in JSON. References are the texts of schemas
// whose named types it uses. A reference must come after those that it uses itself.
func ParseSchema(text string, references ...string) (*Schema, error) {
	size := len(text)
	for _, r := range references {
		size += len(r)
	}
	if size > MaxSchema {
		return nil, fmt.Errorf("schema of %d bytes, over the limit of %d", size, MaxSchema)
	}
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
	c := converter{named: map[string]*node{}}
	root, err := c.convert(parsed, 0)
	if err != nil {
		return nil, err
	}
	root.measure(map[*node]bool{})
	return &Schema{text: text, refs: references, root: root, inner: root, top: root}, nil
}

func parseText(text string, cache *avro.SchemaCache) (avro.Schema, error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return nil, fmt.Errorf("the schema is not JSON: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("the schema is not JSON: text after its end")
	}
	if err := markDefaults(v, 0); err != nil {
		return nil, err
	}
	marked, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	s, err := avro.ParseBytesWithCache(bytes.TrimSpace(marked), "", cache)
	if err != nil {
		return nil, fmt.Errorf("the schema is not valid Avro: %s", strings.TrimPrefix(err.Error(), "avro: "))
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

var errLevels = fmt.Errorf("the schema nests types more than %d levels deep", MaxLevels)

// converter makes nodes. Each named type becomes one node.
type converter struct {
	named  map[string]*node
	fields int
}

func (c *converter) convert(s avro.Schema, level int) (*node, error) {
	if level > MaxLevels {
		return nil, errLevels
	}
	if ref, ok := s.(*avro.RefSchema); ok {
		s = ref.Schema()
	}
	n := &node{}
	if named, ok := s.(avro.NamedSchema); ok {
		if done := c.named[named.FullName()]; done != nil {
			return done, nil
		}
		n.name, n.aliases = named.FullName(), named.Aliases()
		c.named[n.name] = n
	}
	k := slices.Index(kindNames[:], string(s.Type()))
	if s.Type() == avro.Error {
		k = int(kindRecord)
	}
	if k < 0 {
		return nil, fmt.Errorf("the schema has the unknown type %s", s.Type())
	}
	n.kind = kind(k)
	n.logical, n.scale = logical(s, n.kind)
	if err := c.convertMembers(n, s, level+1); err != nil {
		return nil, err
	}
	if p, ok := s.(avro.PropertySchema); ok {
		n.connect(text(p.Prop("connect.name")), p.Prop("connect.parameters"))
	}
	return n, nil
}

func (c *converter) convertMembers(n *node, s avro.Schema, level int) (err error) {
	switch s := s.(type) {
	case *avro.RecordSchema:
		return c.convertFields(n, s, level)
	case *avro.ArraySchema:
		n.item, err = c.convert(s.Items(), level)
	case *avro.MapSchema:
		n.item, err = c.convert(s.Values(), level)
	case *avro.UnionSchema:
		n.branches = make([]*node, len(s.Types()))
		for i, b := range s.Types() {
			if n.branches[i], err = c.convert(b, level); err != nil {
				return err
			}
		}
	case *avro.EnumSchema:
		n.symbols, n.fallback = s.Symbols(), s.HasDefault()
	case *avro.FixedSchema:
		n.size = s.Size()
	}
	return err
}

func (c *converter) convertFields(n *node, s *avro.RecordSchema, level int) error {
	if c.fields += len(s.Fields()); c.fields > MaxFields {
		return fmt.Errorf("the schema has more than %d fields", MaxFields)
	}
	n.fields = make([]field, len(s.Fields()))
	for i, f := range s.Fields() {
		typ, err := c.convert(f.Type(), level)
		if err != nil {
			return err
		}
		n.fields[i] = field{
			name: f.Name(), aliases: f.Aliases(), typ: typ, doc: f.Doc(),
			units: text(f.Prop("units")), description: text(f.Prop("description")), beside: text(f.Prop("logicalType")),
			initial: text(f.Prop(defaultMark)),
		}
	}
	return nil
}

// logical returns the logical type of s, whether the parser knows it or not, and
// the scale of a decimal. It returns "" if Avro does not define the logical type
// for kind k, or if a decimal is not valid.
func logical(s avro.Schema, k kind) (name string, scale int) {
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
