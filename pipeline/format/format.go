package format

import (
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Format is a row of the table. It has Schemaless, or else Parse, Load or both.
type Format struct {
	Name  spec.Format // in specs; "": only registries name it
	Title string      // in messages: plain JSON

	SchemaType string // in registries: AVRO
	// Parse parses a schema of a registry. Each reference comes after those that it uses itself.
	Parse func(text string, references []Reference) (*Schema, error)
	// Load parses the schema file of a source. Its records have no framing.
	Load func(file spec.SchemaFile) (*Schema, error)

	Schemaless Schemaless

	// Writers makes a writer of plain data for each type of record, at least one. Every format has it.
	Writers func(Writing) ([]Writer, error)
	// Extension ends the name of a file that stands for a topic's schema in a registry: TOPIC.avsc.
	Extension string

	// Recognize reports whether a value without a schema id is plainly of this format. Startup uses it
	// for a topic whose records cannot be read as its source says. It may be nil.
	Recognize func(value []byte) bool

	// NewEncoder makes an encoder of results. nil: the format is none of sinks.
	NewEncoder func(Results) Encoder
	// SinkSchema derives the schema that is registered before that. nil: results have none.
	SinkSchema func(topic string, sink spec.Sink, out stream.Output) (*Schema, error)
	// ShowResult returns what a Flattener wrote as the result in plain JSON, or nil if it is something else.
	ShowResult func(value, key []byte, groups []string) []byte
}

// Reference is a schema that another one refers to by a name.
type Reference struct{ Name, Text string }

// Encoding is how the records of a schema are written. It is safe for concurrent use.
type Encoding interface {
	// Compile makes a decoder of the columns, by the rules of Schema.Want. The root of s may be the type of
	// the elements that a Cutter returns, in a record of its own if that is no record (Schema.AsRecord).
	Compile(s *Schema, want []stream.Column) (Decoder, error)
	// Value decodes a whole body to what encoding/json would give for the same value: nil, bool,
	// json.Number, string, []any or map[string]any; and []byte for bytes. Numbers keep all their digits,
	// so times are counts of their own unit. It may be slow.
	Value(s *Schema, body []byte) (any, error)
	// SchemaType is that of the format's row.
	SchemaType() string
}

// Messages is the Encoding of a registered schema with several types, of which the first bytes of each
// body choose one. The root of that schema is the type that is assumed while there is no record.
type Messages interface {
	// Message returns the schema of a body's type, always the same one, and the body without those bytes.
	// There is at least one of them. If they are the beginning of another valid sequence, BeginsMessage tells the two apart.
	Message(body []byte) (s *Schema, rest []byte, err error)
}

// Doubter is the Encoding of a type that was chosen among Messages.
type Doubter interface {
	// Doubt returns the name of another type that some clients mean by the bytes that chose it, or "".
	Doubt(chosen []byte) string
}

// Cutter is an Encoding in which within can lead through arrays.
type Cutter interface {
	// Array returns the array at the end of a path in values of a type. The path leads through no other
	// array, except by an index. It is empty if the type is itself an array.
	Array(of *Type, path []Step) (Array, error)
}

// Array finds an array in bodies. It is safe for concurrent use.
type Array interface {
	// Elements appends the elements, each of which is a body of the array's item type. The error is
	// ErrNothing if the array is missing or null; an element that is null is nil. It may stop once dst has more than MaxRows.
	Elements(dst [][]byte, body []byte) ([][]byte, error)
	// Replace returns a copy of a body that Elements has read, with other elements.
	Replace(body []byte, elements [][]byte) []byte
}

// Walker is an Encoding that can list what one record has. Otherwise the log only knows the schema.
type Walker interface {
	Walk(root *Type, body []byte, into *LeafFinder)
}

// Schemaless is a format whose records say themselves which fields they have. It is safe for
// concurrent use.
type Schemaless interface {
	// Body removes what writers put around a value that is not empty. It refuses one over MaxValue.
	Body(value []byte) ([]byte, error)
	// NewDecoder makes a decoder of bodies.
	NewDecoder(Request) (Decoder, error)
	// Show returns the rows of a body as JSON objects, in which the paths of a spec lead to the same
	// values. It may be slow. Of a body that cannot be read it returns what it can.
	Show(body []byte) [][]byte
}

// Configurable is a Schemaless whose rows depend on settings of the source.
type Configurable interface {
	For(spec.Source) Schemaless
}

// Watched is a Schemaless whose records can show that their source lacks a setting.
type Watched interface {
	// NewWatcher takes the columns that the source reads, those of them that where needs, and the fields of values that
	// group_by reads.
	NewWatcher(columns, tests []stream.Column, groups []stream.GroupInput) (Watcher, error)
}

// Watcher looks at samples of a source's records, one at a time. No result depends on it.
type Watcher interface {
	// Look returns what it has not returned before. Rows of records with different origins never share a result.
	Look(body []byte, origin string, passes RowTest) []Warning
}

// RowTest reports whether where takes a row of the body that tests has split.
type RowTest func(tests Splitter, row int) bool

// Warning is the part of a finding that a format knows.
type Warning struct {
	Code    finding.Code
	Message string      // completes a sentence that begins with "In topic x, "
	Action  string      // what to do; if there is an Edit, it ends in "write"
	Edit    advice.Edit // optional; its path begins in the source
	Attrs   []any
}

// Request says what a decoder of a format without schemas reads.
type Request struct {
	Within string // where names begin; "": at the record
	// Around says that no column lies at Within, so a record needs nothing there.
	Around bool
	// Columns are filled, except those of keys and headers. An optional column belongs to a field that
	// joined when a record had a number there. It takes only numbers, and any other value is missing.
	Columns []stream.Column
	// Open says which fields join: whether the number at a path does, and whether an object there has
	// others that may. inner is true for a path into objects, and false for a key of the record, which may
	// have dots. If such a number has no optional column, the error of its row is NewFields. nil: none joins.
	Open func(path string, inner bool) (number, inside bool)
	// OpenArray says whether the array at a path joins, to be aggregated in the way e. If it has no such column yet,
	// NewFields lists it with [*] after its path. nil: none joins.
	OpenArray func(path string, inner bool, e stream.Elementwise) bool
	// OpenQuoted says whether a path that Open accepts needs a column for numeric strings. If a row has one there, NewFields
	// lists the path after QuotedPrefix. nil: optional columns take no such strings, even in an array of numbers.
	OpenQuoted func(path string) bool
	// SkipsCountOfResults says that stream.CountField neither joins nor fills optional columns in aggrun's own results.
	SkipsCountOfResults bool
	// Booleans says that booleans count as numbers, both for optional columns and for fields that join.
	Booleans bool
	// OnlyInWhere says whether where is the only setting that names the field at a path. It may be nil.
	OnlyInWhere func(path string) bool
	// Ignored may be told of a row, as Show has it, in which an optional column ignores a value that could
	// be aggregated. The row is valid during the call. It may be nil.
	Ignored func(object []byte)
	// Mistyped is told of each value, other than null, that an optional column of numbers ignores, and once for each row in
	// which an optional column of elements ignores something. It may be nil.
	Mistyped func(in Place, row int, found Mistype)
}

// QuotedPrefix begins the paths in NewFields at which a row has a numeric string. No field that can join begins like this.
const QuotedPrefix = stream.Outer

// WithoutCount removes stream.CountField from the new fields of a row. It returns nil if no other is left.
func (n NewFields) WithoutCount() (others NewFields) {
	for _, path := range n {
		if path != stream.CountField && path != QuotedPrefix+stream.CountField {
			others = append(others, path)
		}
	}
	return others
}

// Results says what an encoder writes.
type Results struct {
	Topic    string
	Sink     spec.Sink
	Output   stream.Output
	Empty    []float64 // for each operation, the value of a field that a result lacks
	SchemaID int32     // of the SinkSchema
}

// Encoder writes results. It is safe for concurrent use.
type Encoder interface {
	// Append appends the record value of r to dst.
	Append(dst []byte, r *stream.Result) []byte
}

// Flattener is an Encoder whose values do not show which group they have. Its records get a header with
// the names of the group's values, which their key holds.
type Flattener interface {
	GroupNames() []string
}
