package functions

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
)

// sketch counts values by buckets. There are 64 of equal width between a power of two and the
// next, and the middle of a bucket is within 1/128 of every value in it. The memory depends on
// the range of the values, not on their number: 512 bytes for each power of two between the
// values nearest to 0 and those farthest from it, on either side.
//
// It is a DDSketch with the logarithm interpolated between powers of two. So the bits of a value
// give its bucket, and are the same on every machine. Counts can be added, so neither order nor
// partitions matter.
type sketch struct {
	sides  [2]side // the values above 0, and those below
	zeros  int64
	extent extent // the minimum and the maximum, to which results are clamped
}

// side counts the values of one sign, by bucket. from is the number of the first bucket in
// counts.
type side struct {
	from   int
	counts []int64
	n      int64 // the number of values, including infinite ones, which have no bucket
}

func (s *sketch) Add(_ []int64, values []float64) {
	s.extent.Add(nil, values)
	for _, x := range values {
		b := math.Float64bits(x)
		if size := b &^ signBit; size > 0 {
			s.sides[b>>63].count(size)
		} else {
			s.zeros++
		}
	}
}

func (s *sketch) Merge(other Accumulator) {
	o := other.(*sketch)
	s.extent.Merge(&o.extent)
	s.zeros += o.zeros
	for i := range s.sides {
		s.sides[i].merge(&o.sides[i])
	}
}

func (s *sketch) Reset() {
	s.zeros = 0
	for i := range s.sides {
		s.sides[i] = side{counts: s.sides[i].counts[:0]}
	}
	s.extent.Reset()
}

// count adds a value above 0, given by its bits.
func (s *side) count(b uint64) {
	s.n++
	if b == infinity {
		return
	}
	bucket := bucketOf(b)
	at := bucket - s.from
	if uint(at) >= uint(len(s.counts)) {
		s.cover(bucket, bucket+1)
		at = bucket - s.from
	}
	s.counts[at]++
}

func (s *side) merge(o *side) {
	s.n += o.n
	if len(o.counts) == 0 {
		return
	}
	s.cover(o.from, o.from+len(o.counts))
	for i, n := range o.counts {
		s.counts[o.from-s.from+i] += n
	}
}

// cover extends counts to include the buckets from a up to, but not including, b. The range that results does not
// depend on the order in which values arrive.
func (s *side) cover(a, b int) {
	const grain = 32
	a, b = a&^(grain-1), (b+grain-1)&^(grain-1)
	if len(s.counts) > 0 {
		a, b = min(a, s.from), max(b, s.from+len(s.counts))
	} else {
		s.from = a
	}
	old, front := s.counts, s.from-a
	s.from, s.counts = a, slices.Grow(s.counts, b-a-len(old))[:b-a]
	copy(s.counts[front:], old)
	clear(s.counts[:front])
	clear(s.counts[front+len(old):])
}

// at returns the approximate magnitude of the value with the given rank on this side. Rank 1 is the value nearest to 0.
func (s *side) at(place int64) float64 {
	for i, n := range s.counts {
		if place -= n; place <= 0 {
			return middleOf(s.from + i)
		}
	}
	return math.Inf(1)
}

// A bucket's number is the bits of its values without those of the fraction after the first six.
// Values that are too small for a float64 of full precision are numbered as if they were 2^64
// times as large.
const (
	fractionLeft = 52 - 6
	lift         = 64 << 6
	leastFull    = 1 << 6 // the bucket of 2^-1022
	infinity     = 2047 << 52
)

// bucketOf gives the bucket of a finite value above 0 from its bits.
func bucketOf(b uint64) int {
	if i := int(b >> fractionLeft); i >= leastFull {
		return i
	}
	return int(math.Float64bits(math.Float64frombits(b)*0x1p64)>>fractionLeft) - lift
}

// middleOf gives the middle of a bucket, or its value if it has a single one.
func middleOf(i int) float64 {
	scale := 1.0
	if i < leastFull {
		i, scale = i+lift, 0x1p-64
	}
	low := math.Float64frombits(uint64(i) << fractionLeft)
	half := math.Float64frombits(uint64(2*i+1)<<(fractionLeft-1)) - low
	return float64(low*scale) + float64(half*scale) // half of the smallest step is 0
}

func approxQuantile(params []Literal) (func(Accumulator) (float64, bool), error) {
	p, err := shareParam(params)
	if err != nil {
		return nil, err
	}
	if len(params) > 1 {
		return nil, &ParamError{1, fmt.Sprintf("found %d arguments after x, but only p is allowed", len(params))}
	}
	return of(func(s *sketch) (float64, bool) { return s.quantile(p) }), nil
}

// quantile gives approximately the value at place n*p, rounded up, of all values sorted.
func (s *sketch) quantile(p decimal) (float64, bool) {
	above, below := &s.sides[0], &s.sides[1]
	n := below.n + s.zeros + above.n
	if n == 0 {
		return none()
	}
	v, place := 0.0, p.placeOf(n)
	switch {
	case place <= below.n:
		v = -below.at(below.n + 1 - place)
	case place > below.n+s.zeros:
		v = above.at(place - below.n - s.zeros)
	}
	if v < s.extent.least {
		return s.extent.least, true
	}
	if v > s.extent.greatest {
		return s.extent.greatest, true
	}
	return v, true
}

// placeOf gives n*p rounded up, but at least 1.
func (p decimal) placeOf(n int64) int64 {
	high, low := bits.Mul64(uint64(n), p.whole)
	whole, rest := bits.Div64(high, low, p.over)
	if rest > 0 || whole == 0 {
		whole++
	}
	return int64(whole)
}
