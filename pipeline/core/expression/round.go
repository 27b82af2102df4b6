package expression

import (
	"bytes"
	"math"
	"strconv"
)

// This file implements round(x, n), which rounds the decimal digits of a number and not its binary value. The double
// nearest to 1.005 is 1.00499999999999989..., but it is printed as 1.005, and so it is rounded to 1.01.
//
// A computed number can also miss a half in its printed digits: 11 * 0.015 is 0.16499999999999998. So an aggregated value
// is first rounded to a few more places than were asked for, which gives 0.165 and then 0.17. The values of a record get
// no such step, because open windows hold values that earlier releases have rounded without it.

const (
	// guardPlaces is how many more places the first step keeps. With more, it would not remove the error that is left when
	// a charge of a million is nearly refunded. With fewer, it would take more values for halves that really are none.
	guardPlaces = 7
	// trustedDigits is the number of significant digits that every double preserves.
	trustedDigits = 15
)

// round lowers round(x, n). A field is rounded by the digits that it has, which are more than those of its float64 if
// it is a large integer, and fewer if it is a float.
func (l *lowering) round(x, places *node) *term {
	n := l.value(places)
	if !l.exact || !l.keepsRests(x) {
		return apply(roundedComputed, l.toRound(l.value(x), n), n)
	}
	value := apply(widened, l.value(x), l.lower(x, Float))
	return apply(roundedField, l.toRound(value, n), l.rest(x), n)
}

// toRound returns the number that round(x, places) rounds.
func (l *lowering) toRound(x, places *term) *term {
	if !l.tree.isAggregated {
		return x
	}
	return apply(denoised, x, places)
}

var (
	denoised        = of2(withoutNoise)
	widened         = of2(widenIf)
	roundedComputed = of2(roundPrinted)
	roundedField    = of3(roundWithRest)
)

// widenIf returns the double that is printed like the float x, if float is positive. For the float 20.1, which as a
// double is 20.100000381469727, that is 20.1.
func widenIf(x, float float64) float64 {
	if !(float > 0) || float64(float32(x)) != x {
		return x
	}
	var buf [32]byte
	wide, _ := strconv.ParseFloat(string(strconv.AppendFloat(buf[:0], x, 'e', -1, 32)), 64) // It has just been printed.
	return wide
}

// roundPrinted rounds the shortest decimal that identifies x.
func roundPrinted(x, places float64) float64 {
	if x != x || places != math.Trunc(places) {
		return nan
	}
	if math.IsInf(x, 0) {
		return x
	}
	var buf [32]byte
	digits, point := printedDigits(buf[:0], x)
	return roundDigits(x, digits, point, places)
}

// withoutNoise removes the digits of x that are likely to be the error of a calculation, before x is rounded to some
// places. It never changes a whole number, so 1,499,999,999 is not taken for a billion and a half.
func withoutNoise(x, places float64) float64 {
	if x != x || math.IsInf(x, 0) || places != math.Trunc(places) {
		return x
	}
	var buf [32]byte
	digits, point := printedDigits(buf[:0], x)
	wanted := max(places, 0)
	kept := min(wanted+guardPlaces, float64(trustedDigits-point))
	if kept <= wanted {
		return x
	}
	return roundDigits(x, digits, point, kept)
}

// printedDigits returns the digits of the shortest decimal that identifies a finite x, and its point as roundDigits takes
// it. The digits use the memory of buf, which must be empty.
func printedDigits(buf []byte, x float64) (digits []byte, point int) {
	printed := strconv.AppendFloat(buf, math.Abs(x), 'e', -1, 64) // such as 1.005e+00
	digits, exponent, _ := bytes.Cut(printed, []byte("e"))
	power, _ := strconv.Atoi(string(exponent)) // It has just been printed.
	if len(digits) > 1 {
		digits[1] = digits[0] // This removes the point.
		digits = digits[1:]
	}
	return digits, power + 1
}

// roundWithRest rounds the number x + rest. If that is an integer of up to 64 bits, all of its digits count.
func roundWithRest(x, rest, places float64) float64 {
	size := math.Abs(x)
	isLarge := leastRounded <= size && size <= mostRounded
	if !isLarge || places != math.Trunc(places) {
		return roundPrinted(x, places)
	}
	if size == mostRounded && rest*x >= 0 {
		return roundPrinted(x, places)
	}
	whole := 2*uint64(size/2) + uint64(int64(rest*sign(x))) // 2^64 wraps around, and a negative rest takes it back.
	var buf [20]byte
	digits := strconv.AppendUint(buf[:0], whole, 10)
	return roundDigits(x, digits, len(digits), places)
}

// roundDigits rounds x, which has the given digits. point is the number of digits before the decimal point, so it is 1
// for 1.005, and -1 for 0.05.
func roundDigits(x float64, digits []byte, point int, places float64) float64 {
	keep := float64(point) + places
	if x == 0 || keep < 0 {
		return 0
	}
	if keep >= float64(len(digits)) {
		return x
	}
	var units uint64 // of the last place that is kept
	for _, digit := range digits[:int(keep)] {
		units = 10*units + uint64(digit-'0')
	}
	if digits[int(keep)] >= '5' {
		units++
	}
	if units == 0 {
		return 0 // Decimal numbers have no negative zero.
	}
	return math.Copysign(scaled(units, -int(places)), x)
}

// scaled returns the double that is nearest to units * 10^power.
func scaled(units uint64, power int) float64 {
	const mostExactPower = 22
	if units < leastRounded && -mostExactPower <= power && power <= 0 {
		return float64(units) / math.Pow10(-power) // Both are exact, so only the quotient is rounded.
	}
	var buf [32]byte
	text := strconv.AppendUint(buf[:0], units, 10)
	text = append(text, 'e')
	text = strconv.AppendInt(text, int64(power), 10)
	v, _ := strconv.ParseFloat(string(text), 64) // A number that is too large becomes infinite.
	return v
}
