package stream

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"strconv"
	"strings"
)

// This file converts values to the types that sink.types gives them. A conversion never rounds and never guesses, so a
// value either keeps its meaning or does not fit:
//
//	value     string    long    double   boolean
//	1         "1"       1       1        true
//	2.5       "2.5"     -       2.5      -
//	true      "true"    1       1        true
//	"7"       "7"       7       7        -
//	"007"     "007"     -       -        -
//
// A string counts as a number or a boolean only if JSON would read its text as one.

// Convert returns a group value as a value of the type to, which is KeyText, KeyInteger, KeyNumber or KeyBoolean. It
// returns nil if v is null or does not fit. The result is either v itself or is appended to room, which must be empty.
//
// Unlike in a group value, a whole number has the type KeyNumber if that is asked for.
func Convert(room []byte, v GroupValue, to KeyType) GroupValue {
	switch {
	case v == nil:
		return nil
	case to == KeyText:
		return convertToText(room, v)
	}
	switch v.Type() {
	case KeyInteger:
		return convertInteger(room, v.Integer(), to)
	case KeyNumber:
		return convertNumber(room, v.Number(), to)
	case KeyBoolean:
		return convertInteger(room, int64(v[1]), to)
	case KeyText:
		return convertText(room, v.Text(), to)
	}
	return nil
}

// ConvertResult is Convert for the value of an operation or an aggregate, in the form that Result.Aggregate returns.
func ConvertResult(room []byte, number float64, text []byte, to KeyType) GroupValue {
	switch {
	case text != nil && to == KeyText:
		return AppendKeyText(room, text)
	case text != nil:
		return convertText(room, text, to)
	case math.IsNaN(number):
		return nil
	case to == KeyNumber: // Results are doubles anyway, so even an infinite one stays as it is.
		return appendDouble(room, number)
	case to == KeyText:
		return appendNumberText(append(room, byte(KeyText)), number)
	}
	return convertNumber(room, number, to)
}

// FitsResult reports whether ConvertResult keeps a value. A missing value fits every type.
func FitsResult(number float64, text []byte, to KeyType) bool {
	isMissing := text == nil && math.IsNaN(number)
	if isMissing || to == KeyText {
		return true
	}
	var room [9]byte
	return ConvertResult(room[:0], number, text, to) != nil
}

// Fits reports whether Convert keeps a group value. Null fits every type.
func (v GroupValue) Fits(to KeyType) bool {
	var room [9]byte
	return v == nil || to == KeyText || Convert(room[:0], v, to) != nil
}

func convertToText(room []byte, v GroupValue) GroupValue {
	if v.Type() == KeyText {
		return v
	}
	room = append(room, byte(KeyText))
	switch v.Type() {
	case KeyInteger:
		return strconv.AppendInt(room, v.Integer(), 10)
	case KeyNumber:
		return appendNumberText(room, v.Number())
	case KeyBoolean:
		return strconv.AppendBool(room, v.Boolean())
	}
	return append(room, v.AppendJSON(nil)...)
}

// appendNumberText appends a number that is not NaN as a record key spells it.
func appendNumberText(dst []byte, v float64) []byte {
	if isInteger(v) {
		return strconv.AppendInt(dst, int64(v), 10)
	}
	if math.IsInf(v, 0) {
		return strconv.AppendFloat(dst, v, 'g', -1, 64)
	}
	text, _ := json.Marshal(v) // A finite number always encodes.
	return append(dst, text...)
}

func convertInteger(room []byte, v int64, to KeyType) GroupValue {
	switch {
	case to == KeyInteger:
		return AppendKeyInteger(room, v)
	case to == KeyBoolean && (v == 0 || v == 1):
		return AppendKeyBoolean(room, v == 1)
	case to == KeyNumber && isInteger(float64(v)) && int64(float64(v)) == v:
		return appendDouble(room, float64(v))
	}
	return nil
}

func convertNumber(room []byte, v float64, to KeyType) GroupValue {
	switch {
	case isInteger(v):
		return convertInteger(room, int64(v), to)
	case to == KeyNumber && !math.IsInf(v, 0):
		return appendDouble(room, v)
	}
	return nil
}

// convertText converts a string to a type other than KeyText.
func convertText(room, text []byte, to KeyType) GroupValue {
	spelled := string(text)
	switch spelled {
	case "true":
		return convertInteger(room, 1, to)
	case "false":
		return convertInteger(room, 0, to)
	}
	// JSON refuses the spellings that only Go reads, such as 007 and Inf. ParseFloat refuses all else that is JSON.
	number, err := strconv.ParseFloat(spelled, 64)
	if err != nil || !json.Valid([]byte(spelled)) {
		return nil
	}
	if whole, err := strconv.ParseInt(spelled, 10, 64); err == nil {
		return convertInteger(room, whole, to)
	}
	// An integer beyond 64 bits is usually an id, so a double has to keep all of its digits.
	isLargeInteger := !strings.ContainsAny(spelled, ".eE")
	if isLargeInteger && strconv.FormatFloat(number, 'f', 0, 64) != spelled {
		return nil
	}
	mayBeRounded := math.Abs(number) >= 1<<53 || !spellsWholeNumber(spelled)
	if mayBeRounded && to != KeyNumber {
		return nil
	}
	return convertNumber(room, number, to)
}

// spellsWholeNumber reports whether a JSON number has no fraction. Its double cannot tell, because the double that is
// nearest to 1.00000000000000000001 is 1.
func spellsWholeNumber(spelled string) bool {
	mantissa, exponentText, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(spelled, "-")), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	significant := strings.TrimRight(whole+fraction, "0")
	exponent, _ := strconv.Atoi(exponentText) // It is 0 if there is none, and the nearest int if it is out of range.
	decimals := len(significant) - len(whole)
	return significant == "" || decimals <= exponent
}

// isInteger reports whether a number is whole and within the range of an int64.
func isInteger(v float64) bool { return v >= math.MinInt64 && v < math.MaxInt64 && v == math.Trunc(v) }

func appendDouble(dst []byte, v float64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, byte(KeyNumber)), math.Float64bits(v))
}
