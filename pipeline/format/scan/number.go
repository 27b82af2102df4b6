package scan

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/big"
	"math/bits"
	"strconv"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/nonfinite"
)

var missing = Value{Number: math.NaN()}

// number reads the number that begins here.
func (s *Scanner) number(w *want) {
	digits, places, end := plain(s.b, s.at)
	quick := end > 0
	if !quick {
		var wrong string
		if end, wrong = grammar(s.b, s.at); wrong != "" {
			s.noNumber(w, end, wrong)
			return
		}
	}
	if w.at != nowhere {
		v := &s.values[w.at]
		if !quick || !v.set(digits, places, s.b[s.at] == '-') {
			v.parse(s.b[s.at:end])
		}
		v.Inner, v.Start, v.End = w.inner, s.at, end
		if math.IsInf(v.Number, 0) {
			s.fail("a number that a double can hold")
			return
		}
	}
	if s.at = end; w.news != "" {
		s.news = append(s.news, w.news)
	}
}

// noNumber handles a text that begins like a number and has a mistake at end. It may be
// -Infinity.
func (s *Scanner) noNumber(w *want, end int, wrong string) {
	if nonfinite.IsWord(s.b[s.at:nonfinite.WordEnd(s.b, s.at)]) {
		s.word(w)
		return
	}
	s.at = end
	s.fail(wrong)
}

// ParseNumber reads a text that is a number, as people and programs write it: also with spaces
// around it, a plus sign, leading zeros, and no digit on one side of the point. NaN and Infinity are
// Missing. ok is false for any other text.
func ParseNumber(text []byte) (v Value, ok bool) {
	text = bytes.TrimSpace(text)
	if !isDecimal(text) {
		return missing, nonfinite.IsWord(text)
	}
	if readPlain(&v, text, 0) == len(text) {
		return v, true
	}
	ok = v.parse(text)
	return v, ok
}

// isDecimal reports whether a text has the form of a decimal number. It keeps dates, addresses and hexadecimal ids away
// from strconv, whose errors are slow.
func isDecimal(text []byte) bool {
	var hasDigit, hasPoint, hasExponent bool
	for i, c := range text {
		switch {
		case c-'0' < 10:
			hasDigit = true
		case c == '.' && !hasPoint && !hasExponent:
			hasPoint = true
		case c|0x20 == 'e' && hasDigit && !hasExponent:
			hasExponent = true
			hasDigit = false
		case (c == '-' || c == '+') && (i == 0 || text[i-1]|0x20 == 'e'):
		default:
			return false
		}
	}
	return hasDigit
}

// plain reads the number that begins at b[at] if it has at most 19 digits and no exponent.
// It returns the digits, how many of them follow the point, and where the number ends; end
// is 0 for any other text.
func plain(b []byte, at int) (digits uint64, places, end int) {
	i := at
	if b[i] == '-' {
		i++
	}
	first := i
	for ; i < len(b) && b[i]-'0' < 10; i++ {
		digits = digits*10 + uint64(b[i]-'0')
	}
	whole := i - first
	if i < len(b) && b[i] == '.' {
		point := i + 1
		digits, i = fraction(b, point, digits)
		if places = i - point; places == 0 {
			return 0, 0, 0
		}
	}
	if whole == 0 || whole > 1 && b[first] == '0' || whole+places > 19 || i < len(b) && b[i]|0x20 == 'e' {
		return 0, 0, 0
	}
	return digits, places, i
}

// fraction appends the digits that begin at b[i] to those before the point, and returns where they
// end. It takes up to eight at once, since a processor cannot predict how many there are.
func fraction(b []byte, i int, digits uint64) (all uint64, end int) {
	const each = 0x0101010101010101
	for ; i+8 <= len(b); i += 8 {
		word := binary.LittleEndian.Uint64(b[i:]) ^ '0'*each
		if others := (word + (0x80-10)*each | word) & (0x80 * each); others != 0 {
			n := uint(bits.TrailingZeros64(others)) / 8 % 8
			return digits*tens[n] + eightDigits(word<<8<<(56-8*n)), i + int(n)
		}
		digits = digits*1e8 + eightDigits(word)
	}
	for ; i < len(b) && b[i]-'0' < 10; i++ {
		digits = digits*10 + uint64(b[i]-'0')
	}
	return digits, i
}

var tens = [8]uint64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7}

// eightDigits returns the number whose digits are the bytes of word, the lowest byte first. Each
// product joins neighbours: to two digits, to four, to eight.
func eightDigits(word uint64) uint64 {
	word = word * (10<<8 + 1) >> 8 & 0x00ff00ff00ff00ff
	word = word * (100<<16 + 1) >> 16 & 0x0000ffff0000ffff
	return word * (10000<<32 + 1) >> 32
}

// grammar returns where the number that begins at b[at] ends. If it is not a number, end is
// where the mistake is and wrong says what was expected there.
func grammar(b []byte, at int) (end int, wrong string) {
	i := at
	some := func() bool {
		from := i
		for i < len(b) && b[i]-'0' < 10 {
			i++
		}
		return i > from
	}
	if b[i] == '-' {
		i++
	}
	first := i
	if !some() {
		return i, "a digit"
	}
	if b[first] == '0' && i > first+1 {
		return first + 1, "no digit after a leading 0"
	}
	if i < len(b) && b[i] == '.' {
		if i++; !some() {
			return i, "a digit"
		}
	}
	if i < len(b) && b[i]|0x20 == 'e' {
		if i++; i < len(b) && (b[i] == '+' || b[i] == '-') {
			i++
		}
		if !some() {
			return i, "a digit"
		}
	}
	return i, ""
}

// parse sets v to the number in a text. The number is infinite if no double can
// hold it; then, and for a text without a number, ok is false.
func (v *Value) parse(text []byte) (ok bool) {
	var err error
	*v = Value{Kind: Number}
	v.Number, err = strconv.ParseFloat(string(text), 64)
	if err != nil || bytes.ContainsAny(text, ".eE") {
		return err == nil
	}
	v.Kind = Long
	if whole, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		v.Kind, v.Integer = Integer, whole
	} else if whole, err := strconv.ParseUint(string(text), 10, 64); err == nil {
		v.Integer = int64(functions.Rest(whole))
	}
	return true
}

// set sets v to the number with these digits, of which the last places follow the point.
// The double is always the nearest one. set returns false if only strconv can find it.
func (v *Value) set(digits uint64, places int, negative bool) bool {
	number, ok := 0.0, false
	if digits >= manyDigits {
		number, ok = scale(digits, places)
	}
	if !ok && digits < 1<<53 { // both are exact, and the quotient is rounded once
		number, ok = float64(int64(digits))/exact[places], true
	}
	if !ok || places == 0 && digits > math.MaxInt64 {
		return false
	}
	whole := int64(digits)
	if negative {
		number, whole = -number, -whole
	}
	v.Kind, v.Integer, v.Number = Integer, whole, number
	if places > 0 {
		v.Kind, v.Integer = Number, 0
	}
	return true
}

// manyDigits is where scale takes over from division. Doubles that are printed in full lie on both
// sides of 2^53, so a processor could not predict a choice there.
const manyDigits = 10_000_000_000_000

var exact = [20]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19}

// scale returns digits / 10^n, rounded once to the nearest double, by the algorithm
// of Eisel and Lemire: it takes 128 bits of the product with the first 64 bits of
// the power. The power is cut off, so the product may be too small by less than
// digits. ok is false if the rounding depends on that.
func scale(digits uint64, n int) (v float64, ok bool) {
	shift := bits.LeadingZeros64(digits)
	digits <<= shift
	hi, lo := bits.Mul64(digits, tenths[n])
	top := int(hi >> 63)
	m := hi >> (top + 9) // 54 bits
	if hi&0x1ff == 0x1ff && lo+digits < digits || lo == 0 && hi&0x1ff == 0 && m&3 == 1 {
		return 0, false
	}
	e := -217706*n>>16 + 1023 + 63 - shift + top
	return math.Float64frombits(uint64(e)<<52 + (m+m&1)>>1 - 1<<52), true // m may be 2^53: the next exponent
}

// tenths are the first 64 bits of 10^-n.
var tenths = func() (t [20]uint64) {
	for n := range t {
		v := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
		v.Div(new(big.Int).Lsh(big.NewInt(1), 256), v)
		t[n] = v.Rsh(v, uint(v.BitLen()-64)).Uint64()
	}
	return t
}()
