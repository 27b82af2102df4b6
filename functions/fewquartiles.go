package functions

import "math"

// This file finds the exact quartiles of the columns of a Few, with the same results as samples.

// maxNetworkRows is the most rows that are sorted by the network. With more, the keys no longer fit in the fastest
// cache, and samples is faster, because it sorts only the values near each quartile.
const maxNetworkRows = 192

// fewQuartiles has the quartiles of each column, and the scratch memory for finding them.
type fewQuartiles struct {
	q1, median, q3 lanes

	sorted  sortedColumns
	present []float64
	samples *samples
}

// findQuartiles fills f.quartiles from a table whose summary is in f.of.
func (f *Few) findQuartiles(values []float64, rows, stride int) {
	q := f.quartiles
	if rows > maxNetworkRows {
		for column := range f.columns {
			q.accumulate(column, values, rows, stride)
		}
		return
	}
	q.sorted = f.sort(q.sorted, values, rows, stride, f.columns)
	for column := range f.columns {
		if n := f.Count(column); n > 0 {
			q.readSorted(column, n)
		}
	}
}

// readSorted finds the quartiles of a sorted column with n values. These are moderate, so nothing can overflow.
func (q *fewQuartiles) readSorted(column, n int) {
	s := q.sorted
	q.median[column] = (s.at((n-1)/2, column) + s.at(n/2, column)) / 2
	if n < 2 {
		q.q1[column] = math.NaN()
		q.q3[column] = math.NaN()
		return
	}
	j, delta := quartilePlace(1, n)
	q.q1[column] = weighted(s.at(j-1, column), s.at(j, column), delta)
	j, delta = quartilePlace(3, n)
	q.q3[column] = weighted(s.at(j-1, column), s.at(j, column), delta)
}

// accumulate finds the quartiles of one column of a table with an accumulator.
func (q *fewQuartiles) accumulate(column int, values []float64, rows, stride int) {
	q.present = q.present[:0]
	for row := range rows {
		if x := values[row*stride+column]; !math.IsNaN(x) {
			q.present = append(q.present, x)
		}
	}
	q.samples.Reset()
	q.samples.Add(nil, q.present)
	q.q1[column], _ = q.samples.q1() // It is NaN if there is none.
	q.median[column], _ = q.samples.median()
	q.q3[column], _ = q.samples.q3()
}
