package format

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
	"strings"
)

// MaxDecimal is the largest size of an unscaled decimal in bytes: 77 digits.
const MaxDecimal = 32

// tens are the powers of ten that a float64 holds exactly.
var tens = [...]float64{
	1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11,
	1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22,
}

// Decimal returns the float64 nearest to b / 10^scale. b is a big-endian number in
// two's complement; an empty one is 0.
func Decimal(b []byte, scale int) float64 {
	negative := len(b) > 0 && b[0] >= 0x80
	n := absolute(b, negative)
	if n[1]|n[2]|n[3] == 0 && n[0] < 1<<53 && 0 <= scale && scale < len(tens) {
		return signed(negative, float64(n[0])/tens[scale]) // both exact, so rounded once
	}
	var buffer [MaxDecimal*5/2 + 24]byte
	text := append(n.digits(buffer[:0]), 'e')
	v, _ := strconv.ParseFloat(string(strconv.AppendInt(text, -int64(scale), 10)), 64)
	return signed(negative, v)
}

// whole returns the magnitude of a decimal without a fraction. ok is false for any other value,
// and if 64 bits do not hold it.
func (v *Value) whole() (magnitude uint64, negative, ok bool) {
	if v.Class != ClassDecimal || math.Abs(v.Number) < 1<<53 {
		return 0, false, false // below 2^53, a float64 is exact
	}
	negative = v.Text[0] >= 0x80
	n := absolute(v.Text, negative)
	for left := v.Integer; left < 0; left++ { // overflows within 20 rounds
		var over uint64
		if over, n[0] = bits.Mul64(n[0], 10); over|n[1]|n[2]|n[3] != 0 {
			return 0, false, false
		}
	}
	for left := int(v.Integer); left > 0; left -= len(wholeTens) - 1 {
		if n.divide(wholeTens[min(left, len(wholeTens)-1)]) != 0 {
			return 0, false, false
		}
	}
	return n[0], negative, n[1]|n[2]|n[3] == 0
}

// wholeTens are the powers of ten that 64 bits hold.
var wholeTens = func() (all [20]uint64) {
	all[0] = 1
	for i := range all[1:] {
		all[i+1] = 10 * all[i]
	}
	return all
}()

// wide is a number of 256 bits, with the lowest word first.
type wide [4]uint64

// absolute returns the magnitude of the number in b.
func absolute(b []byte, negative bool) (n wide) {
	var full [MaxDecimal]byte
	if negative {
		for i := range full {
			full[i] = 0xff
		}
	}
	copy(full[MaxDecimal-len(b):], b)
	for i := range n {
		n[i] = binary.BigEndian.Uint64(full[MaxDecimal-8*(i+1):])
	}
	if !negative {
		return n
	}
	carry := uint64(1)
	for i := range n {
		n[i], carry = bits.Add64(^n[i], 0, carry)
	}
	return n
}

// digits appends the number in decimal, possibly with leading zeros.
func (n wide) digits(dst []byte) []byte {
	const group = 1e19 // the most that 64 bits hold
	if n[1]|n[2]|n[3] == 0 {
		return strconv.AppendUint(dst, n[0], 10)
	}
	rest := n.divide(group)
	dst = n.digits(dst)
	start := len(dst)
	dst = append(dst, "0000000000000000000"...)
	for i := len(dst) - 1; i >= start; i-- {
		dst[i] = '0' + byte(rest%10)
		rest /= 10
	}
	return dst
}

// divide divides n by d, and returns the remainder.
func (n *wide) divide(d uint64) (rest uint64) {
	for i := len(n) - 1; i >= 0; i-- {
		n[i], rest = bits.Div64(rest, n[i], d)
	}
	return rest
}

// ExactDecimal writes b / 10^scale with all its digits, and without zeros at the end of a fraction.
func ExactDecimal(b []byte, scale int) string {
	const longest = 100 // zeros that are written out
	negative := len(b) > 0 && b[0] >= 0x80
	digits := strings.TrimLeft(string(absolute(b, negative).digits(nil)), "0")
	switch {
	case digits == "":
		return "0"
	case scale > longest || scale < -longest:
		digits += "e" + strconv.Itoa(-scale)
	case scale <= 0:
		digits += strings.Repeat("0", -scale)
	default:
		digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
		point := len(digits) - scale
		digits = digits[:point] + strings.TrimRight("."+strings.TrimRight(digits[point:], "0"), ".")
	}
	if negative {
		return "-" + digits
	}
	return digits
}
