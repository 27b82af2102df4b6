package functions

import "math"

// This file has the arithmetic of pair.go for several columns at once, each in a lane. The code
// here runs on any processor, and defines the bits that vector code has to give.
//
// With AVX2, one instruction serves four lanes. That is written in assembly, because Go's package for
// vectors is still an experiment. The build tag purego turns it off.

// FewColumns is the largest number of columns that one call of [Few.Compute] accepts.
const FewColumns = 16

// lanes holds one number for each column. Lane i belongs to column i.
type lanes [FewColumns]float64

// pairs holds one double-double number (see pair) for each column.
type pairs struct{ hi, lo lanes }

func (p *pairs) at(i int) pair { return pair{p.hi[i], p.lo[i]} }

func (p *pairs) set(i int, v pair) { p.hi[i], p.lo[i] = v.hi, v.lo }

// summary holds, for each column, the same state as the accumulators moments and extent.
type summary struct {
	// n is the number of values, and k is the first value. Both fit in a float64, so their lo halves are 0. If a column
	// has a value that is not moderate, its n is 0 and its sums must not be used.
	n, k pairs
	// s1 and s2 are the sums of x - k and of its square. They are normalized, so hi and lo do not overlap.
	s1, s2          pairs
	least, greatest lanes
}

// isExtreme reports whether a column has a value that is not moderate. An empty column has an n of 0 too, but no extent.
func (s *summary) isExtreme(i int) bool { return s.n.hi[i] == 0 && s.least[i] <= s.greatest[i] }

// step applies a method of pair to the first n lanes. It may write anything to the other lanes.
// to may be a or b.
type step func(to, a, b *pairs, n int)

// arithmetic is a set of operations on lanes, implemented either in portable Go or for one kind of processor.
type arithmetic struct {
	fold               func(to *summary, values []float64, rows, stride, columns int)
	plus, minus, times step
	over               step // divides a by b.hi, and ignores b.lo
	sqrt               step // takes the square root of a, and ignores b

	// These are the steps of sorting (see network.go). They may write anything to the lanes beyond the columns.
	toKeys   func(keys []keyRow, values []float64, stride, columns int)
	exchange func(keys []keyRow, bit, first, distance, columns int)
}

var portable = arithmetic{
	fold: func(to *summary, values []float64, _, stride, columns int) {
		for i := range columns {
			to.fold(i, values, stride)
		}
	},
	plus: func(to, a, b *pairs, n int) {
		for i := range to.hi[:n] {
			to.set(i, a.at(i).plus(b.at(i)))
		}
	},
	minus: func(to, a, b *pairs, n int) {
		for i := range to.hi[:n] {
			to.set(i, a.at(i).minus(b.at(i)))
		}
	},
	times: func(to, a, b *pairs, n int) {
		for i := range to.hi[:n] {
			to.set(i, a.at(i).times(b.at(i)))
		}
	},
	over: func(to, a, b *pairs, n int) {
		for i := range to.hi[:n] {
			to.set(i, a.at(i).over(b.hi[i]))
		}
	},
	sqrt: func(to, a, _ *pairs, n int) {
		for i := range to.hi[:n] {
			to.set(i, a.at(i).sqrt())
		}
	},
	toKeys:   toKeys,
	exchange: exchange,
}

// These are the float64 bit patterns of 2^-340 and 2^449, the smallest and the largest magnitude of a moderate value
// other than 0.
const (
	leastModerate    = (1023 - 340) << 52
	greatestModerate = (1023 + 449) << 52
)

// moderate reports whether x is 0, or has a magnitude between 2^-340 and 2^449. Such values are multiples of 2^-392, so
// their differences are 0 or ordinary, and moments would not scale them.
func moderate(x float64) bool {
	return math.Float64bits(x)<<1-leastModerate<<1 <= (greatestModerate-leastModerate)<<1 || x == 0
}

// fold makes lane i the summary of column i.
func (s *summary) fold(i int, values []float64, stride int) {
	if s.foldClose(i, values, stride) {
		return
	}
	var s1, s2 pair
	n, k, span := 0, 0.0, extent{math.Inf(1), math.Inf(-1)}
	for at := i; at < len(values); at += stride {
		x := values[at]
		if x != x {
			continue
		}
		span.fold(x, x)
		if !moderate(x) {
			n = 0
			break
		}
		if n++; n == 1 {
			k = x
		}
		d, e := twoDiff(x, k)
		s1, s2 = s1.gather(d, e), s2.gather(square(d, e))
	}
	s.set(i, n, k, sums{s1, s2}, span)
}

// foldClose is a faster version of fold. It returns false if a value is not close to the first one, as moments.addClose
// defines it. Close values have the same sign, so their magnitudes can be compared by their bits.
func (s *summary) foldClose(i int, values []float64, stride int) bool {
	n, k := 1, values[i]
	half, ok := lowerBound(k)
	if !ok || !moderate(k/2) || !moderate(2*k) {
		return false
	}
	var s1, s2 pair
	least, greatest := math.Float64bits(k), math.Float64bits(k)
	for at := i + stride; at < len(values); at += stride {
		size := math.Float64bits(values[at])
		if size-half > twoExponents {
			return false
		}
		n, least, greatest = n+1, min(least, size), max(greatest, size)
		d := values[at] - k
		p := float64(d * d)
		s1, s2 = s1.gather(d, 0), s2.gather(p, math.FMA(d, d, -p))
	}
	if k < 0 {
		least, greatest = greatest, least
	}
	s.set(i, n, k, sums{s1, s2}, extent{math.Float64frombits(least), math.Float64frombits(greatest)})
	return true
}

func (s *summary) set(i, n int, k float64, near sums, span extent) {
	s.n.hi[i], s.k.hi[i], s.least[i], s.greatest[i] = float64(n), k, span.least, span.greatest
	s.s1.set(i, near.s1.normal())
	s.s2.set(i, near.s2.normal())
}
