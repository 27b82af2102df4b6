package functions

import (
	"math"

	"github.com/aggrun/aggrun/internal/maxrate"
)

// This file decides which steps of a counter go round its modulus, which is the value at which it wraps around to 0.
//
// With a modulus of 65536, the step from 65000 to 9464 is a wrap and counts 10000. The step from 2 to 65535 is a dip
// back across the wrap, and counts -3. Only the difference of the values matters, so a signed register, which wraps from
// 32767 to -32768, works too.

// wrap is the modulus of 32-bit counters, which max_rate assumes if the spec states no other.
const wrap = 1 << 32

// counterLimits is what a spec says about a counter. Each is 0 if it is not known.
type counterLimits struct{ maxRate, modulus float64 }

// SetModulus sets the value at which the counter of a track of the kind [Counter] wraps around to 0. Call it before
// adding samples, so that the track keeps those which show each wrap. The setting survives Reset.
func SetModulus(t Track, modulus float64) { t.(*track).modulus = modulus }

// forward returns how far a counter with a modulus has to count to get from one value to another.
func (l counterLimits) forward(from, to float64) float64 {
	if to < from {
		return l.modulus - from + to
	}
	return to - from
}

// isShort reports whether the counter has a modulus, and gets from one value to another in less than half a lap.
func (l counterLimits) isShort(from, to float64) bool {
	distance := l.forward(from, to)
	return from <= l.modulus && 0 <= distance && distance < l.modulus/2
}

// isWrap reports whether a step is a drop that the counter can make by counting forward for less than half a lap.
func (l counterLimits) isWrap(from, to float64) bool { return to < from && l.isShort(from, to) }

// isLap reports whether a counter that is back near its level got there by counting forward, and so had no glitch.
func (l counterLimits) isLap(level, before, value float64) bool {
	return l.isShort(level, before) && l.isShort(before, value)
}

// isHalfOfLap reports whether a step is a wrap, or a rise of at least half the modulus. An invalid reading, such as 0 or
// 65535, makes one step of each sort, which together would count a whole lap.
func (l counterLimits) isHalfOfLap(from, to float64) bool {
	return l.isWrap(from, to) || l.modulus > 0 && to-from >= l.modulus/2
}

// isFalseLap reports whether two such steps have brought the counter back to within a tenth of the modulus of its level.
// A tenth of the level would not do, because a counter with a modulus is often near 0, or below it.
func (l counterLimits) isFalseLap(level, before, value float64) bool {
	turns := (before < level) != (value < before)
	return turns && l.isHalfOfLap(level, before) && l.isHalfOfLap(before, value) && math.Abs(value-level) < near*l.modulus
}

// dipsAcross reports whether a rise is really a small drop across the wrap. It would otherwise add a whole lap.
func (l counterLimits) dipsAcross(before, value float64) bool {
	return l.isWrap(value, before) && l.forward(value, before) < near*l.modulus
}

// flickers reports whether a drop is a dip by 1 of a counter of whole numbers, which is no restart. Only a counter with a
// modulus needs this, because it passes the smallest values in every lap, and there a dip by 1 is a drop to half.
func (l counterLimits) flickers(before, value float64) bool {
	return l.modulus > 0 && before-value == 1 && l.modulus == math.Trunc(l.modulus)
}

// wrapsAt returns the value at which the counter has wrapped in a drop that took ns nanoseconds, or 0 if it has not.
func (c *CounterState) wrapsAt(before, value float64, ns uint64, l counterLimits) float64 {
	if l.isWrap(before, value) && !exceeds(l.forward(before, value), c.credit, uint64(c.waited), l.maxRate) {
		return l.modulus
	}
	mayHave32Bits := before < wrap && (l.modulus == 0 || l.modulus == wrap)
	if mayHave32Bits && fitsOneLap(wrap-before+value, ns, l.maxRate) {
		return wrap
	}
	return 0
}

// fitsOneLap reports whether max_rate allows a wrapped step of a 32-bit counter. Under a bound that allows 2^32 in one
// step, any drop could be a wrap, so none counts as one. The second for rounded times is left out if it would do that.
func fitsOneLap(wrapped float64, ns uint64, maxRate float64) bool {
	most := maxrate.MostIn(ns, maxRate)
	if most >= wrap {
		most = maxRate * max(float64(ns)/1e9, 1)
	}
	return maxRate > 0 && wrapped <= most && most < wrap
}
