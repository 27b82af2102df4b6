package format

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Place says where a batch has a column of numbers, or one of arrays of numbers.
type Place struct {
	Slot    int
	IsArray bool // the slot is in Batch.Texts
}

// Mistype is what a record without a schema has in place of a number, or of an array of numbers.
type Mistype uint8

// The mistypes.
const (
	NoValue      Mistype = iota // a string such as "NaN", which stands for null
	QuotedNumber                // a string such as "21.5"
	OtherString
	Boolean
	Structure   // an object or an array; in place of an array, also a number or a boolean
	NumberArray // an array that begins with a number
)

// MistypeOf returns the mistype of a string.
func MistypeOf(text []byte) Mistype {
	switch KindOfString(text) {
	case stream.LeafNull:
		return NoValue
	case stream.LeafQuoted:
		return QuotedNumber
	}
	return OtherString
}

// String names the type for messages.
func (m Mistype) String() string {
	return [...]string{"null", "a string", "a string", "a boolean", "an object or an array", "an array"}[m]
}
