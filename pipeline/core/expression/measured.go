package expression

import "slices"

// This file says what an expression does with a name. The planner needs that for the cells of lookup tables, which are
// text in the notation of their file.

// Measures reports whether the expression needs the magnitude of a name, and not only its spelling: the name is compared
// by < or its like, or is the argument of number or epoch. A caller that has the text 1,5 or 31.01.2026 for such a name
// has to convert it first. With a layout, epoch needs the text as it is spelt.
func (c *Checked) Measures(name string) bool {
	return c.isArgument(name, func(n *node) bool {
		return n.orders() || n.isCallOf("number") || n.isCallOf("epoch") && n.layout == nil
	})
}

// TakesNumberOf reports whether a name is, by itself, the argument of number.
func (c *Checked) TakesNumberOf(name string) bool {
	return c.isArgument(name, func(n *node) bool { return n.isCallOf("number") && n.args[0].op == opRead })
}

// Equates reports whether a name is compared by ==, != or in.
func (c *Checked) Equates(name string) bool {
	return c.isArgument(name, func(n *node) bool { return n.op == opEqual || n.op == opUnequal || n.op == opIn })
}

// MayJoin reports whether a name is an operand of + or || that may have been meant to join strings, because no operand
// is a number or a condition by its looks.
func (c *Checked) MayJoin(name string) bool {
	return c.isArgument(name, func(n *node) bool { return (n.op == opAdd || n.op == opOr) && n.hasOnlyNames(n.op) })
}

// hasOnlyNames reports whether n consists of nothing but names, ?? and one other operator.
func (n *node) hasOnlyNames(operator op) bool {
	if n.op != operator && n.op != opElse {
		return n.op == opRead
	}
	return !slices.ContainsFunc(n.args, func(arg *node) bool { return !arg.hasOnlyNames(operator) })
}

// Orders reports whether two names are compared with each other by < or its like.
func (c *Checked) Orders(a, b string) bool {
	return c.isArgument(a, func(n *node) bool { return n.orders() && c.tree.anyChooses(n.args, b) })
}

// Chooses reports whether the value of the expression can be that of a name, as it can for a and b in a ?? trim(b).
func (c *Checked) Chooses(name string) bool {
	return c.tree != nil && c.tree.chooses(c.tree.root, name)
}

// Requires reports whether a condition is name != nil, or has that as a part that is joined by &&.
func (c *Checked) Requires(name string) bool {
	var requires func(*node) bool
	requires = func(n *node) bool {
		if n.op == opAnd {
			return slices.ContainsFunc(n.args, requires)
		}
		return n.op == opPresent && c.tree.anyChooses(n.args, name)
	}
	return c.tree != nil && requires(c.tree.root)
}

// isArgument reports whether the value of a name can be an argument of a node that matches.
func (c *Checked) isArgument(name string, matches func(*node) bool) bool {
	var found func(*node) bool
	found = func(n *node) bool {
		return matches(n) && c.tree.anyChooses(n.args, name) || slices.ContainsFunc(n.args, found)
	}
	return c.tree != nil && found(c.tree.root)
}

func (t *Tree) chooses(n *node, name string) bool {
	switch {
	case n.op == opRead:
		return t.names[n.name].path == name
	case n.op == opElse, n.isCallOf("trim"):
		return t.anyChooses(n.args, name)
	case n.op == opChoose:
		return t.anyChooses(n.args[1:], name)
	}
	return false
}

func (t *Tree) anyChooses(nodes []*node, name string) bool {
	return slices.ContainsFunc(nodes, func(n *node) bool { return t.chooses(n, name) })
}

func (n *node) orders() bool {
	return n.op == opLess || n.op == opLessEqual || n.op == opGreater || n.op == opGreaterEqual
}

func (n *node) isCallOf(function string) bool { return n.op == opCall && n.fn.name == function }
