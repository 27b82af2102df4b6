package stream

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"
	"strconv"
)

// KeyType is the type of a value that records are grouped by.
type KeyType byte

// The types of group values. A number that is whole, and fits, is an integer
// whatever its field's type: 1 and 1.0 are one group.
const (
	KeyInteger KeyType = 'i'
	KeyNumber  KeyType = 'd'
	KeyBoolean KeyType = 'b'
	KeyText    KeyType = 't'
	KeyObject  KeyType = 'o' // all entries of an object
	KeyArray   KeyType = 'a' // of an entry
)

// A group value is held as bytes, which are equal if the values are. The first byte is the type.
// After it come 8 bytes (big endian) of an integer or of a number's bits, one byte of a boolean,
// or the text. null is nil.

// AppendKeyInteger appends the group value of an integer.
func AppendKeyInteger(dst []byte, v int64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, byte(KeyInteger)), uint64(v))
}

// AppendKeyNumber appends the group value of a number that is not NaN.
func AppendKeyNumber(dst []byte, v float64) []byte {
	if isInteger(v) {
		return AppendKeyInteger(dst, int64(v))
	}
	return appendDouble(dst, v)
}

// AppendKeySum appends the group value of a number and its rest (functions.Rest). The rest counts
// only for a whole number beyond 2^53 that an int64 holds.
func AppendKeySum(dst []byte, v, rest float64) []byte {
	if math.Abs(v) < 1<<53 || math.Abs(v) > math.MaxInt64 || v == math.MaxInt64 && rest >= 0 {
		return AppendKeyNumber(dst, v)
	}
	return AppendKeyInteger(dst, 2*int64(v/2)+int64(rest)) // v is even; 2^63 overflows, and rest takes it back
}

// AppendKeyBoolean appends the group value of a boolean.
func AppendKeyBoolean(dst []byte, v bool) []byte {
	if v {
		return append(dst, byte(KeyBoolean), 1)
	}
	return append(dst, byte(KeyBoolean), 0)
}

// AppendKeyText appends the group value of a text. It must be valid UTF-8.
func AppendKeyText[T string | []byte](dst []byte, v T) []byte {
	return append(append(dst, byte(KeyText)), v...)
}

// GroupValue is one group value of a result; nil is null.
type GroupValue []byte

// Type is the value's type. It must not be null.
func (v GroupValue) Type() KeyType { return KeyType(v[0]) }

// Integer is the value of a KeyInteger.
func (v GroupValue) Integer() int64 { return int64(binary.BigEndian.Uint64(v[1:])) }

// Number is the value of a KeyNumber, or of a KeyInteger as a float64.
func (v GroupValue) Number() float64 {
	if v.Type() == KeyInteger {
		return float64(v.Integer())
	}
	return math.Float64frombits(binary.BigEndian.Uint64(v[1:]))
}

// Boolean is the value of a KeyBoolean.
func (v GroupValue) Boolean() bool { return v[1] == 1 }

// Text is the value of a KeyText.
func (v GroupValue) Text() []byte { return v[1:] }

// AppendJSON appends the value as JSON. A number that JSON does not have becomes a text.
func (v GroupValue) AppendJSON(dst []byte) []byte {
	if v == nil {
		return append(dst, "null"...)
	}
	switch v.Type() {
	case KeyInteger:
		return strconv.AppendInt(dst, v.Integer(), 10)
	case KeyBoolean:
		return strconv.AppendBool(dst, v.Boolean())
	case KeyObject:
		return v.appendJSONObject(dst)
	case KeyArray:
		return v.appendJSONArray(dst)
	case KeyNumber:
		if f := v.Number(); !math.IsInf(f, 0) {
			text, _ := json.Marshal(f)
			return append(dst, text...)
		}
		return strconv.AppendQuote(dst, strconv.FormatFloat(v.Number(), 'g', -1, 64))
	}
	return AppendJSONString(dst, v.Text())
}

// AppendJSONString appends a text as JSON. It escapes no more than JSON requires, as producers in
// other languages do.
func AppendJSONString(dst, text []byte) []byte {
	if !slices.ContainsFunc(text, func(c byte) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' }) {
		return append(append(append(dst, '"'), text...), '"')
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(string(text)) // a text always encodes
	return append(dst, bytes.TrimSuffix(b.Bytes(), []byte("\n"))...)
}

// GroupKey is the record key of a group's results: its values as a JSON array.
func GroupKey(values []GroupValue) []byte { return AppendGroupKey(nil, values) }

// AppendGroupKey appends what GroupKey gives.
func AppendGroupKey(key []byte, values []GroupValue) []byte {
	key = append(key, '[')
	for i, v := range values {
		if i > 0 {
			key = append(key, ',')
		}
		key = v.AppendJSON(key)
	}
	return append(key, ']')
}
