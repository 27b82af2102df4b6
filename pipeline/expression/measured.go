package expression

import "slices"

// Measures reports whether the expression needs the magnitude of a name, and not only its spelling: the name is compared
// by < or its like, or is the argument of number or epoch. A caller that has the text 1,5 or 31.01.2026 for such a name
// has to convert it first.
func (c *Checked) Measures(name string) bool {
	return c.tree != nil && slices.Contains(c.tree.measuredNames(c.tree.root, false), name)
}

// measuredNames lists the names below n for Checked.Measures. measured says that the value of n itself is measured.
func (t *Tree) measuredNames(n *node, measured bool) (names []string) {
	switch n.op {
	case opRead:
		if measured {
			return []string{t.names[n.name].path}
		}
	case opElse, opChoose: // They pass on the value of an argument.
	case opLess, opLessEqual, opGreater, opGreaterEqual:
		measured = true
	default:
		measured = n.op == opCall && (n.fn.name == "number" || n.fn.name == "epoch")
	}
	for _, arg := range n.args {
		names = append(names, t.measuredNames(arg, measured)...)
	}
	return names
}

// Chooses reports whether the value of the expression can be that of a name, as it can for a and b in a ?? b.
func (c *Checked) Chooses(name string) bool {
	return c.tree != nil && c.tree.chooses(c.tree.root, name)
}

func (t *Tree) chooses(n *node, name string) bool {
	switch n.op {
	case opRead:
		return t.names[n.name].path == name
	case opElse:
		return t.chooses(n.args[0], name) || t.chooses(n.args[1], name)
	case opChoose:
		return t.chooses(n.args[1], name) || t.chooses(n.args[2], name)
	}
	return false
}
