package expression

import (
	"math"
	"strconv"

	"github.com/expr-lang/expr/ast"

	"github.com/aggrun/aggrun/functions"
)

// This file reads wrapping(x, modulus). It looks like a function, but computes nothing: it tells the function of
// counters around it at which value x wraps around. So the argument of increase(wrapping(x, 65536)) is x, and the call
// has the Modulus 65536. That is why a series keeps its state when a spec gains or loses the modulus.

const (
	wrapping = "wrapping"
	// wrappingExample stands in for a call that is too faulty to be quoted.
	wrappingExample = "wrapping(x, 65536)"
)

// firstArgument converts the x of an aggregate. If that is the wrapping of a counter, it also sets the Modulus of c.
func (b *builder) firstArgument(c *Call, arg ast.Node) *Tree {
	n, isCall := arg.(*ast.CallNode)
	if !isCall || n.Callee.String() != wrapping || c.Function.Kind != functions.Counter {
		return b.argument(c, arg)
	}
	if len(n.Arguments) != 2 {
		b.errs.add(b.at(n.Location()), "wrapping(x, modulus) takes 2 arguments, but was given %s. The modulus is the "+
			"value at which the counter wraps around to 0, as in `increase(%s)` for 16 bits", found(len(n.Arguments)), wrappingExample)
		return nil
	}
	x := b.argument(c, n.Arguments[0])
	c.Modulus = b.modulus(n.Arguments[1])
	return x
}

// modulus evaluates the second argument of wrapping.
func (b *builder) modulus(n ast.Node) float64 {
	before := len(b.errs)
	l, start := b.constant(wrapping, n)
	isValid := l.Number > 0 && !math.IsInf(l.Number, 1)
	if !isValid && len(b.errs) == before {
		b.errs.add(start, "wrapping: the modulus must be a number above 0. It is the value at which the counter wraps "+
			"around to 0, such as 65536 for 16 bits, 2^32 for 32 bits, or 1e6 for six digits")
	}
	return l.Number
}

// misplacedWrapping refuses a call of wrapping that firstArgument has not taken, and says what to write instead.
func (b *builder) misplacedWrapping(n *ast.CallNode, at int) *node {
	const rule = "wrapping can only be the whole first argument of increase, increase_if or rate. "
	call, x := wrappingExample, "x"
	readsRecord := b.place == inRecord || b.place == inAggregate // Elsewhere, the first argument is not the counter.
	if readsRecord && len(n.Arguments) == 2 {
		call, x = n.String(), n.Arguments[0].String()
	}
	switch {
	case b.place == inRecord:
		return b.fail(at, rule+"Use `%s` here, and write `increase(%s)` under aggregates", x, call)
	case b.place == inResult:
		return b.fail(at, rule+"Write `increase(%s)` under aggregates, and use the name of that aggregate here", call)
	case !readsRecord:
		return b.fail(at, rule+"Write `increase(%s)`", call)
	case b.tree.call.Function.Kind == functions.Counter:
		return b.fail(at, rule+"To scale the counter, multiply the result, as in `increase(%s) * 0.1`. "+
			"To leave out readings, put the condition inside, as in `increase(wrapping(x > 0 ? x : nil, 65536))`", call)
	}
	return b.fail(at, rule+"For the growth of the counter, write `increase(%s)`. For its readings, use `%s` here", call, x)
}

// firstKey returns the first argument as the Key of the call spells it.
func (c *Call) firstKey() string {
	if c.Modulus == 0 {
		return c.ArgKey
	}
	return wrapping + "(" + c.ArgKey + ", " + strconv.FormatFloat(c.Modulus, 'f', -1, 64) + ")"
}
