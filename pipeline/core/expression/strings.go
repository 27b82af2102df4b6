package expression

import (
	"bytes"
	"encoding/binary"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// This file has the functions of strings. Positions count characters from 0. A part of a string
// shares its memory.

// number takes decimal digits with a sign, a point and an exponent, and spaces around them.
func number(s []byte) float64 {
	if n, ok := smallInteger(s); ok {
		return float64(n)
	}
	s = bytes.TrimSpace(s)
	if bytes.ContainsFunc(s, func(c rune) bool { return !strings.ContainsRune("+-.0123456789eE", c) }) {
		return nan
	}
	v, err := strconv.ParseFloat(string(s), 64)
	if err != nil {
		return nan
	}
	return v
}

// smallInteger reads nothing but digits, and no more than a float64 always holds. Most numbers in logs are like that.
func smallInteger(s []byte) (n int64, ok bool) {
	for _, c := range s {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + int64(c-'0')
	}
	return n, len(s) > 0 && len(s) <= 15
}

// numberOrTime is number(s). A date counts as its seconds, so that the difference of two is not
// missing in silence.
func numberOrTime(s []byte) float64 {
	x := number(s)
	if x != x && len(s) >= len("2006-01-02") {
		return epochSeconds(s)
	}
	return x
}

// epoch returns the seconds of a time, and what their float64 loses.
func epoch(s []byte) (seconds, rest float64) {
	ns, ok := timeIn(s)
	if !ok {
		return nan, 0
	}
	return timestring.Seconds(ns, 1e9)
}

func epochSeconds(s []byte) float64 {
	seconds, _ := epoch(s)
	return seconds
}

func length(s []byte) float64 {
	ascii := leadingASCII(s)
	return float64(ascii + utf8.RuneCount(s[ascii:]))
}

// leadingASCII skips ASCII at the start of s in steps of eight bytes, and returns how far it has come.
func leadingASCII(s []byte) (n int) {
	for n+8 <= len(s) && binary.LittleEndian.Uint64(s[n:])&0x8080808080808080 == 0 {
		n += 8
	}
	return n
}

func indexOf(s, part []byte) float64 {
	i := bytes.Index(s, part)
	if i < 0 {
		return -1
	}
	return length(s[:i])
}

// substring is missing for a negative position or length, since that is what indexOf gives if it
// finds nothing.
func substring(s []byte, start, length float64) []byte {
	if s == nil || !(start >= 0 && length >= 0) {
		return nil
	}
	s = s[bytesOf(s, start):]
	return s[:bytesOf(s, length)]
}

// bytesOf returns the size of the first n characters of s.
func bytesOf(s []byte, n float64) (size int) {
	if n >= float64(len(s)) {
		return len(s)
	}
	size = leadingASCII(s[:int(n)])
	for left := int(n) - size; left > 0 && size < len(s); left-- {
		_, each := utf8.DecodeRune(s[size:])
		size += each
	}
	return size
}

// maxReplaced bounds what replace and replace_regex make, since nested calls would multiply the length.
const maxReplaced = 1 << 20

func replace(s, old, by []byte) []byte {
	switch {
	case s == nil || old == nil || by == nil:
		return nil
	case len(old) == 0:
		return s
	case len(s)+bytes.Count(s, old)*(len(by)-len(old)) > maxReplaced:
		return nil
	}
	return present(bytes.ReplaceAll(s, old, by))
}
