package avro

import (
	"encoding/binary"
	"math"
)

// If a record has several numbers side by side, they are read column by column for
// many records at once. Each column is then looked up once, not once for every
// record.

const (
	spanRows = 128 // few enough that the bytes of so many records stay in the processor's cache
	maxSpans = 2   // in a record
	spanMin  = 3   // fewer numbers are not worth it
)

// span holds the bytes of one opFixed for each row.
type span [spanRows][]byte

type spans [maxSpans]span

// findSpans marks the spans in a record's own program, which runs once for each
// record.
func findSpans(ops []op) (found []*op) {
	for i := range ops {
		o := &ops[i]
		if o.code == opFixed && len(o.doubles)+len(o.floats) >= spanMin && len(found) < maxSpans {
			found = append(found, o)
			o.span = len(found)
		}
	}
	return found
}

// read reads the numbers of o for n rows, from row on.
func (s *span) read(o *op, columns [][]float64, row, n int) {
	rows := s[:n]
	fours := n - n%4
	for i := 0; i < fours; i += 4 {
		readFour((*[4][]byte)(rows[i:]), o, columns, row+i)
	}
	for _, r := range o.doubles {
		column := columns[r.slot][row+fours : row+n]
		for i, b := range rows[fours:] {
			column[i] = doubleAt(b, r.at)
		}
	}
	for _, r := range o.floats {
		column := columns[r.slot][row+fours : row+n]
		for i, b := range rows[fours:] {
			column[i] = floatAt(b, r.at)
		}
	}
}

// readFour reads the numbers of o for four rows. These have the same length, so one check of bounds serves all four.
func readFour(rows *[4][]byte, o *op, columns [][]float64, row int) {
	n := o.n
	a, b, c, d := rows[0][:n:n], rows[1][:n:n], rows[2][:n:n], rows[3][:n:n]
	for _, r := range o.doubles {
		to := (*[4]float64)(columns[r.slot][row : row+4])
		to[0], to[1], to[2], to[3] = doubleAt(a, r.at), doubleAt(b, r.at), doubleAt(c, r.at), doubleAt(d, r.at)
	}
	for _, r := range o.floats {
		to := (*[4]float64)(columns[r.slot][row : row+4])
		to[0], to[1], to[2], to[3] = floatAt(a, r.at), floatAt(b, r.at), floatAt(c, r.at), floatAt(d, r.at)
	}
}

func doubleAt(b []byte, at int) float64 {
	return math.Float64frombits(binary.LittleEndian.Uint64(b[at : at+8]))
}

func floatAt(b []byte, at int) float64 {
	return float64(math.Float32frombits(binary.LittleEndian.Uint32(b[at : at+4])))
}
