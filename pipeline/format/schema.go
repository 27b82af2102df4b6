package format

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Schema is a writer schema of any format: the types of its records, and how they are written. It is
// immutable.
type Schema struct {
	encoding Encoding
	text     string
	refs     []string          // the texts of the schemas that it refers to
	root     *Type             // as records are written
	inner    *Type             // where names begin: root, or what Within leads to
	base     []Step            // from root to inner
	top      *Type             // inner, with the aliases that a spec uses as further fields
	own      map[string]string // the fields' own names, by these aliases
	bare     bool              // inner stands for a single value
}

// NewSchema makes the schema of records of a type. Nothing may change the type afterwards. text and
// references are what it was parsed from.
func NewSchema(root *Type, e Encoding, text string, references []string) *Schema {
	return &Schema{encoding: e, text: text, refs: references, root: root, inner: root, top: root}
}

// Root returns the type of whole records, wherever names begin.
func (s *Schema) Root() *Type { return s.root }

// Base returns the path at which names begin, as within has it.
func (s *Schema) Base() string { return strings.ReplaceAll(writePath(s.base), stream.Every, "") }

// Encoding returns how the records are written.
func (s *Schema) Encoding() Encoding { return s.encoding }

// Text returns the schema as it was parsed.
func (s *Schema) Text() string { return s.text }

// SameText reports whether two texts are the same schema. Registries may change its spaces and the order of its keys.
func SameText(a, b string) bool {
	var x, y any
	return a == b || json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil && reflect.DeepEqual(x, y)
}

// References returns the texts of the schemas that it refers to.
func (s *Schema) References() []string { return slices.Clone(s.refs) }

// Names returns the full name of the record, and then its aliases.
func (s *Schema) Names() []string {
	if s.root.Kind != KindRecord {
		return nil
	}
	return append([]string{s.root.Name}, s.root.Aliases...)
}

// Fields returns the top-level fields that are aggregated by default, in the
// schema's order: int, long, float, double and their nullable unions. Name is equal
// to Path.
func (s *Schema) Fields() []stream.Field {
	if s.top.Kind == KindUnion {
		numeric, _ := s.Expand("*") // one pattern that is never wrong
		return numeric
	}
	var numeric []stream.Field
	for _, f := range s.top.Fields {
		if f.Type.Numeric() {
			numeric = append(numeric, stream.Field{
				Path: f.Name, Name: f.Name, Doc: f.Doc, Units: f.Units, Description: f.Description,
			})
		}
	}
	return numeric
}

// AsRecord returns a schema with fields that reads the same bytes. If s is a single value, as many
// keys are, that value is the field "value".
func (s *Schema) AsRecord() *Schema {
	if s.root.holdsRecords() {
		return s
	}
	return NewSchema(asRecord(s.root), s.encoding, s.text, s.refs)
}

// BareField is the name of a value that stands alone, where a record or an object could be.
const BareField = "value"

func asRecord(bare *Type) *Type {
	return &Type{Kind: KindRecord, Fields: []Member{{Name: BareField, Type: bare}}}
}

// NamesBare reports whether the spec itself names BareField in one of the columns.
func NamesBare(columns []stream.Column) bool {
	return slices.ContainsFunc(columns, func(c stream.Column) bool {
		return !c.Optional && !c.Undeclared && !c.Checked && c.Path[:strings.IndexAny(c.Path+".", ".[")] == BareField
	})
}

// The limits of a schema.
const (
	MaxSchema = 1 << 20 // bytes of text, including references
	MaxFields = 10_000  // in all of its records together
	MaxLevels = 64      // of nested type definitions
)

// ErrWideSink says that the results have too many fields for a schema within these limits.
var ErrWideSink = fmt.Errorf("a schema may have at most %d fields and %d bytes", MaxFields, MaxSchema)

// Compile makes a decoder that fills some columns from bodies. If s HasRows, it is a Splitter.
func (s *Schema) Compile(want []stream.Column) (Decoder, error) {
	if s.bare && !NamesBare(want) && !s.inner.Fields[0].Type.forms().Has(stream.Number) && len(s.base) == 0 {
		return nil, fmt.Errorf("the schema is of type %s, not a record; "+
			"to read a bare value, refer to it in the spec as the field %q", s.inner.Fields[0].Type, BareField)
	}
	if _, cuts := s.encoding.(Cutter); cuts && s.HasRows() { // other encodings split records themselves
		return s.compileRows(want)
	}
	return s.encoding.Compile(s, want)
}

// Value decodes a whole body to plain data, as Encoding.Value describes.
func (s *Schema) Value(body []byte) (any, error) { return s.encoding.Value(s, body) }

// HasMessages reports whether bodies begin with bytes that choose their type.
func (s *Schema) HasMessages() bool {
	_, ok := s.encoding.(Messages)
	return ok
}

// Message returns the schema of a body that follows a schema id, and the body without the bytes that
// choose it. That is s and all of the body, unless the encoding is one of Messages.
func (s *Schema) Message(body []byte) (*Schema, []byte, error) {
	if of, ok := s.encoding.(Messages); ok {
		return of.Message(body)
	}
	return s, body, nil
}
