package expression

import "slices"

// Conditional takes apart a tree of the form a ? x : nil, or a ? nil : x. It returns x, and the condition under
// which the tree has that value. Both are "" for any other tree, and if the condition reads only what x reads:
// then it rejects wrong values of x.
func (t *Tree) Conditional() (value, condition string) {
	if t.root.op != opChoose {
		return "", ""
	}
	test, x := t.root.args[0], t.root.args[1]
	switch otherwise := t.root.args[2]; {
	case x.op == opNil:
		test, x = &node{op: opNot, args: []*node{test}}, otherwise
	case otherwise.op != opNil:
		return "", ""
	}
	own := x.reads(nil)
	if !slices.ContainsFunc(test.reads(nil), func(name int) bool { return !slices.Contains(own, name) }) {
		return "", ""
	}
	return t.text(x), t.text(test)
}

// reads appends the indexes of the names that a node and its args read.
func (n *node) reads(names []int) []int {
	if n.op == opRead {
		return append(names, n.name)
	}
	for _, arg := range n.args {
		names = arg.reads(names)
	}
	return names
}
