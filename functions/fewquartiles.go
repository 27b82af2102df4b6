package functions

import "math"

// This file finds the exact quartiles and percentiles of the columns of a Few, with the same results as samples.

// maxNetworkRows is the most rows that are sorted by the network. With more, the keys no longer fit in the fastest
// cache, and samples is faster, because it sorts only the values near each quartile.
const maxNetworkRows = 192

// fewQuartiles has the quartiles of each column, and the scratch memory for finding them.
type fewQuartiles struct {
	q1, median, q3 lanes
	isFound        bool // the three are those of the current table

	below, above, share pairs // see findNeighbours

	// The values of the columns are in sorted. If there are too many rows, that is empty, and they are in samples.
	sorted  sortedColumns
	samples []Accumulator
	present []float64
}

// sortColumns prepares f.quartiles for a table whose summary is in f.of.
func (f *Few) sortColumns(values []float64, rows, stride int) {
	q := f.quartiles
	q.isFound = false
	if rows <= maxNetworkRows {
		q.sorted = f.sort(q.sorted, values, rows, stride, f.columns)
		return
	}
	q.sorted = q.sorted[:0]
	for column := range f.columns {
		q.accumulate(column, values, rows, stride)
	}
}

// accumulate gives the values of one column of a table to its accumulator.
func (q *fewQuartiles) accumulate(column int, values []float64, rows, stride int) {
	q.present = q.present[:0]
	for row := range rows {
		if x := values[row*stride+column]; !math.IsNaN(x) {
			q.present = append(q.present, x)
		}
	}
	q.samples[column].Reset()
	q.samples[column].Add(nil, q.present)
}

// findQuartiles returns f.quartiles, after it has found all three for each column, unless it has done so already.
func (f *Few) findQuartiles() *fewQuartiles {
	q := f.quartiles
	if q.isFound {
		return q
	}
	q.isFound = true
	for column := range f.columns {
		switch n := f.Count(column); {
		case n == 0:
		case len(q.sorted) > 0:
			q.readSorted(column, n)
		default:
			s := q.samples[column].(*samples)
			q.q1[column], _ = s.q1()
			q.median[column], _ = s.median()
			q.q3[column], _ = s.q3()
		}
	}
	return q
}

// readSorted finds the quartiles of a sorted column with n values. These are moderate, so nothing can overflow.
func (q *fewQuartiles) readSorted(column, n int) {
	s := q.sorted
	q.median[column] = (s.at((n-1)/2, column) + s.at(n/2, column)) / 2
	if n < fewestInterpolated {
		q.q1[column] = s.at(0, column)
		q.q3[column] = s.at(n-1, column)
		return
	}
	j, delta := quartilePlace(1, n)
	q.q1[column] = weighted(s.at(j-1, column), s.at(j, column), delta)
	j, delta = quartilePlace(3, n)
	q.q3[column] = weighted(s.at(j-1, column), s.at(j, column), delta)
}

// percentile returns the quantile p of each column by the method r7. It does the arithmetic of interpolate for all
// columns at once, without the scaling, which changes no bit of moderate values.
func (f *Few) percentile(p decimal) *lanes {
	q := f.quartiles
	if len(q.sorted) == 0 {
		for column := range f.columns {
			f.last.hi[column], _ = q.samples[column].(*samples).quantile(p, r7)
		}
		return &f.last.hi
	}
	f.findNeighbours(p)
	width := f.do(f.minus, &q.above, &q.below)
	result := &f.do(f.plus, f.do(f.times, &q.share, width), &q.below).hi
	for column := range f.columns {
		a, b := q.below.hi[column], q.above.hi[column]
		// Near 0, the terms may have cancelled, or the sign of a zero may be lost.
		if math.Abs(result[column]) <= 2*cancelled*(b-a) {
			_, part, over := r7.place(p, max(f.Count(column), 1))
			result[column], _ = interpolate(a, b, part, over)
		}
	}
	return result
}

// findNeighbours finds the two values of each sorted column between which the quantile p lies, and the share of the
// upper one. If it lies at a value, both are that value.
func (f *Few) findNeighbours(p decimal) {
	q := f.quartiles
	var n, below, above int
	var share pair
	for column := range f.columns {
		if count := f.Count(column); count != n && count > 0 { // Most columns have as many values as the one before.
			i, part, over := r7.place(p, count)
			n = count
			below = i
			above = i + int(min(part, 1))
			share = shareOf(part, over)
		}
		q.below.hi[column] = q.sorted.at(below, column)
		q.above.hi[column] = q.sorted.at(above, column)
		q.share.hi[column] = share.hi
		q.share.lo[column] = share.lo
	}
}
