package simulation

import (
	"math"
	"math/big"
)

// This file computes the functions of series a second time, sample by sample and in fractions.

// counter is what is known of a counter at one of its points.
type counter struct {
	hasLevel     bool
	level, since float64 // since is what has been counted since the counter left its level
	follows      bool    // a step ends here
	grew         float64 // by that step
	interval     int64   // of the last step that took time
	counted      float64 // since its beginning
}

// followCounter gives each point after the first its counter. The modulus is 0 unless the counter wraps around.
func followCounter(points []point, maxGap int64, modulus float64) {
	for i := 1; i < len(points); i++ {
		before, p := points[i-1], &points[i]
		if p.carried || p.at-before.at > maxGap {
			continue
		}
		p.counter = before.counter
		p.follows, p.grew = true, p.step(before.value, p.value, modulus)
		if p.at > before.at {
			p.interval, p.counted = p.at-before.at, 0
		}
		p.counted += p.grew
	}
}

func (c *counter) step(before, value, modulus float64) float64 {
	// ahead is how far the counter has to count from one value to another. Without a modulus, it is NaN.
	ahead := func(from, to float64) float64 { return math.Mod(to-from+modulus, modulus) }
	grown := value - before
	flickers := modulus > 0 && grown == -1
	if before > 0 && value <= before/2 && !flickers {
		grown = value
	}
	countsOn := ahead(before, value) < modulus/2
	laps := countsOn && ahead(c.level, before) < modulus/2
	returns := c.hasLevel && !laps && math.Abs(value-c.level) < min(math.Abs(grown), 0.1*c.level)
	// An invalid reading makes a wrap and a rise of half a lap or more, in either order.
	wraps := func(from, to float64) bool { return to < from && ahead(from, to) < modulus/2 }
	leaps := func(from, to float64) bool { return modulus > 0 && to-from >= modulus/2 }
	turns := wraps(c.level, before) && leaps(before, value) || leaps(c.level, before) && wraps(before, value)
	returns = returns || c.hasLevel && turns && math.Abs(value-c.level) < 0.1*modulus
	if !returns && (wraps(before, value) || leaps(before, value)) {
		c.hasLevel = true
		c.level = before
		c.since = 0
	}
	switch {
	case returns:
		grown = value - c.level - c.since
	case countsOn:
		grown = ahead(before, value)
	case value > before && ahead(value, before) < 0.1*modulus:
		grown = -ahead(value, before)
	}
	switch {
	case returns || value != before && math.Abs(value-before) < 0.1*value:
		c.hasLevel = true
		c.level = value
		c.since = 0
	case value > before && before != c.level:
		c.hasLevel = false
	default:
		c.since += grown
	}
	return grown
}

// exactTotal adds up series. Values are whole numbers, so all sums are exact.
type exactTotal struct {
	any       bool
	sum, held int64 // held is in ns, as is the sum of values that are held
	rates     *big.Rat
}

func (t *exactTotal) add(function string, points []point, start, end, maxGap int64) {
	if function == "rate" {
		t.addRate(points, start, end-start, maxGap)
		return
	}
	for i, p := range points {
		if p.elsewhere {
			continue
		}
		t.any = t.any || p.at+maxGap > start
		until := min(end, p.at+maxGap)
		if i+1 < len(points) {
			until = min(until, points[i+1].at)
		}
		switch held := max(until-max(p.at, start), 0); {
		case function == "integral" || function == "time_weighted_mean":
			t.sum, t.held = t.sum+int64(p.value)*held, t.held+held
		case i == 0 || p.carried || p.at-points[i-1].at > maxGap:
		case function == "increase":
			t.sum += int64(p.grew)
		default:
			t.sum += int64(p.value - points[i-1].value)
		}
	}
}

// longestHold returns for how long a silent series may keep its last rate.
func longestHold(size, maxGap int64) int64 { return min(max(2*size, 600*sec), maxGap) }

func (t *exactTotal) addRate(points []point, start, size, maxGap int64) {
	last, sum, from := points[len(points)-1], 0.0, none
	longest := int64(0)
	for i := len(points) - 1; i > 0; i-- {
		if points[i].follows {
			sum, from = sum+points[i].grew, points[i-1].at
			longest = max(longest, points[i].at-from)
		}
	}
	time := last.at - from
	switch silent := start - last.at; {
	case from != none && (time == 0 || time+2*longest < size):
		time = size
	case from != none:
	case silent+size <= 2*last.interval && silent < longestHold(size, maxGap):
		sum, time = last.counted, last.interval
	default:
		return
	}
	if time == 0 { // no time has passed in an open window
		return
	}
	if t.rates == nil {
		t.rates = new(big.Rat)
	}
	t.rates.Add(t.rates, big.NewRat(int64(sum)*sec, time))
}

func (t *exactTotal) value(function string) float64 {
	r := big.NewRat(t.sum, 1)
	switch {
	case t.rates != nil:
		r = t.rates
	case !t.any, function == "time_weighted_mean" && t.held == 0:
		return nan
	case function == "integral":
		r.Mul(r, big.NewRat(1, sec))
	case function == "time_weighted_mean":
		r.Mul(r, big.NewRat(1, t.held))
	}
	v, _ := r.Float64()
	return v
}
