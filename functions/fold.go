package functions

import "math"

// This file has the inner loops of moments.Add, where that accumulator spends most of its time. They are limited by
// floating-point additions, so every addition that is saved makes them faster.

// tinyBits and hugeBits are the float64 bit patterns of tiny and huge. Both are powers of two, so only the exponent is
// set, which is stored with a bias of 1023.
const (
	tinyBits = (1023 - 400) << 52
	hugeBits = (1023 + 450) << 52
)

// ordinary reports whether |d| is in [tiny, huge], the range in which d can be squared without scaling.
func ordinary(d float64) bool {
	return math.Float64bits(d)<<1-tinyBits<<1 <= (hugeBits-tinyBits)<<1
}

// addAny adds values of any magnitude to the sums. The caller has already counted them in m.n.
func (m *moments) addAny(values []float64) {
	k, s1, s2 := m.k, m.near.s1, m.near.s2
	for _, x := range values {
		d, e := twoDiff(x, k)
		if ordinary(d) {
			s1, s2 = s1.gather(d, e), s2.gatherLess(square(d, e))
		} else if d != 0 {
			m.addFar(x)
		}
	}
	m.near = sums{s1, s2}
}

// addClose adds values as addAny does, but stops at the first that is not between k/2 and 2k. It returns how many it
// has added. For a signal that varies a little around a large offset, that is all of them. It is faster because such
// differences from k are exact (Sterbenz 1974, 4.3), and are either 0 or ordinary.
func (m *moments) addClose(values []float64) (n int) {
	half, ok := lowerBound(m.k)
	if !ok {
		return 0
	}
	k, s1, s2 := m.k, m.near.s1, m.near.s2
	for _, x := range values {
		if math.Float64bits(x)-half > twoExponents {
			break
		}
		d := x - k
		p := float64(d * d)
		s1, s2 = s1.gatherLess(d, 0), s2.gatherLess(p, math.FMA(d, d, -p))
		n++
	}
	m.near = sums{s1, s2}
	return n
}

// twoExponents is how much the bit pattern of a float64 grows when the number is multiplied by four, as from k/2 to 2k.
const twoExponents = 2 << 52

// lowerBound returns the bits of k/2. ok is false if k is too small or too large for addClose. From the constant least
// upwards, any value that is close to k but not equal to it differs from k by more than tiny.
func lowerBound(k float64) (half uint64, ok bool) {
	const least = 0x1p-340
	size := math.Abs(k)
	return math.Float64bits(k / 2), size >= least && size <= huge
}
