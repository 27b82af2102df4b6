package format

import (
	"math"
)

// This file has what the encoders of all formats share for sink.types and sink.timestamps.

// ConversionRoom is enough for most converted values, so that an encoder can keep them on its stack.
const ConversionRoom = 64

// OperationAt returns the value at an index of one list of Result.Fields. If the result lacks the field, it returns
// the value from empty, which has one for each operation, or NaN if empty is nil.
func OperationAt(values, empty []float64, i int) float64 {
	switch {
	case i < len(values):
		return values[i]
	case len(empty) > 0:
		return empty[i%len(empty)]
	}
	return math.NaN()
}
