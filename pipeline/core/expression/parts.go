package expression

import "github.com/aggrun/aggrun/pipeline/core/timestring"

// Part is an expression or one of the expressions inside it, for checks that look at how a value is computed.
type Part struct {
	tree *Tree
	node *node
}

// Root returns the whole expression as a Part.
func (t *Tree) Root() Part { return Part{t, t.root} }

// Operands returns the operands of an operator, or the arguments of a function. A name or a constant has none.
func (p Part) Operands() []Part {
	operands := make([]Part, len(p.node.args))
	for i, arg := range p.node.args {
		operands[i] = Part{p.tree, arg}
	}
	return operands
}

// Name returns the name that the part reads, if it does nothing else.
func (p Part) Name() (path string, ok bool) {
	if p.node.op != opRead {
		return "", false
	}
	return p.tree.names[p.node.name].path, true
}

// IsHash reports whether the part is a call of the function hash.
func (p Part) IsHash() bool { return p.node.op == opCall && p.node.fn.name == "hash" }

// Layout returns the layout of a call of epoch, or nil.
func (p Part) Layout() *timestring.Layout { return p.node.layout }

// Digest returns what [Tree.Digest] would if the part were the whole expression.
func (p Part) Digest(name func(path string) uint64) uint64 { return p.tree.digest(p.node, name) }

// String returns what [Tree.String] would if the part were the whole expression.
func (p Part) String() string { return p.tree.text(p.node) }

// Operator returns the operator of the part as String writes it, such as && for and, or ? for a ? b : c. A name, a
// constant and a call have none. A comparison with nil has only one operand.
func (p Part) Operator() string { return symbols[p.node.op].text }

// Number returns the value of a part that is a number, with or without a minus sign, and that a float64 holds exactly.
func (p Part) Number() (value float64, ok bool) {
	if p.node.op == opMinus {
		value, ok = p.Operands()[0].Number()
		return -value, ok
	}
	return p.node.number, p.node.op == opNumber && p.node.rest == 0
}

// Offset returns where the part begins, in bytes of the source.
func (p Part) Offset() int { return p.node.start }
