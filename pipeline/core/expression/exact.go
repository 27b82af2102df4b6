package expression

import (
	"math"
	"strconv"
)

// This file lowers what needs more of a field than its float64: comparisons, differences and
// remainders. A field's number has two further parts:
//
//   - Rest is what the float64 loses, of a whole number beyond 2^53 (functions.Rest) or of a time.
//   - Float is 1 if the field is a float, with 7 digits. What it is compared with is rounded too.
//
// Fields and constants have these parts, also behind ??, ? :, a sign and abs, and so have derived fields
// that are no more than that. All other numbers are float64 and nothing more.

// leastRounded and mostRounded bound the magnitudes at which a whole number of up to 64 bits may
// differ from its float64.
const (
	leastRounded = 1 << 53
	mostRounded  = 1 << 64
)

var zero = constant(0.0)

// makeup says what a number is made of.
type makeup struct {
	field bool
	large bool // a constant so large that a field may be rounded to it
	other bool // something computed
}

func (c *inference) makeupOf(n *node) (m makeup) {
	of := n.args
	switch n.op {
	case opNumber:
		size := math.Abs(n.number)
		return makeup{large: leastRounded <= size && size <= mostRounded}
	case opRead:
		return makeup{field: c.hasParts[n.name], other: !c.hasParts[n.name]}
	case opChoose:
		of = n.args[1:]
	case opElse, opPlus, opMinus, opNil:
	default:
		if !n.isAbs() {
			timed := n.isCallOf("epoch")
			return makeup{field: timed, other: !timed}
		}
	}
	for _, a := range of {
		each := c.makeupOf(a)
		m = makeup{m.field || each.field, m.large || each.large, m.other || each.other}
	}
	return m
}

func (n *node) isAbs() bool { return n.op == opCall && n.fn.name == "abs" }

// keepsRests reports whether n only chooses among fields and constants.
func (c *inference) keepsRests(n *node) bool {
	m := c.makeupOf(n)
	return c.typ(n) == Number && m.field && !m.other
}

// needRests reports whether the rests of two numbers can decide: those of two fields, or of a
// large constant.
func (c *inference) needRests(x, y *node) bool {
	a, b := c.makeupOf(x), c.makeupOf(y)
	return !a.other && !b.other && (a.field && b.field || a.large || b.large)
}

// rest returns the rest of n, which is 0 if n is computed.
func (l *lowering) rest(n *node) *term {
	if l.makeupOf(n).other {
		return zero
	}
	return l.lower(n, Rest)
}

// part returns the Rest or the Float of a node that is no choice.
func (l *lowering) part(n *node, as Type) *term {
	switch {
	case n.op == opRead && l.hasParts[n.name]:
		return l.read(n, as)
	case n.op == opPlus, as == Float && (n.op == opMinus || n.isAbs()):
		return l.lower(n.args[0], as)
	case as == Float && n.op == opCall && n.fn.gives == Number && (n.fn.more || n.fn.name == "clamp"): // it gives one of its arguments
		sum := zero
		for _, a := range n.args {
			sum = apply(plus, sum, l.lower(a, Float))
		}
		return sum
	case as == Float:
	case n.op == opNumber:
		return constant(n.rest)
	case n.op == opMinus:
		return apply(negated, l.lower(n.args[0], Rest))
	case n.isAbs():
		return apply(times, apply(scalarNamed("sign").does, l.value(n.args[0])), l.lower(n.args[0], Rest))
	case n.isCallOf("epoch"):
		return l.epoch(n, Rest) // No other function has a rest.
	}
	return zero
}

// compare lowers a comparison.
func (l *lowering) compare(r relation, x, y *node) *term {
	a, b := l.value(x), l.value(y)
	switch l.typ(x) {
	case Text:
		if r.less != r.greater && (isMoment(a) || isMoment(b)) {
			return apply(r.ofTimes(), a, b)
		}
		return apply(r.ofStrings(), a, b)
	case Boolean:
		return apply(r.ofNumbers(), a, b)
	case Value:
		return apply(r.ofValues(), a, b, l.floats(x, y))
	}
	a, b = l.besideResult(x, b, a), l.besideResult(y, a, b)
	if float := l.floats(x, y); !isZero(float) {
		a, b = apply(rounded, a, float), apply(rounded, b, float)
	}
	if !l.needRests(x, y) {
		return apply(r.ofNumbers(), a, b)
	}
	tie := apply(relations[opEqual].ofNumbers(), a, b)
	return chosen(tie, apply(r.ofNumbers(), l.rest(x), l.rest(y)), apply(r.ofNumbers(), a, b))
}

// floats returns a number that is positive where x or y is a float. It is zero if that changes
// nothing, because the other side is a constant that a float holds.
func (l *lowering) floats(x, y *node) *term {
	if !l.exact || isFloat(l.value(x)) || isFloat(l.value(y)) {
		return zero
	}
	return apply(plus, l.lower(x, Float), l.lower(y, Float))
}

func isFloat(t *term) bool {
	v, ok := t.constant.(float64)
	return ok && float64(float32(v)) == v
}

var rounded = of2(roundIf)

// roundIf rounds x to a float if float is positive, and if a float is large enough.
func roundIf(x, float float64) float64 {
	if float > 0 && math.Abs(x) <= math.MaxFloat32 {
		return float64(float32(x))
	}
	return x
}

// besideResult returns the term of n for a comparison with other. The result of an aggregate
// function does not say whether it came from floats. But if it is exactly the float that is written
// like the constant, as max(x) of the float 20.1 is, it counts as that constant.
func (l *lowering) besideResult(n *node, other, own *term) *term {
	c, ok := other.constant.(float64)
	isResult := n.op == opRead && (l.tree.ofResult || l.tree.names[n.name].call >= 0)
	if !ok || !l.exact || !isResult {
		return own
	}
	float := float64(float32(c))
	if written, _ := strconv.ParseFloat(strconv.FormatFloat(float, 'g', -1, 32), 64); written != c || float == c || float == math.Trunc(float) {
		return own
	}
	return chosen(apply(relations[opEqual].ofNumbers(), own, constant(float)), other, own)
}

// difference lowers x - y. Of two fields it is exact, and they may be times.
func (l *lowering) difference(x, y *node) *term {
	if !l.exact || !l.needRests(x, y) {
		return apply(minus, l.value(x), l.value(y))
	}
	as := Number
	if l.makeupOf(x).field && l.makeupOf(y).field {
		as = Seconds
	}
	rough := apply(minus, l.lower(x, as), l.lower(y, as))
	return apply(corrected, rough, l.rest(x), l.rest(y))
}

var corrected = of3(func(difference, restX, restY float64) float64 {
	if restX == restY {
		return difference // also -0
	}
	return difference + (restX - restY)
})

// remainder lowers x % y. Of a field it is exact.
func (l *lowering) remainder(x, y *node) *term {
	if !l.exact || !l.keepsRests(x) {
		return apply(modulo, l.value(x), l.value(y))
	}
	return apply(moduloWithRest, l.value(x), l.rest(x), l.value(y))
}

var moduloWithRest = of3(func(x, rest, y float64) float64 {
	if rest == 0 || math.IsInf(y, 0) {
		return math.Mod(x, y)
	}
	v := math.Mod(math.Mod(x, y)+rest, y)
	if v*x < 0 {
		v += math.Copysign(y, x)
	}
	return v
})

// refuseRounded refuses constants below n that have a rest which nothing reads.
func (l *lowering) refuseRounded(n *node) {
	if n.op == opNumber && n.rest != 0 && l.terms[lowered{n, Rest}] == nil {
		l.errs.add(n.at, "%s cannot be represented exactly as a double, which this calculation uses. "+
			"Compare it directly with a field, as in id == %s, or write the nearest double, %.0f", n.text, n.text, n.number)
	}
	for _, a := range n.args {
		l.refuseRounded(a)
	}
}
