package windows

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// fewRecords are the few records of a group state, in one piece of memory. Each is a row with the
// values of all inputs, and then the bits of its event time.
type fewRecords struct {
	rows  []float64
	width int // inputs
}

// makeFewRecords makes the memory for the records of n group states or more in one piece. Each state has
// room for as many records as each says.
func makeFewRecords(n, each, width int) []fewRecords {
	size := each * (width + 1)
	rows := makeSlab[float64](n * size)
	all := make([]fewRecords, len(rows)/size)
	for i := range all {
		all[i] = fewRecords{rows[i*size : i*size : (i+1)*size], width}
	}
	return all
}

// stride is the length of a row.
func (r *fewRecords) stride() int { return r.width + 1 }

func (r *fewRecords) reset() { r.rows = r.rows[:0] }

// add copies rows, from the from-th up to the to-th, of a batch whose expressions p has evaluated.
func (r *fewRecords) add(p *program, b *stream.Batch, rows Selection, from, to int) {
	if r.width != p.width {
		r.widen(p.width)
	}
	at := len(r.rows)
	r.extend(to - from)
	for k := from; k < to; k++ {
		i := rows.At(k)
		p.copyRow(i, r.rows[at:at+r.width])
		r.rows[at+r.width] = math.Float64frombits(uint64(b.Times[i]))
		at += r.stride()
	}
}

// extend adds n rows with any content. Memory grows in small steps, since there are many group states.
func (r *fewRecords) extend(n int) {
	size := len(r.rows) + n*r.stride()
	if size > cap(r.rows) {
		r.rows = append(make([]float64, 0, max(size, len(r.rows)+initialFewRecords*r.stride())), r.rows...)
	}
	r.rows = r.rows[:size]
}

// widen adds the inputs of fields that joined since.
func (r *fewRecords) widen(width int) {
	if len(r.rows) == 0 {
		r.width = width
	}
	if width > r.width {
		old := *r
		*r = fewRecords{make([]float64, 0, len(old.rows)/old.stride()*(width+1)), width}
		r.append(&old)
	}
}

// append copies records that have no more inputs than r. They have no value in the others.
func (r *fewRecords) append(from *fewRecords) {
	if from.width == r.width {
		r.rows = append(r.rows, from.rows...)
		return
	}
	for rows := from.rows; len(rows) > 0; rows = rows[from.stride():] {
		r.rows = append(r.rows, rows[:from.width]...)
		for range r.width - from.width {
			r.rows = append(r.rows, nan)
		}
		r.rows = append(r.rows, rows[from.width])
	}
}

// appendColumn appends the values of an input. There are none if no record has it.
func (r *fewRecords) appendColumn(dst []float64, input int) []float64 {
	if input >= r.width {
		return dst
	}
	for at, stride := input, r.stride(); at < len(r.rows); at += stride {
		dst = append(dst, r.rows[at])
	}
	return dst
}

// appendTimes appends the event times.
func (r *fewRecords) appendTimes(dst []int64) []int64 {
	for at := r.width; at < len(r.rows); at += r.stride() {
		dst = append(dst, int64(math.Float64bits(r.rows[at])))
	}
	return dst
}
