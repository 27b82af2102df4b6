package format

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// Dest says where a value goes, and in which form.
type Dest struct {
	Path string
	Form stream.Form
	Slot int
	Tick int64            // of Time: the unit of a number, ns
	Zone *timestring.Zone // of Time: as in stream.Column
	// missing is stream.Column.Missing. Decoders do not apply it, but it can excuse a value that they would refuse.
	missing *stream.MissingRule
}

// DestOf returns the destination of a column.
func DestOf(c stream.Column) Dest {
	return Dest{Path: c.Path, Form: c.Form, Slot: c.Slot, Tick: Ticks[c.Unit], Zone: c.Zone, missing: c.Missing}
}

// IsDeclaredMissing reports whether source.missing has a number for one of the columns.
func IsDeclaredMissing(columns []Dest, number float64) bool {
	return slices.ContainsFunc(columns, func(c Dest) bool { return c.missing != nil && slices.Contains(c.missing.Numbers, number) })
}

// Scalar says how a value of one type is read.
type Scalar struct {
	Path    string
	Class   class
	Kind    Kind
	per     uint64   // ticks in a second, of classInstant and classTimeOfDay
	local   bool     // the value is what a local clock shows
	Days    bool     // the value counts days, which are read as seconds
	Scale   int      // of a decimal
	Size    int      // of a fixed
	Symbols [][]byte // of an enum
	keys    [][]byte // the symbols' group values
}

// NewScalar describes a type that has no members. path is for messages.
func NewScalar(n *Type, path string) Scalar {
	s := Scalar{
		Path: path, Class: n.Class(), Kind: n.Kind, per: logicalClasses[n.Logical].per,
		local: n.Logical == "date" || strings.HasPrefix(n.Logical, "local-"), Days: n.Logical == "date", Scale: n.Scale, Size: n.Size,
	}
	for _, symbol := range n.Symbols {
		s.Symbols = append(s.Symbols, []byte(symbol))
		s.keys = append(s.keys, stream.AppendKeyText(nil, symbol))
	}
	return s
}

// Value is one value with its class.
type Value struct {
	Class   class
	Integer int64   // classInteger; 0 or 1; a symbol's index; ticks; a decimal's scale; of classNumber what number loses of a whole one
	Number  float64 // classNumber, classDecimal
	Text    []byte  // classText; the unscaled number of classDecimal
	Of      *Scalar // classSymbol, classInstant, classTimeOfDay
}

// NumberIn returns the number that a text holds, or the text if it holds none.
func NumberIn(v Value) Value {
	number, ok := scan.ParseNumber(v.Text)
	switch {
	case !ok:
		return v
	case number.Kind == scan.Missing:
		return Value{Class: ClassNull}
	case number.Kind == scan.Integer:
		return Value{Class: ClassInteger, Integer: number.Integer}
	}
	return Value{Class: ClassNumber, Number: number.Number, Integer: number.Integer}
}

// QuantityIn returns the finite number that a text holds, or NaN. A word such as INF may well be a log level, and where it
// is read as a number, it is missing anyway.
func QuantityIn(text []byte) float64 {
	v := NumberIn(Value{Class: ClassText, Text: text})
	return v.float()
}
