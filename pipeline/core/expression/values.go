package expression

import (
	"bytes"
	"cmp"
	"math"
	"math/big"
	"strconv"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// This file has the primitives of Values, whose type is known only row by row. They are held as
// group values are.

// boxed makes a Value of a number and its rest.
var boxed = of2(func(x, rest float64) []byte {
	if x != x {
		return nil
	}
	return stream.AppendKeySum(make([]byte, 0, 9), x, rest)
})

// unboxed gives the number that a Value is or holds.
var unboxed = measuring(func(v []byte) float64 { return exactOf(v).x })

// numberOfValue is number(x) of a field. Like their strings, true and false hold no number.
var numberOfValue = measuring(func(v []byte) float64 {
	switch v := stream.GroupValue(v); v.Type() {
	case stream.KeyBoolean:
		return nan
	case stream.KeyText:
		return numberOrTime(v.Text())
	}
	return exactOf(v).x
})

// exactNumber is the number x + rest. x is NaN if there is none.
type exactNumber struct{ x, rest float64 }

func exactOf(v stream.GroupValue) exactNumber {
	switch v.Type() {
	case stream.KeyInteger:
		return exactNumber{v.Number(), functions.Rest(v.Integer())}
	case stream.KeyNumber:
		return exactNumber{x: v.Number()}
	case stream.KeyBoolean:
		return exactNumber{x: truth(v.Boolean())}
	}
	x := number(v.Text())
	if x < leastRounded && x > -leastRounded || x != x {
		return exactNumber{x: x}
	}
	whole, ok := new(big.Int).SetString(string(bytes.TrimSpace(v.Text())), 10)
	if !ok {
		return exactNumber{x: x}
	}
	near, _ := big.NewFloat(x).Int(nil)
	rest, _ := whole.Sub(whole, near).Float64()
	return exactNumber{x, rest}
}

// ofValues compares Values. Its third argument is positive where one of them is a float.
func (r relation) ofValues() *primitive {
	equality := r.less == r.greater
	return of3(func(a, b []byte, float float64) float64 {
		if a == nil || b == nil {
			return nan
		}
		order, ok := compareValues(a, b, equality, float)
		switch {
		case ok:
			return r.holds(order)
		case equality:
			return truth(!r.equal)
		}
		return nan
	})
}

// compareValues orders two Values. ok is false for a number and a string that holds neither a number
// nor a time. The number may be in a string: "3" is not less than "N/A".
func compareValues(a, b stream.GroupValue, equality bool, float float64) (order int, ok bool) {
	s, isString := stringBeside(a, b)
	t, otherIsString := stringBeside(b, a)
	strings := isString && otherIsString
	if strings && (equality || a.Type() != b.Type()) { // "true" holds no number
		return bytes.Compare(s, t), true
	}
	x, y := exactOf(a), exactOf(b)
	if x.x == x.x && y.x == y.x {
		return cmp.Or(cmp.Compare(roundIf(x.x, float), roundIf(y.x, float)), cmp.Compare(x.rest, y.rest)), true
	}
	if x, y = secondsOr(s, x), secondsOr(t, y); x.x == x.x && y.x == y.x {
		return cmp.Or(cmp.Compare(x.x, y.x), cmp.Compare(x.rest, y.rest)), true
	}
	return bytes.Compare(s, t), strings && !isNumeral(s) && !isNumeral(t)
}

// secondsOr returns the time that s holds, or else a number.
func secondsOr(s []byte, number exactNumber) exactNumber {
	if seconds, rest := epoch(s); seconds == seconds {
		return exactNumber{seconds, rest}
	}
	return number
}

// isNumeral reports whether a string holds a number, or a word such as NaN that stands for one.
func isNumeral(s []byte) bool {
	word := bytes.TrimLeft(s, "+-")
	is := func(w string) bool { return bytes.EqualFold(word, []byte(w)) }
	return is("nan") || is("inf") || is("infinity") || !math.IsNaN(number(s))
}

// ofTimes orders strings as times if both hold one, and otherwise by their bytes.
func (r relation) ofTimes() *primitive {
	return relating(func(s, t []byte) float64 {
		if x, ok := timeIn(s); ok {
			if y, ok := timeIn(t); ok {
				return r.holds(cmp.Compare(x, y))
			}
		}
		return r.holds(bytes.Compare(s, t))
	})
}

// isMoment reports whether a term is a constant with a time of day. A date alone is left to the order of
// bytes, which compares it with the day of a time in that time's own zone.
func isMoment(t *term) bool {
	s, _ := t.constant.([]byte)
	_, ok := timeIn(s)
	return ok && bytes.IndexByte(s, ':') >= 0
}

// stringBeside returns the string that v is. Beside a string, a boolean is one too.
func stringBeside(v, other stream.GroupValue) (s []byte, ok bool) {
	switch {
	case v.Type() == stream.KeyText:
		return v.Text(), true
	case v.Type() == stream.KeyBoolean && other.Type() == stream.KeyText:
		return strconv.AppendBool(nil, v.Boolean()), true
	}
	return nil, false
}

func timeIn(s []byte) (ns int64, ok bool) {
	if len(s) >= len("200601021504") && bytes.IndexFunc(s, func(c rune) bool { return c < '0' || c > '9' }) < 0 {
		digits, _ := strconv.ParseInt(string(s), 10, 64) // one that is too large is no date either
		return timestring.Digits(digits)
	}
	ns, err := timestring.ParseOrClock(s)
	return ns, err == nil
}
