package windows

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file stores the few records that a group state keeps as they are, instead of folding them into accumulators.
//
// They lie in one slice of float64. Each record has a value for each input (a column of values that are aggregated),
// followed by the bits of its event time. Two records with a width of three inputs, one of whose values is missing:
//
//	1.5  7  0.2  time   2.5  NaN  0.3  time
//
// The width grows when a new field joins, because a schema or a record has shown it for the first time. The times are
// left out if nothing can read them (see needsTimes).

// fewRecords holds records in one piece of memory.
type fewRecords struct {
	rows   []float64 // the records one after the other; the length is a multiple of stride
	width  int       // the number of inputs
	stride int       // the length of one record
}

// hasTimes reports whether each record ends with its event time.
func (r *fewRecords) hasTimes() bool { return r.stride > r.width }

// count returns the number of records.
func (r *fewRecords) count() int { return len(r.rows) / r.stride }

// last returns the last n records.
func (r *fewRecords) last(n int) fewRecords {
	return fewRecords{rows: r.rows[len(r.rows)-n*r.stride:], width: r.width, stride: r.stride}
}

// countPresent returns how many values of the inputs [from, to) are not missing.
func (r *fewRecords) countPresent(from, to int) int {
	n := 0
	for at := 0; at < len(r.rows); at += r.stride {
		n += int(countPresent(r.rows[at+from : at+to]))
	}
	return n
}

// countPresent returns how many values are not missing. It takes eight at a time while their sum shows that none is.
func countPresent(values []float64) int64 {
	n := int64(len(values))
	for ; len(values) >= 8; values = values[8:] {
		v := (*[8]float64)(values)
		if missing((v[0] + v[1]) + (v[2] + v[3]) + ((v[4] + v[5]) + (v[6] + v[7]))) {
			n -= countMissing(v[:])
		}
	}
	return n - countMissing(values)
}

func countMissing(values []float64) (n int64) {
	for _, v := range values {
		if missing(v) {
			n++
		}
	}
	return n
}

// add copies the rows at the positions [from, to) of a selection. prog has evaluated the batch b.
//
// The caller, tryKeepFew, has made room for these rows, and has checked that none of them has a string. If the records
// are wider than the batch, the further inputs are missing.
func (r *fewRecords) add(prog *program, b *stream.Batch, rows Selection, from, to int) {
	at := len(r.rows)
	r.extend(to - from)
	for k := from; k < to; k++ {
		row := rows.At(k)
		prog.copyRow(row, r.rows[at:at+r.width])
		if r.hasTimes() {
			r.rows[at+r.width] = math.Float64frombits(uint64(b.Times[row]))
		}
		at += r.stride
	}
}

// extend adds n records with any content. There must be room for them.
func (r *fewRecords) extend(n int) { r.rows = r.rows[:len(r.rows)+n*r.stride] }

// append copies the records of other, which must not be wider than r. The inputs that they do not have are missing.
func (r *fewRecords) append(other *fewRecords) {
	if other.width == r.width {
		r.rows = append(r.rows, other.rows...)
		return
	}
	for remaining := other.rows; len(remaining) > 0; remaining = remaining[other.stride:] {
		r.rows = append(r.rows, remaining[:other.width]...)
		for range r.width - other.width {
			r.rows = append(r.rows, nan)
		}
		if r.hasTimes() {
			r.rows = append(r.rows, remaining[other.width])
		}
	}
}

// appendColumn appends the value that each record has for an input. It appends nothing if the input is beyond the width.
func (r *fewRecords) appendColumn(dst []float64, input int) []float64 {
	if input >= r.width {
		return dst
	}
	for at := input; at < len(r.rows); at += r.stride {
		dst = append(dst, r.rows[at])
	}
	return dst
}

// appendTimes appends the event time of each record, or 0 for each if the times are left out.
func (r *fewRecords) appendTimes(dst []int64) []int64 {
	if !r.hasTimes() {
		return append(dst, make([]int64, r.count())...)
	}
	for at := r.width; at < len(r.rows); at += r.stride {
		dst = append(dst, int64(math.Float64bits(r.rows[at])))
	}
	return dst
}

// warm brings values into the processor's cache, which is much faster from front to back than in the order in which
// functions.Few reads wide records. The caller has to keep the sum, so that the compiler does not drop the reads.
func warm(values []float64) (sum uint32) {
	const valuesPerLine = 8
	for i := 0; i < len(values); i += valuesPerLine {
		sum += uint32(math.Float64bits(values[i]))
	}
	return sum
}
