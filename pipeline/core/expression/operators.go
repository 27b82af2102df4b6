package expression

import (
	"bytes"
	"math"
	"slices"
)

// This file has the primitives of the operators. Missing values follow SQL's three-valued logic.
// The common ones have two definitions: a plain one for a row, and a loop without branches, which
// a processor would often mispredict. No product can be fused with an addition that follows it,
// because each step rounds its result into its column.

var (
	plus    = loop2(func(x, y float64) float64 { return x + y }, add).as("+")
	minus   = loop2(func(x, y float64) float64 { return x - y }, subtract).as("-")
	times   = loop2(func(x, y float64) float64 { return x * y }, multiply).as("*")
	over    = loop2(func(x, y float64) float64 { return x / y }, divide).as("/")
	modulo  = of2(mod)
	power   = of2(whenPresent(math.Pow))
	negated = loop1(func(x float64) float64 { return -x }, negate)
	squared = loop1(square, squares)
	joined  = of2(join)

	and = loop2(both, conjunction)
	or  = loop2(either, disjunction)
	not = of1(func(x float64) float64 { return 1 - x })

	hasNumber = of1(func(x float64) float64 { return truth(x == x) })
	hasBytes  = of1(func(s []byte) float64 { return truth(s != nil) })

	chooseNumber = loop3(choose[float64], chooseNumbers).as("?")
	chooseBytes  = of3(choose[[]byte]).as("?")
)

// operators are the operators whose primitive does not depend on the types of their arguments.
var operators = map[op]*primitive{
	opMinus: negated, opNot: not, opAnd: and, opOr: or, opMultiply: times, opDivide: over,
	opContains: testing2(bytes.Contains), opStartsWith: testing2(bytes.HasPrefix), opEndsWith: testing2(bytes.HasSuffix),
}

// relation says whether a comparison holds if its left side is less, equal or greater.
type relation struct{ less, equal, greater bool }

var relations = map[op]relation{
	opEqual: {equal: true}, opUnequal: {less: true, greater: true},
	opLess: {less: true}, opLessEqual: {less: true, equal: true},
	opGreater: {greater: true}, opGreaterEqual: {equal: true, greater: true},
}

// holds applies the relation to an order: negative, 0 or positive.
func (r relation) holds(order int) float64 {
	return truth(order < 0 && r.less || order == 0 && r.equal || order > 0 && r.greater)
}

// ofStrings compares strings by their bytes.
func (r relation) ofStrings() *primitive {
	if r.less == r.greater {
		return relating(func(s, t []byte) float64 { return truth(bytes.Equal(s, t) == r.equal) })
	}
	return relating(func(s, t []byte) float64 { return r.holds(bytes.Compare(s, t)) })
}

// ofNumbers compares numbers, or conditions.
func (r relation) ofNumbers() *primitive {
	results := [4]float64{nan, truth(r.less), truth(r.greater), truth(r.equal)}
	row := whenPresent(func(x, y float64) float64 { return r.holds(int(bit(x > y)) - int(bit(x < y))) })
	return loop2(row, func(out, x, y []float64) {
		x, y = x[:len(out)], y[:len(out)]
		for i := range out {
			out[i] = results[(bit(x[i] <= y[i])|bit(x[i] >= y[i])<<1)&3]
		}
	})
}

func both(x, y float64) float64 {
	if x == 0 || y == 0 {
		return 0
	}
	return x * y
}

func either(x, y float64) float64 {
	if x == 1 || y == 1 {
		return 1
	}
	return x + y
}

// choose takes no if the condition is false or missing, as SQL's CASE does.
func choose[T cell](cond float64, yes, no T) T {
	if cond == 1 {
		return yes
	}
	return no
}

func join(s, t []byte) []byte {
	if s == nil || t == nil {
		return nil
	}
	return present(slices.Concat(s, t))
}

// square returns the same bits as math.Pow(x, 2) at a tenth of its cost. Both round
// exactly once, except if the result is subnormal.
func square(x float64) float64 {
	y := x * x
	if y < 0x1p-1021 {
		return math.Pow(x, 2)
	}
	return y
}

func conjunction(out, x, y []float64) {
	results := [4]float64{nan, 0, 1}
	x, y = x[:len(out)], y[:len(out)]
	for i := range out {
		out[i] = results[(bit(x[i] < 1)|bit(y[i] < 1)|bit(x[i]+y[i] > 1)<<1)&3]
	}
}

func disjunction(out, x, y []float64) {
	results := [4]float64{nan, 1, 0}
	x, y = x[:len(out)], y[:len(out)]
	for i := range out {
		out[i] = results[(bit(x[i] > 0)|bit(y[i] > 0)|bit(x[i]+y[i] < 1)<<1)&3]
	}
}

func chooseNumbers(out, cond, yes, no []float64) {
	cond, yes, no = cond[:len(out)], yes[:len(out)], no[:len(out)]
	for i := range out {
		mask := -uint64(bit(cond[i] > 0))
		out[i] = math.Float64frombits(math.Float64bits(yes[i])&mask | math.Float64bits(no[i])&^mask)
	}
}

func add(out, x, y []float64) {
	x, y = x[:len(out)], y[:len(out)]
	for i := range out {
		out[i] = x[i] + y[i]
	}
}

func subtract(out, x, y []float64) {
	x, y = x[:len(out)], y[:len(out)]
	for i := range out {
		out[i] = x[i] - y[i]
	}
}

func multiply(out, x, y []float64) {
	x, y = x[:len(out)], y[:len(out)]
	for i := range out {
		out[i] = x[i] * y[i]
	}
}

func divide(out, x, y []float64) {
	x, y = x[:len(out)], y[:len(out)]
	for i := range out {
		out[i] = x[i] / y[i]
	}
}

func negate(out, x []float64) {
	x = x[:len(out)]
	for i := range out {
		out[i] = -x[i]
	}
}

func roots(out, x []float64) {
	x = x[:len(out)]
	for i := range out {
		out[i] = math.Sqrt(x[i])
	}
}

func squares(out, x []float64) {
	x = x[:len(out)]
	for i := range out {
		out[i] = square(x[i])
	}
}

// mod is math.Mod with a shortcut for positive integers. math.Mod takes a step for each bit of the quotient, which
// would be most of the cost of hash(id) % 4.
func mod(x, y float64) float64 {
	inRange := 1 <= x && x < leastRounded && 1 <= y && y < leastRounded
	if inRange && x == math.Trunc(x) && y == math.Trunc(y) {
		return float64(int64(x) % int64(y))
	}
	return math.Mod(x, y)
}
