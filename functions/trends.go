package functions

import "math"

const aboutTheMeans = "sum((x - mean(x)) * (y - mean(y)))"

var trends = []Function{
	{
		Name: "slope", Doc: "the change per second, measured as the slope of a least-squares fit against event time",
		Formula: "the covariance of x and `t` divided by the variance of `t`, where `t` is in seconds",
		Empty:   noneOfOne + ", or if they all have the same event time",
		Source:  pythonStatistics + ".linear_regression; SQL REGR_SLOPE(x, t); " + shiftedSums,
		Example: "slope(x) of 1 at 10 s, 2 at 12 s, 3 at 14 s is 0.5",
		Unit:    PerSecondUnit, Operation: true, Kind: Comoments, Value: of((*comoments).slope),
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
	{
		Name: "corr", Doc: "the Pearson correlation coefficient, which ranges from -1 to 1",
		Formula: aboutTheMeans + " / sqrt(sum((x - mean(x))^2) * sum((y - mean(y))^2))",
		Empty:   noneOfOne + ", or if x or y is constant",
		Source:  pythonStatistics + ".correlation; SQL CORR; " + shiftedSums,
		Example: "corr(x, y) of 1 with 1, 2 with 3, 3 with 2 is 0.5",
		Unit:    NoUnit, Takes: TwoNumbers, Kind: Comoments, Value: of((*comoments).corr),
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
}

// comoments keeps the same sums as moments for both x and y, and the sum of the products of their differences. For a
// function of one argument, y is the event time in nanoseconds. The differences are exact, so large offsets, such as
// those of present-day timestamps, cost no precision.
type comoments struct {
	n        int64
	x, y     axis
	xy       pair // the sum of the products of the differences, scaled by 2^(x.e + y.e)
	infinite bool // a value was infinite, so there is no result
}

// axis holds the sums for one of the two variables: those of d = (v - k) * 2^e and of d^2, where v is a value and k is
// the first value. The exponent e follows the largest difference so far, so that squares neither overflow nor lose
// bits.
type axis struct {
	k pair
	e int
	sums
}

func (c *comoments) Add(times []int64, values []float64) {
	for i, x := range values {
		c.add(pair{x, 0}, pairOf(times[i]))
	}
}

func (c *comoments) AddRows(rows *Rows) {
	for i, x := range rows.X {
		c.add(pair{x, 0}, pair{rows.Y[i], 0})
	}
}

func (c *comoments) add(x, y pair) {
	if math.IsInf(x.hi, 0) || math.IsInf(y.hi, 0) {
		c.infinite = true
		return
	}
	if c.n++; c.n == 1 {
		c.x.k, c.y.k = x, y
		return
	}
	c.rescale(c.x.scaleFor(x), c.y.scaleFor(y))
	dx, dy := c.x.difference(x), c.y.difference(y)
	c.x.s1, c.x.s2 = c.x.s1.plus(dx), c.x.s2.plus(dx.times(dx))
	c.y.s1, c.y.s2 = c.y.s1.plus(dy), c.y.s2.plus(dy.times(dy))
	c.xy = c.xy.plus(dx.times(dy))
}

// scaleFor returns the exponent e that suits both v and the values that the axis already has.
func (a *axis) scaleFor(v pair) int {
	return min(a.e, scaleOf(math.Abs((v.hi-a.k.hi)+(v.lo-a.k.lo))))
}

func (a *axis) difference(v pair) pair {
	switch {
	case v == a.k: // they may be too large to scale up
		return pair{}
	case a.e == 0:
		return v.minus(a.k)
	}
	return v.scaled(a.e).minus(a.k.scaled(a.e))
}

func (c *comoments) rescale(ex, ey int) {
	if ex == c.x.e && ey == c.y.e {
		return
	}
	c.xy = c.xy.scaled(ex - c.x.e + ey - c.y.e)
	c.x.sums, c.y.sums = c.x.scaled(ex-c.x.e), c.y.scaled(ey-c.y.e)
	c.x.e, c.y.e = ex, ey
}

func (c *comoments) Merge(other Accumulator) {
	o := *other.(*comoments)
	infinite := c.infinite || o.infinite
	if c.n == 0 {
		*c = o
	} else if o.n > 0 {
		c.join(&o)
	}
	c.infinite = infinite
}

// join adds the sums of o, after moving them to c's k, as moments.join does. It changes o.
func (c *comoments) join(o *comoments) {
	ex, ey := min(c.x.scaleFor(o.x.k), o.x.e), min(c.y.scaleFor(o.y.k), o.y.e)
	c.rescale(ex, ey)
	o.rescale(ex, ey)
	n, dx, dy := pair{float64(o.n), 0}, c.x.difference(o.x.k), c.y.difference(o.y.k)
	c.xy = c.xy.plus(o.xy).plus(dx.times(o.y.s1.plus(dy.times(n)))).plus(dy.times(o.x.s1))
	c.x.join(o.x.sums, dx, n)
	c.y.join(o.y.sums, dy, n)
	c.n += o.n
}

// join adds the sums of n other values, whose differences were taken from k + d instead of from k.
func (a *axis) join(from sums, d, n pair) {
	moved := from.s1.plus(d.times(n))
	a.s1, a.s2 = a.s1.plus(moved), a.s2.plus(from.s2).plus(d.times(from.s1.plus(moved)))
}

func (c *comoments) Reset() { *c = comoments{x: axis{e: shift}, y: axis{e: shift}} }

// about turns a sum of products of differences from k into that of differences from the means.
func (c *comoments) about(products pair, a, b *axis) pair {
	return products.minus(a.s1.times(b.s1).over(float64(c.n)))
}

func (c *comoments) slope() (float64, bool) {
	if c.infinite || c.y.s2.hi == 0 {
		return none()
	}
	perSecond := c.about(c.xy, &c.x, &c.y).times(pair{1e9, 0})
	return perSecond.by(c.about(c.y.s2, &c.y, &c.y)).float(c.y.e - c.x.e), true
}

func (c *comoments) corr() (float64, bool) {
	if c.infinite || c.x.s2.hi == 0 || c.y.s2.hi == 0 {
		return none()
	}
	x, y := c.about(c.x.s2, &c.x, &c.x).sqrt(), c.about(c.y.s2, &c.y, &c.y).sqrt()
	return max(-1, min(c.about(c.xy, &c.x, &c.y).by(x).by(y).hi, 1)), true
}
