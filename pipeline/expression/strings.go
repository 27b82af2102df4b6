package expression

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/internal/core/timestring"
)

// This file has the functions of strings. Positions count characters from 0. A part of a string
// shares its memory.

// number takes decimal digits with a sign, a point and an exponent, and spaces around them.
func number(s []byte) float64 {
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

func length(s []byte) float64 { return float64(utf8.RuneCount(s)) }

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
	for ; n >= 1 && size < len(s); n-- {
		_, each := utf8.DecodeRune(s[size:])
		size += each
	}
	return size
}

func split(s, separator []byte, index float64) []byte {
	if s == nil || len(separator) == 0 || index != math.Trunc(index) {
		return nil
	}
	if index < 0 {
		index += float64(bytes.Count(s, separator) + 1)
	}
	for ; index >= 0; index-- {
		part, after, found := bytes.Cut(s, separator)
		if index == 0 {
			return part
		} else if !found {
			break
		}
		s = after
	}
	return nil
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

func extracting(call *node) *primitive {
	pattern := call.pattern
	at := 2 * min(pattern.NumSubexp(), 1)
	return of1(func(s []byte) []byte {
		if found := pattern.FindSubmatchIndex(s); s != nil && found != nil && found[at] >= 0 {
			return s[found[at]:found[at+1]]
		}
		return nil
	})
}
