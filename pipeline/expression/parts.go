package expression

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

// Digest returns what [Tree.Digest] would if the part were the whole expression.
func (p Part) Digest(name func(path string) uint64) uint64 { return p.tree.digest(p.node, name) }

// String returns what [Tree.String] would if the part were the whole expression.
func (p Part) String() string { return p.tree.text(p.node) }
