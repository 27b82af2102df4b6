package functions

import "math"

const (
	sorted  = "; the values are sorted and numbered from 1"
	weibull = "Hyndman & Fan 1996, type 6; numpy.quantile's weibull; Python statistics.quantiles(n=4), from three values on"
)

var quantiles = []Function{
	{
		Name: "median", Doc: "the middle value, or the mean of the two middle values",
		Formula: "(x[floor((n+1)/2)] + x[ceil((n+1)/2)]) / 2" + sorted, Empty: noneOfNone, Source: pythonStatistics + ".median",
		Example: "median(x) of 3, 1, 4, 2 is 2.5",
		Unit:    SameUnit, Operation: true, FirstValue: true, Kind: Samples, Value: of((*samples).median), ofFew: (*Few).median,
		Traits: Traits{Safe, Weighted, Varies, Level},
	},
	{
		Name: "q1", Doc: "the first quartile",
		Formula: "the value at position `(n+1)/4`, interpolated linearly. The position is clamped between 1 and `n`" + sorted, Empty: noneOfNone, Source: weibull,
		Example: "q1(x) of 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 is 2.75",
		Unit:    SameUnit, Operation: true, FirstValue: true, Kind: Samples, Value: of((*samples).q1), ofFew: (*Few).q1,
		Traits: Traits{Safe, Weighted, Varies, Level},
	},
	{
		Name: "q3", Doc: "the third quartile",
		Formula: "the value at position `3*(n+1)/4`, interpolated linearly. The position is clamped between 1 and `n`" + sorted, Empty: noneOfNone, Source: weibull,
		Example: "q3(x) of 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 is 8.25",
		Unit:    SameUnit, Operation: true, FirstValue: true, Kind: Samples, Value: of((*samples).q3), ofFew: (*Few).q3,
		Traits: Traits{Safe, Weighted, Varies, Level},
	},
	percentiles["p95"],
	{
		Name: "quantile", Doc: "the value below which a fraction p of the values fall; setting p to 0.5 gives the median",
		Formula: "the linearly interpolated value at position `(n+1)*p` for method r6, `(n-1)*p + 1` for r7 or `(n+1/3)*p + 1/3` for r8. " +
			"The position is clamped between 1 and `n`" + sorted,
		Empty:   noneOfNone,
		Source:  "Hyndman & Fan 1996, types 6 to 8; numpy.quantile's weibull, linear and median_unbiased",
		Example: "quantile(x, 0.9) of 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 is 9.9",
		Unit:    SameUnit, Params: quantileParams, Kind: Samples, With: quantile,
		Traits: Traits{Safe, Weighted, Varies, Level},
	},
	{
		Name: "approx_quantile", Doc: "an estimate of the quantile that is accurate to within 1%, computed without storing the values",
		Formula: "the value at position `ceil(n*p)` (or the smallest value if p is 0), to within 1%" + sorted, Empty: noneOfNone,
		Source:  "inverted CDF: Hyndman & Fan 1996, type 1; DDSketch (Masson, Rim & Lee 2019), 64 linear buckets from one power of 2 to the next",
		Example: "approx_quantile(x, 0.5) of 2, 1, 900 is 2.015625",
		Unit:    SameUnit, Params: quantileParams[:1], Kind: Sketch, With: approxQuantile,
		Traits: Traits{Safe, Weighted, Varies, Level},
	},
}

func (s *samples) median() (float64, bool) {
	n := len(s.keys)
	if n == 0 {
		return none()
	}
	a, b := s.at((n-1)/2), s.at(n/2)
	if m := (a + b) / 2; !math.IsInf(m, 0) {
		return some(m)
	}
	return float64(a/2) + float64(b/2), true // a + b overflowed, where Python gives Inf
}

func (s *samples) q1() (float64, bool) { return s.quartile(1) }

func (s *samples) q3() (float64, bool) { return s.quartile(3) }

// quartile computes step by step as Python's statistics.quantiles does, so that the bits are
// equal. The position is i(n+1)/4. With one or two values, that lies outside them. Python then
// extrapolates, whereas this gives the nearest value, as NumPy does.
func (s *samples) quartile(i int) (float64, bool) {
	n := len(s.keys)
	switch {
	case n == 0:
		return none()
	case n < fewestInterpolated && i == 1:
		return s.at(0), true
	case n < fewestInterpolated:
		return s.at(n - 1), true
	}
	j, delta := quartilePlace(i, n)
	return between(s.at(j-1), s.at(j), delta)
}

// fewestInterpolated is the least number of values among which the positions of q1 and q3 lie.
const fewestInterpolated = 3

// quartilePlace returns the place of the quartile i among n sorted values, of which there must be at least
// fewestInterpolated. It is delta quarters of the way from the index j-1 to j.
func quartilePlace(i, n int) (j int, delta float64) {
	j = min(i*(n+1)/4, n-1)
	return j, float64(i*(n+1) - 4*j)
}

// weighted is between for values that cannot overflow.
func weighted(a, b, delta float64) float64 { return (float64(a*(4-delta)) + float64(b*delta)) / 4 }

// between gives the value delta quarters of the way from a to b.
func between(a, b, delta float64) (float64, bool) {
	v := weighted(a, b, delta)
	switch {
	case math.Abs(v) <= math.MaxFloat64:
		return v, true
	case delta == 0 || a == b: // 0*Inf and Inf-Inf must not enter the result
		return a, true
	case delta == 4:
		return b, true
	}
	const eighth = 0.125 // four quarters overflowed, where Python gives Inf
	v = float64(a*eighth*(4-delta)) + float64(b*eighth*delta)
	return some(v * 2)
}
