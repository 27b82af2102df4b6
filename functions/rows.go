package functions

import "math"

// Rows holds the arguments of a function for several records, as columns in offset order. Every column that is not nil
// has the length of Times. The caller leaves out records with a missing argument, except that the condition of
// increase_if may be missing.
type Rows struct {
	// Times has the event time of each row, in nanoseconds since the epoch.
	Times []int64
	// X has the first argument. It is NaN in the rows where that argument is a string.
	X []float64
	// Strings has the first argument in the rows where it is a string. It may be nil if there is no such row.
	Strings [][]byte
	// Y has the second argument, if the function has one. For increase_if it is the condition.
	Y []float64
	// Starts has the start times of a counter (see Mark.Start), with NaN in the rows that have none. It may be nil.
	Starts []float64

	// XRests and YRests have the rounding errors of X and Y (see Rest). Nil means that all are 0.
	XRests, YRests []float64
}

// RowAccumulator is an accumulator that accepts [Rows]. That is needed for functions of two arguments, and for an
// argument that may be a number in one record and a string in the next. The kinds [Distinct], [Cardinality],
// [TextEnds], [ExtentBy] and [Comoments] implement it, and so does every [Track] and [Collector].
type RowAccumulator interface {
	Accumulator
	// AddRows is like Add for rows. It does not retain them.
	AddRows(rows *Rows)
}

// text returns the argument x of row i if it is a string, and nil otherwise.
func (r *Rows) text(i int) []byte {
	if r.Strings == nil {
		return nil
	}
	return r.Strings[i]
}

// Mark returns the start time and the condition of row i, which is a sample of a counter. A missing condition counts as
// false.
func (r *Rows) Mark(i int) (m Mark) {
	if r.Starts != nil && !math.IsNaN(r.Starts[i]) {
		m.Start = r.Starts[i]
	}
	m.Off = r.Y != nil && (r.Y[i] == 0 || r.Y[i] != r.Y[i])
	return m
}

// restAt returns rests[i], or 0 if rests is nil.
func restAt(rests []float64, i int) float64 {
	if rests == nil {
		return 0
	}
	return rests[i]
}

// chosen returns text if the result is a string, which accumulators indicate by a value of NaN, and otherwise nil. An
// empty string is returned as an empty slice that is not nil.
func chosen(value float64, text []byte) []byte {
	switch {
	case value == value:
		return nil
	case text == nil:
		return []byte{}
	}
	return text
}
