package stream

import (
	"math"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// Form is how the values of a field are read into a column.
type Form uint8

// The forms. In each of them, a value is missing if it is null, or if the writer schema does not
// have the field.
const (
	// Number is a float64, or NaN if missing. It is read from an int, long, float, double, boolean
	// (1 or 0), decimal, or a logical type of time. The latter gives seconds: since the epoch for
	// date, timestamp-* and local-timestamp-*, since midnight for time-*. Integers beyond 2^53 are
	// rounded.
	Number Form = iota
	// Boolean is like Number, but takes boolean fields only.
	Boolean
	// Text is the bytes of a string or of an enum's symbol, or nil if missing. An empty text is not
	// nil.
	Text
	// Key is a value to group by, as the AppendKey functions write it. It takes what Number and
	// Text take. nil is the group null.
	Key
	// Time is the record's event time, ns since the epoch. It is read from a number in Unit, a
	// logical type of time, or a text in ISO 8601. It goes to Batch.Times.
	Time
	// Rest is what Number or Seconds loses of a whole number of up to 64 bits or of a time, or 0: the
	// number is the sum of both. It takes what Seconds takes.
	Rest
	// Seconds is like Number, and also takes a string that holds a number or a time. A time gives
	// seconds since the epoch.
	Seconds
	// Float is 1 if the value is a float of 32 bits, else 0. It takes what Key takes.
	Float
	// Presence is 1 if there is a value, else NaN. It takes what Key takes, and in JSON anything.
	Presence
	// Entries is all entries of an object, a map or a record as one value to group by, as Object writes
	// it. The column's path is that of the object. nil is the group null.
	Entries
	// Quantity is the number that a value is, or that its string holds. It is NaN for all else, including booleans. It takes
	// what Presence takes, and serves as a MissingRule.Probe.
	Quantity
)

// InTexts reports whether the form's columns are in Batch.Texts. The others but Time are in
// Batch.Numbers.
func (f Form) InTexts() bool { return f == Text || f == Key || f == Entries }

// IsGroupValue reports whether the form's columns hold group values.
func (f Form) IsGroupValue() bool { return f == Key || f == Entries }

// Outer begins the path of a field that is named from the record itself, although the source's
// names begin within an envelope.
const Outer = "$record."

// InKey begins the path of a field of the record's key.
const InKey = "$key."

// A field called CountField is selected like any other, except in a record that also has WindowSizeField. Such a record
// is one of aggrun's own results, whose count is no measurement.
const (
	CountField      = "count"
	WindowSizeField = "window_size"
)

// IsKeyField reports whether a path leads into the record's key, and not into its value.
func IsKeyField(path string) bool { return strings.HasPrefix(path, InKey) }

// InHeader begins the path of a header of the record. Its columns have the form Text, Key or Time.
const InHeader = "$header."

// IsHeader reports whether a path names a header.
func IsHeader(path string) bool { return strings.HasPrefix(path, InHeader) }

// InValue reports whether a path leads into the record's value, and not to its key or a header. The
// decoder of a value fills only such columns.
func InValue(path string) bool { return path != "$key" && !IsKeyField(path) && !IsHeader(path) }

// Column is one column that decoders fill: a field, by its path in the source's
// record, in one form.
type Column struct {
	Path string // a, a.b, wave[3], wave[3].x; or $key, with Form Text or Key, which is not a field
	Form Form
	Slot int    // in Batch.Texts or Batch.Numbers, as Form.InTexts says; in Batch.Texts if Path has Every
	Unit string // for Time: s, ms, us or ns
	// Zone, for Time, is the zone of times without an offset; nil: UTC. With one, Batch.Times must hold
	// the record's timestamp beforehand, or None: it decides in the hour that repeats.
	Zone *timestring.Zone
	// Optional: the field is missing if a schema has it with a type that the form does not take.
	// For the forms Number and Rest, that is any type other than int, long, float, double and null. If a column
	// is not Optional, no record of such a schema can be used. In plain JSON, each record decides
	// for itself.
	Optional bool
	// Booleans lets an Optional column of numbers take booleans too, as 0 and 1.
	Booleans bool
	// Quoted makes an Optional column take only the strings that hold a number, such as "21.5", in place of numbers.
	Quoted bool
	// Array is nil unless the column belongs to a Field with Elements. Its Path then ends in Every.
	Array *ArrayRules
	// Missing is nil unless source.missing applies to the column.
	Missing *MissingRule
	// Undeclared says that a JSON Schema lacks the field, so it is missing whatever a record has.
	Undeclared bool
	// Checked says that only source.expect reads the column, so it must not decide whether a record can be used. A value
	// that the form does not take is missing, and its row has 1 in the column Mistyped of Batch.Numbers.
	Checked  bool
	Mistyped int
}

// SplitChecked divides columns into those that results need, and those that are Checked.
func SplitChecked(columns []Column) (needed, checked []Column) {
	for _, c := range columns {
		if c.Checked {
			checked = append(checked, c)
		} else {
			needed = append(needed, c)
		}
	}
	return needed, checked
}

// SetMistyped notes that a row has a value which a Checked column cannot take.
func (b *Batch) SetMistyped(c *Column, row int) {
	b.Numbers[c.Mistyped][row] = 1
	if c.Form.InTexts() || HasEvery(c.Path) {
		b.Texts[c.Slot][row] = nil
	} else {
		b.Numbers[c.Slot][row] = math.NaN()
	}
}

// Field is a field of a source whose operations are computed.
type Field struct {
	Path        string // in the source's record
	Name        string // outside the source: Path, or the name that map gives it
	Doc         string
	Units       string
	Description string
	Slot        int // in Batch.Numbers, or in Batch.Texts if it has Elements
	Rests       int // the slot of its column of form Rest; 0: it has none
	Input       int // the index of its accumulators in a window; that of its rests is Plan.Rests
	// Elements is set if the field is a whole array (see arrays.go). Such fields are numbered apart from the others: the
	// Input of the first one follows those of the plan, just as that of the first single value does.
	Elements Elementwise
}
