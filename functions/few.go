package functions

import "math"

// Few computes functions of columns that have a few values each. It gives the same bits as
// accumulators to which these values are added, in less time: it takes each step for all columns
// at once (lanes.go). It has one owner.
type Few struct {
	*arithmetic
	reads   []func(*Few) *lanes
	columns int
	of      summary
	last    pairs // the result of the last step
	divisor pairs
}

// NewFew gives nil if one of the functions needs its accumulator.
func NewFew(functions []Function) *Few {
	f := &Few{arithmetic: fastest()}
	for _, fn := range functions {
		if fn.ofFew == nil {
			return nil
		}
		f.reads = append(f.reads, fn.ofFew)
	}
	return f
}

// Compute writes the results of the first column to dst, then those of the second, and so on. If a
// function has no result, it writes NaN. There are 1 to FewColumns columns, and at least one row.
// Column c of row r is values[r*stride+c], which is NaN if the value is missing.
//
// The results of a column are valid only if Count is above 0.
func (f *Few) Compute(dst, values []float64, rows, stride, columns int) {
	used := (rows-1)*stride + columns
	if rows < 1 || columns < 1 || columns > min(stride, FewColumns) || used > len(values) {
		panic("functions: the columns are not within the values") // vector code checks no bounds
	}
	f.columns = columns
	f.fold(&f.of, values[:used], rows, stride, columns)
	for i, read := range f.reads {
		interleave(dst[i:], len(f.reads), read(f)[:columns])
	}
}

// interleave writes values in steps. Inlined, its loop would be short of registers.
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

// Count is the number of values that a column had in the last Compute. It is 0 if one of them is
// infinite, or too large or too small for sums without scaling. Such a column needs accumulators.
func (f *Few) Count(column int) int { return int(f.of.n.hi[column]) }

// The following take the same steps as the methods of accumulators that have their names.

func (f *Few) count() *lanes { return &f.of.n.hi }

func (f *Few) min() *lanes { return &f.of.least }

func (f *Few) max() *lanes { return &f.of.greatest }

func (f *Few) width() *lanes {
	for i := range f.columns {
		f.last.hi[i] = f.of.greatest[i] - f.of.least[i]
	}
	return &f.last.hi
}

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

// spread gives 0/0 for a column that has no more values than less says.
func (f *Few) spread(less float64) *pairs {
	for i := range f.columns {
		f.divisor.hi[i] = f.of.n.hi[i] - less
	}
	t := f.do(f.over, f.do(f.times, &f.of.s1, &f.of.s1), &f.of.n)
	return f.do(f.over, f.do(f.minus, &f.of.s2, t), &f.divisor)
}

func (f *Few) root(a *pairs) *lanes { return &f.do(f.sqrt, a, a).hi }

// do takes a step. Its result replaces that of the step before.
func (f *Few) do(s step, a, b *pairs) *pairs {
	s(&f.last, a, b, f.columns)
	return &f.last
}
