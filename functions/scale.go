package functions

import "math"

// This file handles the differences of moments whose squares would overflow or lose bits.

const (
	tiny  = 0x1p-400
	huge  = 0x1p450 // huge^2 * n^2 is finite
	shift = 600
)

// far holds the sums of differences outside the ordinary range, and counts infinities.
type far struct {
	// big has the sums for the differences above huge, which are first multiplied by 2^-shift. small has the sums for
	// the differences below tiny, which are first multiplied by 2^shift.
	big, small sums
	up, down   int64
}

// addFar adds a value that is counted in n, and whose difference is outside the ordinary range.
func (m *moments) addFar(x float64) {
	f := m.widen()
	switch d := math.Abs(x - m.k); {
	case x > math.MaxFloat64:
		f.up++
		m.n--
	case x < -math.MaxFloat64:
		f.down++
		m.n--
	case d < tiny:
		f.small = f.small.gather(twoDiff(math.Ldexp(x, shift), math.Ldexp(m.k, shift)))
	default:
		f.big = f.big.gather(twoDiff(math.Ldexp(x, -shift), math.Ldexp(m.k, -shift)))
	}
}

func (m *moments) widen() *far {
	if m.far == nil {
		m.far = new(far)
	}
	m.wide = true
	return m.far
}

// scale returns the exponent e by which the differences should be scaled, as d * 2^e, when all sums are combined. The
// largest differences decide, because any that underflow at their scale are too small to affect the result.
func (m *moments) scale() int {
	switch {
	case m.wide && m.far.big.s2.hi != 0:
		return -shift
	case m.near.s2.hi != 0:
		return 0
	}
	return shift
}

func scaleOf(d float64) int {
	switch {
	case d > huge:
		return -shift
	case d >= tiny:
		return 0
	}
	return shift
}

// at combines the near and the far sums into the sums of d * 2^e and of its square. e must not exceed m.scale(), or the
// sums could overflow.
func (m *moments) at(e int) sums {
	if e == 0 && !m.wide { // nearly always
		return sums{m.near.s1.normal(), m.near.s2.normal()}
	}
	s := m.near.scaled(e)
	if m.wide {
		big, small := m.far.big.scaled(e+shift), m.far.small.scaled(e-shift)
		s.s1 = big.s1.plus(s.s1).plus(small.s1)
		s.s2 = big.s2.plus(s.s2).plus(small.s2)
	}
	return s
}

// keep replaces all sums of m with s, in which the differences are scaled by 2^e.
func (m *moments) keep(s sums, e int) {
	m.near = sums{}
	if m.wide {
		m.far.big, m.far.small = sums{}, sums{}
	}
	switch {
	case s.s2.hi == 0: // all values are k
	case e == 0:
		m.near = s
	case e > 0:
		m.widen().small = s
	default:
		m.widen().big = s
	}
}

// gather returns the sums with one more difference added. d is the rounded difference, and e is its rounding error.
func (s sums) gather(d, e float64) sums {
	return sums{s.s1.gather(d, e), s.s2.gather(square(d, e))}
}

func (s sums) scaled(e int) sums {
	s = sums{s.s1.normal(), s.s2.normal()}
	if e == 0 {
		return s
	}
	return sums{s.s1.scaled(e), s.s2.scaled(2 * e)}
}
