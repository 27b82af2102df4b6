package functions

import "math"

// This file has the arithmetic of pair.go for several columns at once, each in a lane. The code
// here runs on any processor, and defines the bits that vector code has to give.

// FewColumns is how many columns Few computes at once, at most.
const FewColumns = 16

// lanes has a number for each column.
type lanes [FewColumns]float64

// pairs has a pair for each column.
type pairs struct{ hi, lo lanes }

func (p *pairs) at(i int) pair { return pair{p.hi[i], p.lo[i]} }

func (p *pairs) set(i int, v pair) { p.hi[i], p.lo[i] = v.hi, v.lo }

// summary has what moments and extent keep, for each column.
type summary struct {
	n, k            pairs // lo is 0; n is 0 if a value is not moderate
	s1, s2          pairs // their halves do not overlap
	least, greatest lanes
}

// step applies a method of pair to the first n lanes. It may write anything to the other lanes.
// to may be a or b.
type step func(to, a, b *pairs, n int)

// arithmetic has the loops of one kind of processor.
type arithmetic struct {
	fold               func(to *summary, values []float64, rows, width, columns int)
	plus, minus, times step
	over               step // divides by b.hi
	sqrt               step // of a
}

var portable = arithmetic{
	fold: func(to *summary, values []float64, _, width, columns int) {
		for i := range columns {
			to.fold(i, values, width)
		}
	},
	plus:  eachLane(pair.plus),
	minus: eachLane(pair.minus),
	times: eachLane(pair.times),
	over:  eachLane(func(a, b pair) pair { return a.over(b.hi) }),
	sqrt:  eachLane(func(a, _ pair) pair { return a.sqrt() }),
}

func eachLane(do func(a, b pair) pair) step {
	return func(to, a, b *pairs, n int) {
		for i := range to.hi[:n] {
			to.set(i, do(a.at(i), b.at(i)))
		}
	}
}

// The bits of the least and the greatest size of a moderate value: 2^-340 and 2^449.
const (
	leastModerate    = (1023 - 340) << 52
	greatestModerate = (1023 + 449) << 52
)

// moderate reports whether x is 0 or of such a size. Moderate values are multiples of 2^-392. So
// their differences are 0 or ordinary, and moments scales nothing.
func moderate(x float64) bool {
	return math.Float64bits(x)<<1-leastModerate<<1 <= (greatestModerate-leastModerate)<<1 || x == 0
}

// fold makes lane i the summary of column i.
func (s *summary) fold(i int, values []float64, width int) {
	var s1, s2 pair
	n, k, span := 0, 0.0, extent{math.Inf(1), math.Inf(-1)}
	for at := i; at < len(values); at += width {
		x := values[at]
		if x != x {
			continue
		}
		if !moderate(x) {
			n = 0
			break
		}
		if n++; n == 1 {
			k, span = x, extent{x, x}
			continue
		}
		if x != 0 {
			span = extent{min(span.least, x), max(span.greatest, x)} // without a branch
		} else {
			span.fold(x, x) // of +0 and -0, the first one stays
		}
		d, e := twoDiff(x, k)
		s1, s2 = s1.gather(d, e), s2.gather(square(d, e))
	}
	s.n.hi[i], s.k.hi[i], s.least[i], s.greatest[i] = float64(n), k, span.least, span.greatest
	s.s1.set(i, s1.normal())
	s.s2.set(i, s2.normal())
}
