package expression

import (
	"fmt"
	"math"

	"github.com/expr-lang/expr/ast"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/textparts"
)

// call converts a call of a scalar function or of an aggregate. min and max are
// both: with one argument they are aggregates, with more they are scalar functions.
func (b *builder) call(n *ast.CallNode, at int) *node {
	callee, ok := n.Callee.(*ast.IdentifierNode)
	if !ok {
		return b.fail(at, "values have no methods; call a function instead, as in `lower(host)`")
	}
	fn := scalarNamed(callee.Value)
	aggregate, isAggregate := functions.Lookup(callee.Value)
	switch {
	case isAggregate && (fn == nil || b.place == overAggregates && len(n.Arguments) < 2):
		return b.aggregate(aggregate, n.Arguments, at)
	case fn != nil:
		return b.scalar(fn, n.Arguments, at)
	case callee.Value == wrapping:
		return b.misplacedWrapping(n, at)
	}
	known := callable(b.place == overAggregates)
	if b.place == inAggregate && b.tree.call.Function.Kind == functions.Counter {
		known = append(known, wrapping)
	}
	return b.fail(at, "unknown function %s%s", callee.Value, unknown(callee.Value, known))
}

func (b *builder) scalar(fn *scalar, args []ast.Node, at int) *node {
	n := b.add(opCall, at, b.nodes(args)...)
	n.fn = fn
	least := len(fn.args) - int(bit(fn.optional))
	switch {
	case len(args) < least || len(args) > len(fn.args) && !fn.more:
	case fn.name == "replace_regex":
		n = b.withPattern(n, args[1], `replace_regex takes a constant regular expression, as in replace_regex(path, "[0-9]+", ":id")`)
		if n.pattern == nil {
			return n
		}
		return b.withReplacement(n)
	case fn.pattern != nil:
		return b.withPattern(n, args[1], fn.name+` takes a constant regular expression, as in extract(host, "^mount-([0-9]+)$")`)
	case fn.shows != nil:
		return b.withZone(n)
	default:
		return b.checkConstants(n)
	}
	_, isAlsoAggregate := functions.Lookup(fn.name) // With a single argument, min and max are aggregates.
	if isAlsoAggregate && b.place == inResult && len(args) == 1 {
		return b.fail(at, "%s", aggregateInResult(fn.name))
	}
	also := ""
	if isAlsoAggregate && b.place == inAggregate {
		also = fmt.Sprintf("; the aggregate %s(x) cannot be used inside another aggregate", fn.name)
	} else if isAlsoAggregate && b.place == inRecord && len(args) == 1 {
		also = fmt.Sprintf("; the aggregate %s(x) can only be used under aggregates", fn.name)
	}
	takes := between(least, len(fn.args))
	if fn.more {
		takes = arguments(least, true)
	}
	return b.fail(at, "%s takes %s, but was given %s%s", fn.signature(), takes, found(len(args)), also)
}

// checkConstants refuses constant arguments with which a function is of no use.
func (b *builder) checkConstants(n *node) *node {
	switch n.fn.name {
	case "clamp":
		low, isLow := signed(n.args[1])
		if high, isHigh := signed(n.args[2]); isLow && isHigh && low > high {
			return b.fail(n.args[1].start, "the lower bound is greater than the upper bound; "+
				"the order of the arguments is %s", n.fn.signature())
		}
	case "substring":
		for _, a := range n.args[1:] {
			if v, _ := signed(a); v < 0 {
				return b.fail(a.start, "substring does not accept negative numbers; "+
					"for the last 3 characters, write `substring(s, len(s) - 3)`")
			}
		}
	case "round":
		if v, _ := signed(n.args[len(n.args)-1]); len(n.args) == 2 && v != math.Trunc(v) {
			return b.fail(n.args[1].start, "the second argument of round is a whole number of decimal places. "+
				"To round to a multiple of %g, write `round(x / %[1]g) * %[1]g`", v)
		}
	case "word", "csv":
		return b.checkIndexed(n)
	case "logfmt":
		return b.checkKey(n)
	case "json":
		return b.withPath(n)
	case "duration":
		if s := n.args[0]; s.op == opText && math.IsNaN(textparts.Duration([]byte(s.text))) {
			return b.fail(s.start, `this string is not a duration; expected numbers with the units ns, us, ms, s, m, h or d, as in "1m30s"`)
		}
	case "epoch":
		if len(n.args) == 2 {
			return b.withLayout(n)
		}
		if _, ok := timeIn([]byte(n.args[0].text)); n.args[0].op == opText && !ok {
			return b.fail(n.args[0].start, `this string is not a valid time; expected a time such as "2026-01-31T12:00:00Z"`)
		}
	}
	return n
}

func (b *builder) nodes(args []ast.Node) []*node {
	made := make([]*node, len(args))
	for i, a := range args {
		made[i] = b.node(a)
	}
	return made
}

func arguments(n int, more bool) string {
	switch {
	case more:
		return fmt.Sprintf("%d or more arguments", n)
	case n == 1:
		return "one argument"
	}
	return fmt.Sprintf("%d arguments", n)
}

func found(n int) string {
	if n == 0 {
		return "none"
	}
	return fmt.Sprint(n)
}
