package otlp

import (
	"encoding/base64"
	"fmt"
	"math"
	"strconv"

	"github.com/aggrun/aggrun/spec"
)

// This file writes attributes and rows as JSON.

// appendJSON appends a row that is read.
func (r *row) appendJSON(dst []byte) []byte {
	dst = append(dst, '{')
	for _, p := range r.parts {
		dst = append(append(dst, p.json[1:len(p.json)-1]...), ',')
	}
	if r.start != 0 {
		dst = append(strconv.AppendUint(append(dst, `"`+spec.StartTimeField+`":`...), r.start, 10), ',')
	}
	if r.time != 0 {
		dst = append(strconv.AppendUint(append(dst, `"`+spec.OwnTime+`":`...), r.time, 10), ',')
	}
	return append(r.value.appendJSON(append(dst, `"`+valueField+`":`...)), '}')
}

// number is the value of a row. The zero value is none.
type number struct {
	is   numberType
	bits uint64
}

type numberType uint8

const (
	isMissing numberType = iota
	isInteger
	isDouble
	isLong // an integer from 2^63 on
)

func double(v float64) number {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return number{}
	}
	return number{isDouble, math.Float64bits(v)}
}

func unsigned(v uint64) number {
	if v > math.MaxInt64 {
		return number{isLong, v}
	}
	return number{isInteger, v}
}

// appendJSON writes an exponent wherever a whole number is not the double itself: digits alone are
// read as an exact integer.
func (n number) appendJSON(dst []byte) []byte {
	switch v := math.Float64frombits(n.bits); {
	case n.is == isMissing:
		return append(dst, "null"...)
	case n.is == isInteger:
		return strconv.AppendInt(dst, int64(n.bits), 10)
	case n.is == isLong:
		return strconv.AppendUint(dst, n.bits, 10)
	case math.Abs(v) >= 1<<53 || v != 0 && math.Abs(v) < 1e-6:
		return strconv.AppendFloat(dst, v, 'e', -1, 64)
	default:
		return strconv.AppendFloat(dst, v, 'f', -1, 64)
	}
}

// separate appends a comma, unless an object or an array has just begun.
func separate(dst []byte) []byte {
	if last := dst[len(dst)-1]; last == '{' || last == '[' {
		return dst
	}
	return append(dst, ',')
}

// appendObject appends the attributes that a message at some depth has under a tag.
func (r *reader) appendObject(dst, message []byte, tag uint64, depth int) []byte {
	dst = append(dst, '{')
	f := fields{message: message}
	for r.err == nil && f.next() {
		if f.tag == tag {
			dst = r.appendMember(separate(dst), f.bytes(), depth+1)
		}
	}
	r.expect(f.complete() && depth <= maxDepth)
	return append(dst, '}')
}

func (r *reader) appendMember(dst, message []byte, depth int) []byte {
	var name []byte
	for f := (fields{message: message}); f.next(); {
		if f.tag == 1<<3|delimited {
			name = f.bytes()
		}
	}
	dst = append(appendString(dst, name), ':')
	value := r.single(message, keyValue, anyValue)
	if r.expect(depth <= maxDepth); value == nil {
		return append(dst, "null"...)
	}
	return r.appendValue(dst, value, depth+1)
}

// appendValue appends an AnyValue. It is unusual for that to have several fields.
func (r *reader) appendValue(dst, message []byte, depth int) []byte {
	f := fields{message: message}
	f.next()
	if r.expect(f.complete() && depth <= maxDepth); r.err != nil {
		return dst
	}
	switch f.tag {
	case 1<<3 | delimited:
		return appendString(dst, f.bytes())
	case 2<<3 | varint:
		return strconv.AppendBool(dst, f.bits != 0)
	case 3<<3 | varint:
		return strconv.AppendInt(dst, int64(f.bits), 10)
	case 4<<3 | fixed64:
		return double(math.Float64frombits(f.bits)).appendJSON(dst)
	case 5<<3 | delimited:
		return r.appendArray(dst, f.bytes(), depth+1)
	case 6<<3 | delimited:
		return r.appendObject(dst, f.bytes(), 1<<3|delimited, depth+1)
	case 7<<3 | delimited: // bytes are in base64, as in OTLP's JSON
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), f.bytes()), '"')
	}
	return append(dst, "null"...)
}

func (r *reader) appendArray(dst, message []byte, depth int) []byte {
	dst = append(dst, '[')
	f := fields{message: message}
	for r.err == nil && f.next() {
		if f.kindIn(arrayValue) == anyValue {
			dst = r.appendValue(separate(dst), f.bytes(), depth+1)
		}
	}
	r.expect(f.complete() && depth <= maxDepth)
	return append(dst, ']')
}

// appendString keeps bytes that are not UTF-8, which are escaped once the whole part is written.
func appendString(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, c := range text {
		switch {
		case c < ' ':
			dst = fmt.Appendf(dst, `\u%04x`, c)
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}
