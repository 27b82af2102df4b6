package expression

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/expr-lang/expr/ast"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Call is one call of an aggregate function, inside an expression over aggregates.
type Call struct {
	Function functions.Function
	// Arg is the argument, an expression over one record. It is nil for count(),
	// which counts records, and for functions of the window.
	Arg *Tree
	// Modulus is the value at which a counter wraps around, or 0. The Arg of increase(wrapping(x, 65536)) is x.
	Modulus float64
	// Y is the second argument of a function that has one, as the call of a function of numbers.
	Y *Call
	// Value reads the result from an accumulator of the function's Kind or
	// TextKind. It includes the call's constants.
	Value  func(functions.Accumulator) (float64, bool)
	Params []functions.Literal // the constants
	Key    string              // equal calls have equal keys
	ArgKey string              // equal arguments have equal keys; the key of a plain field is its path
	Offset int                 // of the function's name at its first call
}

// wants returns the type that a function's argument must have.
func wants(f functions.Function) Type {
	switch {
	case f.Takes == functions.Numbers, f.Takes == functions.TwoNumbers, f.Takes == functions.NumberAndCondition:
		return Number
	case f.Takes == functions.Condition:
		return Boolean
	default:
		return Any
	}
}

// Check checks that the argument has the type that the function takes. It returns
// nil if there is no argument. Where numbers are taken, a condition is too, as 1
// and 0.
func (c *Call) Check(scope Scope) (*Checked, error) {
	if c.Arg == nil {
		return nil, nil
	}
	if c.Function.ReturnsValues() { // the result is a Number to Check
		return c.Arg.Check(scope, Number)
	}
	return c.Arg.Check(scope, wants(c.Function))
}

// Infer is to Check what Tree.Infer is to Tree.Check. If the function takes several types, the
// argument must have the type want, which may be Any.
func (c *Call) Infer(scope Scope, want Type) (*Checked, error) {
	return c.Arg.Infer(scope, cmp.Or(wants(c.Function), want))
}

// aggregate replaces a call by a read of its result.
func (b *builder) aggregate(f functions.Function, args []ast.Node, at int) *node {
	b.callsCounter = b.callsCounter || stream.IsDifference(f.Kind)
	switch b.place {
	case inRecord:
		return b.fail(at, "%s is an aggregate over all records of a window, but this expression is computed for each "+
			"record; use %[1]s under aggregates", f.Name)
	case inResult:
		return b.fail(at, "%s", aggregateInResult(f.Name))
	case inAggregate:
		return b.fail(at, "%s cannot be used inside %s, because aggregates cannot be nested", f.Name, b.outer)
	case inParam:
		return b.fail(at, "%s is an aggregate, but this argument of %s must be a constant", f.Name, b.outer)
	}
	if wrong := miscounted(f, len(args)); wrong != "" {
		return b.fail(at, "%s", wrong)
	}
	before := len(b.errs)
	call := &Call{Function: f, Value: f.Value, Offset: at}
	if len(args) > 0 {
		call.Arg = b.firstArgument(call, args[0])
		args = args[1:]
	}
	if f.Takes.Count() == 2 {
		call.Y = &Call{Function: functions.Function{Name: f.Name}, Offset: at}
		if f.Takes == functions.NumberAndCondition {
			call.Y.Function.Takes = functions.Condition
		}
		call.Y.Arg, args = b.argument(call.Y, args[0]), args[1:]
	}
	literals := b.params(call, args)
	if len(b.errs) > before || b.left < 0 {
		return b.add(opNumber, at)
	}
	return b.shared(call, literals)
}

// miscounted describes what is wrong with the number of arguments.
func miscounted(f functions.Function, n int) string {
	least, most := f.Takes.Count(), f.Takes.Count()+len(f.Params)
	if f.Takes == functions.AnythingOrNothing {
		least = 0
	}
	for _, p := range f.Params {
		if !p.Optional {
			least++
		}
	}
	if least <= n && n <= most {
		return ""
	}
	missing := ""
	if i := n - f.Takes.Count(); i >= 0 && n < least {
		missing = fmt.Sprintf("; add %s, which is %s", f.Params[i].Name, f.Params[i].Want)
	}
	return fmt.Sprintf("%s takes %s, but was given %s%s", f.Signature(), between(least, most), found(n), missing)
}

func between(least, most int) string {
	switch {
	case most == 0:
		return "no arguments"
	case least == most:
		return arguments(most, false)
	}
	return fmt.Sprintf("%d or %d arguments", least, most)
}

func (b *builder) argument(c *Call, arg ast.Node) *Tree {
	inner := builder{reader: b.reader, tree: &Tree{source: b.src, call: c}, place: inAggregate, outer: c.Function.Name}
	inner.tree.root = inner.node(arg)
	return inner.tree
}

// params binds the constants after the argument. They may be computed: 99/100.
func (b *builder) params(c *Call, args []ast.Node) []functions.Literal {
	literals := make([]functions.Literal, len(args))
	starts := make([]int, len(args))
	for i, a := range args {
		literals[i], starts[i] = b.constant(c.Function.Name, a)
	}
	if c.Function.With == nil || len(b.errs) > 0 {
		return literals
	}
	value, err := c.Function.With(literals)
	c.Value = value
	if wrong := (*functions.ParamError)(nil); errors.As(err, &wrong) {
		at := c.Offset
		if wrong.Index < len(starts) {
			at = starts[wrong.Index]
		}
		b.errs.add(at, "%s: %s", c.Function.Name, wrong.Msg)
	} else if err != nil {
		b.errs.add(c.Offset, "%s: %s", c.Function.Name, err)
	}
	return literals
}

// constant evaluates an expression that reads no names.
func (b *builder) constant(of string, n ast.Node) (l functions.Literal, start int) {
	inner := builder{reader: b.reader, tree: &Tree{source: b.src}, place: inParam, outer: of}
	before := len(b.errs)
	root := inner.node(n)
	inner.tree.root = root
	if len(b.errs) > before || b.left < 0 {
		return l, root.start
	}
	if root.op == opText {
		return functions.Literal{Text: root.text, IsText: true}, root.start
	}
	checked, err := inner.tree.Check(nil, Number)
	if wrong := Errors(nil); errors.As(err, &wrong) {
		b.errs = append(b.errs, wrong...)
		return l, root.start
	}
	value := checked.Compile(func(Read) int { return -1 }, Options{}).NewEvaluator().Numbers(&Input{Rows: 1})
	return functions.Literal{Number: value[0]}, root.start
}

// shared returns a read of the call's result. Equal calls share one result.
func (b *builder) shared(c *Call, literals []functions.Literal) *node {
	if c.Arg != nil {
		c.ArgKey = c.Arg.String()
	}
	if c.Y != nil {
		c.Y.ArgKey = c.Y.Arg.String()
	}
	c.Key, c.Params = key(c, literals), literals
	for i, known := range b.calls {
		if known.Key == c.Key {
			return b.result(c, i)
		}
	}
	b.calls = append(b.calls, c)
	return b.result(c, len(b.calls)-1)
}

// result returns a read of call i. If it may be a string, Infer asks the scope for the type of its Key.
func (b *builder) result(c *Call, i int) *node {
	n := b.name(c.Key, i, c.Offset)
	b.tree.names[n.name].open = c.Function.ReturnsValues()
	return n
}

func key(c *Call, literals []functions.Literal) string {
	parts := make([]string, 0, 1+len(literals))
	if c.Arg != nil {
		parts = append(parts, c.firstKey())
	}
	if c.Y != nil {
		parts = append(parts, c.Y.ArgKey)
	}
	for _, l := range literals {
		if l.IsText {
			parts = append(parts, fmt.Sprintf("%q", l.Text))
		} else {
			parts = append(parts, fmt.Sprint(l.Number))
		}
	}
	return c.Function.Name + "(" + strings.Join(parts, ", ") + ")"
}
