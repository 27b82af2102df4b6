package expression

import (
	"bytes"
	"cmp"
	"math/big"
	"strconv"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/internal/timestring"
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

// compareValues orders two Values. ok is false for a number and a string that holds none.
func compareValues(a, b stream.GroupValue, equality bool, float float64) (order int, ok bool) {
	s, isString := stringBeside(a, b)
	t, otherIsString := stringBeside(b, a)
	strings := isString && otherIsString
	if strings && (equality || a.Type() != b.Type()) { // "true" holds no number
		return bytes.Compare(s, t), true
	}
	if x, y := exactOf(a), exactOf(b); x.x == x.x && y.x == y.x {
		return cmp.Or(cmp.Compare(roundIf(x.x, float), roundIf(y.x, float)), cmp.Compare(x.rest, y.rest)), true
	}
	if !strings {
		return 0, false
	}
	if x, ok := timeIn(s); ok {
		if y, ok := timeIn(t); ok {
			return cmp.Compare(x, y), true
		}
	}
	return bytes.Compare(s, t), true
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
	ns, err := timestring.Parse(s)
	return ns, err == nil
}
