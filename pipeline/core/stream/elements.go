package stream

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/arrayfield"
)

// Every stands in a path for all elements of an array: wave[*], readings[*].x. A path has it once
// at most. Its column is in Batch.Texts, whatever its form. Each row holds the values of all
// elements, one after the other, as the AppendElement functions write them.
const Every = arrayfield.All

// HasEvery reports whether a path stands for all elements of an array.
func HasEvery(path string) bool { return strings.Contains(path, Every) }

// NumberSize is how many bytes an element of a form of numbers takes.
const NumberSize = 8

// AppendElementNumber appends an element of a form of numbers: 8 bytes, as Avro writes a double.
func AppendElementNumber(dst []byte, v float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v))
}

// AppendElementText appends an element of a form of bytes: its length plus 1, or 0 if it is
// missing, and then the bytes.
func AppendElementText(dst, text []byte) []byte {
	if text == nil {
		return append(dst, 0)
	}
	return append(binary.AppendUvarint(dst, uint64(len(text))+1), text...)
}

// ElementNumbers appends the numbers that a row holds.
func ElementNumbers(dst []float64, row []byte) []float64 {
	at := func(b []byte) float64 { return math.Float64frombits(binary.LittleEndian.Uint64(b)) }
	for ; len(row) >= 4*NumberSize; row = row[4*NumberSize:] {
		dst = append(dst, at(row), at(row[NumberSize:]), at(row[2*NumberSize:]), at(row[3*NumberSize:]))
	}
	for ; len(row) >= NumberSize; row = row[NumberSize:] {
		dst = append(dst, at(row))
	}
	return dst
}

// HasElementNumber reports whether a row of numbers holds one that is not missing.
func HasElementNumber(row []byte) bool {
	for element := range slices.Chunk(row, NumberSize) {
		if !math.IsNaN(math.Float64frombits(binary.LittleEndian.Uint64(element))) {
			return true
		}
	}
	return false
}

// ElementTexts appends views of the texts that a row holds.
func ElementTexts(dst [][]byte, row []byte) [][]byte {
	for len(row) > 0 {
		var text []byte
		text, row = cutElement(row)
		dst = append(dst, text)
	}
	return dst
}
