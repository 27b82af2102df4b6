package functions

import "math"

// Few computes functions for several columns that have only a few values each, as is typical of short windows. Its
// results are bit for bit those of accumulators, but it is faster, because it processes all columns at once, with
// vector instructions where the processor has them. Create one with [NewFew]. It is not safe for concurrent use.
type Few struct {
	*arithmetic
	reads   []func(*Few) *lanes
	columns int
	of      summary
	last    pairs // the result of the last step
	divisor pairs

	// quartiles is nil unless one of the functions is a quartile or a percentile.
	quartiles *fewQuartiles

	// These are the scratch memory of merge.
	part  summary
	c, nc pairs
}

// NewFew returns a Few that computes the given functions. It returns nil if one of them can only be computed with an
// accumulator. Few supports count, sum, mean, rms, min, max, range, median, q1, q3, the percentiles, and the variances
// and standard deviations.
func NewFew(functions []Function) *Few {
	f := &Few{arithmetic: fastest()}
	for _, fn := range functions {
		if fn.ofFew == nil {
			return nil
		}
		f.reads = append(f.reads, fn.ofFew)
		if fn.Kind == Samples && f.quartiles == nil {
			f.quartiles = &fewQuartiles{samples: Make(Samples, FewColumns)}
		}
	}
	return f
}

// Compute computes the functions for each column of a table. The value in row r and column c is values[r*stride+c],
// where NaN means that it is missing. The result of function i for column c is written to dst[c*n+i], where n is the
// number of functions. It is NaN if the function has no result.
//
// There must be at least one row, and from 1 to [FewColumns] columns, but no more than stride. Compute panics
// otherwise, or if values is too short. The results of a column are valid only if [Few.Count] is above 0 for it.
//
// The rows are divided into consecutive parts, such as those of several partitions. parts has the number of rows in each, which
// must be at least 1. The results are bit for bit those of giving each part an accumulator of its own, and merging
// these in order.
func (f *Few) Compute(dst, values []float64, parts []int, stride, columns int) {
	f.columns = columns
	rows := parts[0]
	f.summarize(&f.of, values, rows, stride)
	for _, n := range parts[1:] {
		f.summarize(&f.part, values[rows*stride:], n, stride)
		f.merge(&f.of, &f.part)
		rows += n
	}
	if f.quartiles != nil {
		f.sortColumns(values, rows, stride)
	}
	for i, read := range f.reads {
		interleave(dst[i:], len(f.reads), read(f)[:columns])
	}
}

// summarize replaces a summary with that of the first rows of a table.
func (f *Few) summarize(to *summary, values []float64, rows, stride int) {
	used := (rows-1)*stride + f.columns
	if rows < 1 || f.columns < 1 || f.columns > min(stride, FewColumns) || used > len(values) {
		panic("functions: the columns are not within the values") // vector code checks no bounds
	}
	f.fold(to, values[:used], rows, stride, f.columns)
}

// merge adds one summary to another, with the arithmetic of moments.join and extent.Merge. That also works for a column
// that is empty in either of them, because all its terms are 0.
func (f *Few) merge(to, from *summary) {
	for i := range f.columns {
		if to.n.hi[i] == 0 {
			to.k.hi[i] = from.k.hi[i]
		}
		if to.isExtreme(i) || from.isExtreme(i) {
			to.n.hi[i] = 0
		} else {
			to.n.hi[i] += from.n.hi[i]
		}
		span := extent{to.least[i], to.greatest[i]}
		span.fold(from.least[i], from.greatest[i])
		to.least[i] = span.least
		to.greatest[i] = span.greatest
	}
	f.minus(&f.c, &from.k, &to.k, f.columns)
	f.times(&f.nc, &f.c, &from.n, f.columns)

	growth := f.do(f.times, &f.c, f.do(f.plus, f.do(f.plus, &from.s1, &from.s1), &f.nc))
	f.plus(&to.s2, &to.s2, &from.s2, f.columns)
	f.plus(&to.s2, &to.s2, growth, f.columns)
	f.plus(&to.s1, &to.s1, &from.s1, f.columns)
	f.plus(&to.s1, &to.s1, &f.nc, f.columns)
}

// interleave writes values to every step-th element of dst. It must not be inlined, because its loop would then run
// short of registers.
//
//go:noinline
func interleave(dst []float64, step int, values []float64) {
	for i, v := range values {
		if v != v {
			v = math.NaN() // processors differ in the NaN that 0/0 gives
		}
		dst[i*step] = v
	}
}

// Count returns the number of values that a column had in the last call of Compute. It also returns 0 if one of the
// values is infinite, or so large or small that its sums would need scaling. Use accumulators for such a column.
func (f *Few) Count(column int) int { return int(f.of.n.hi[column]) }

// The following methods do the same arithmetic, in the same order, as the accumulators' methods of the same names.

func (f *Few) count() *lanes { return &f.of.n.hi }

func (f *Few) min() *lanes { return &f.of.least }

func (f *Few) max() *lanes { return &f.of.greatest }

func (f *Few) width() *lanes {
	for i := range f.columns {
		f.last.hi[i] = f.of.greatest[i] - f.of.least[i]
	}
	return &f.last.hi
}

func (f *Few) q1() *lanes { return &f.findQuartiles().q1 }

func (f *Few) median() *lanes { return &f.findQuartiles().median }

func (f *Few) q3() *lanes { return &f.findQuartiles().q3 }

func (f *Few) sum() *lanes { return &f.total().hi }

func (f *Few) mean() *lanes { return &f.do(f.over, f.total(), &f.of.n).hi }

func (f *Few) rms() *lanes {
	t := f.do(f.plus, f.total(), &f.of.s1)
	t = f.do(f.plus, f.do(f.times, t, &f.of.k), &f.of.s2)
	return f.root(f.do(f.over, t, &f.of.n))
}

func (f *Few) varSamp() *lanes { return &f.spread(1).hi }

func (f *Few) varPop() *lanes { return &f.spread(0).hi }

func (f *Few) stdevSamp() *lanes { return f.root(f.spread(1)) }

func (f *Few) stdevPop() *lanes { return f.root(f.spread(0)) }

func (f *Few) total() *pairs { return f.do(f.plus, f.do(f.times, &f.of.k, &f.of.n), &f.of.s1) }

// spread returns the variance of each column, with n - less as the divisor. It is 0/0, which is NaN, for a column with
// exactly less values.
func (f *Few) spread(less float64) *pairs {
	for i := range f.columns {
		f.divisor.hi[i] = f.of.n.hi[i] - less
	}
	t := f.do(f.over, f.do(f.times, &f.of.s1, &f.of.s1), &f.of.n)
	return f.do(f.over, f.do(f.minus, &f.of.s2, t), &f.divisor)
}

func (f *Few) root(a *pairs) *lanes { return &f.do(f.sqrt, a, a).hi }

// do applies an operation to all columns. Its result overwrites that of the previous operation.
func (f *Few) do(s step, a, b *pairs) *pairs {
	s(&f.last, a, b, f.columns)
	return &f.last
}
