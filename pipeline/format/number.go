package format

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
	"strconv"
)

// This file writes numbers as text, which is most of the work of a result in JSON or line protocol.
// Those of ordinary sizes take a path of their own, with the same bytes as strconv writes.

// AppendJSONNumber appends the shortest text that is read back as v. JSON has no NaN and no
// infinity: both become null. It may overwrite the spare capacity of dst.
func AppendJSONNumber(dst []byte, v float64) []byte {
	switch size := math.Abs(v); {
	case size >= 1e-6 && size < 1<<53:
		if whole := int64(v); float64(whole) == v {
			return strconv.AppendInt(dst, whole, 10)
		}
		if math.Float64bits(v)<<12 != 0 { // below a power of two, doubles are closer than above it
			return appendFraction(dst, v)
		}
	case math.IsNaN(v) || math.IsInf(v, 0):
		return append(dst, "null"...)
	case size != 0 && (size < 1e-6 || size >= 1e21):
		return strconv.AppendFloat(dst, v, 'e', -1, 64)
	}
	return strconv.AppendFloat(dst, v, 'f', -1, 64)
}

// appendFraction appends a number from 1e-6 in size that is neither whole nor a power of two. It writes 18
// digits in place, of which one stands for the point, and cuts off the zeros at the end.
func appendFraction(dst []byte, v float64) []byte {
	const zeros, room = '0' * 0x0101010101010101, 32
	n, places := shortest(v)
	short := (n - 1e16) >> 63 // 1 if n has 16 digits, which a processor could not predict
	n, places = n+9*n*short, places+int(short)
	n += 9 * uint64(int64(math.Abs(v))) * fives[places] << (places & 63) // moves the whole part one digit up
	high, middle, low := n/1e16, eightDigits(n/1e8%1e8), eightDigits(n%1e8)

	sign := int(math.Float64bits(v) >> 63)
	dst = append(slices.Grow(dst, room), '-')
	dst = dst[:len(dst)-1+sign]
	text, point := dst[len(dst):len(dst)+room-1], max(17-places, 1)
	end := point + 1 + places
	binary.LittleEndian.PutUint64(text, zeros)
	digits := text[end-18 : end]
	digits[0], digits[1] = byte('0'+high/10), byte('0'+high%10)
	binary.LittleEndian.PutUint64(digits[2:], middle|zeros)
	binary.LittleEndian.PutUint64(digits[10:], low|zeros)
	text[point] = '.'

	if end -= bits.LeadingZeros64(low) / 8; low == 0 {
		end -= bits.LeadingZeros64(middle) / 8
	}
	return dst[:len(dst)+end]
}

// shortest returns the decimal n / 10^places that has the fewest digits of those that are read back as
// the size of v, and of several the nearest. n has 16 or 17 digits, with zeros at the end.
//
// The size is m / 2^e. places makes the gap between doubles at least 1 and less than 10 units of n. So
// at most one multiple of 10 is within half a gap, and the nearest integer always is. All is exact:
// distances count in 2^-shift units, and in these the gap is 5^places. That is odd, so no distance is
// just half of it.
func shortest(v float64) (n uint64, places int) {
	b := math.Float64bits(v)
	m, e := b&(1<<52-1)|1<<52, 1075-int(b>>52&0x7ff)
	places = e*1233>>12 + 1 // e × log10(2), rounded up
	gap, shift := fives[places], uint(e-places)&63
	hi, lo := bits.Mul64(m, gap)
	unit := uint64(1) << shift
	below, rest := hi<<1<<(63-shift)|lo>>shift, lo&(unit-1)

	n = below + (2*rest+below&1+unit-1)>>shift>>1 // a tie goes to the even one
	tens := below / 10 * 10
	down := (below-tens)<<shift + rest
	if 2*down < gap {
		n = tens
	}
	if 2*(10*unit-down) < gap {
		n = tens + 10
	}
	return n, places
}

// fives are the powers of 5, as far as 1e-6 needs them.
var fives = func() (t [24]uint64) {
	t[0] = 1
	for i := 1; i < len(t); i++ {
		t[i] = 5 * t[i-1]
	}
	return t
}()

// eightDigits returns the digits of n < 1e8 as bytes from 0 to 9, the first in the lowest byte. Each step
// divides all parts of the word at once: into four digits, two, and one.
func eightDigits(n uint64) uint64 {
	word := n/1e4 | n%1e4<<32
	hundreds := word * 10486 >> 20 & 0x0000007f0000007f
	word = hundreds | (word-100*hundreds)<<16
	tens := word * 103 >> 10 & 0x000f000f000f000f
	return tens | (word-10*tens)<<8
}
