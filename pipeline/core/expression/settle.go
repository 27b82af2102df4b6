package expression

import (
	"cmp"
	"slices"
)

// This file settles the types that inference leaves open.

// wantRoot requires a type of the whole expression.
func (c *inference) wantRoot(want Type) {
	root := c.tree.root
	if want == Any || want == Number && c.of(root).typ == Boolean {
		return
	}
	if k := c.of(root); want == Boolean && root.op == opAdd && k.typ == Any {
		k.typ = Number
	}
	c.want(nil, root, want)
}

// wantSums reports conditions that are added, among the additions that were open.
func (c *inference) wantSums() {
	for _, n := range c.sums {
		switch k := c.of(n); {
		case k.typ == Boolean:
			c.errs.add(n.args[0].start, "%s", c.clash(n, n.args[0], Number))
		case k.typ == Any && k.flag:
			k.typ = Number
		default:
			k.summed = true
		}
	}
}

// wantOrders reports conditions that are compared by < and its like.
func (c *inference) wantOrders() {
	for _, n := range c.orders {
		if c.typ(n.args[0]) != Boolean {
			continue
		}
		wrong := n.args[0]
		if wrong.op == opRead { // the other side may have made it a condition
			wrong = n.args[1]
		}
		c.errs.add(wrong.start, "%s compares numbers or strings, but %s is a condition", symbols[n.op].text, c.shown(wrong))
	}
}

// typ returns the type of a node.
func (c *inference) typ(n *node) Type {
	switch k := c.of(n); {
	case k.typ != Any:
		return k.typ
	case k.flag && k.number == nil:
		return Boolean
	case c.exact && k.named && !k.summed && !k.flag:
		return Value
	}
	return Number
}

// result returns the checked expression whose values are those of root.
func (l *lowering) result(root *term, typ Type) *Checked {
	var sources []source
	root.postorder(map[*term]bool{}, func(t *term) {
		if t.read.typ == Number && l.mayBeTime(t.read.name) {
			t.read.typ = Seconds
		}
		if t.read.typ != Any {
			sources = append(sources, t.read)
		}
	})
	slices.SortFunc(sources, func(a, b source) int {
		return cmp.Or(cmp.Compare(bit(a.isPart()), bit(b.isPart())), cmp.Compare(a.name, b.name), cmp.Compare(a.typ, b.typ),
			cmp.Compare(bit(a.clock), bit(b.clock)))
	})
	c := &Checked{Type: typ, tree: l.tree, root: root, index: map[source]int{}, parts: l.keepsRests(l.tree.root)}
	for i, s := range slices.Compact(sources) {
		n, k := l.tree.names[s.name], l.class(l.tree.nodes+s.name)
		open := k.typ == Any && !k.flag && k.number == nil && !s.isPart()
		c.Reads = append(c.Reads, Read{Name: n.path, Call: n.call, Type: s.typ, Open: open, Guarded: n.guarded(), Offset: n.at, Clock: s.clock})
		c.index[s] = i
	}
	return c
}

func (s source) isPart() bool { return s.typ == Rest || s.typ == Float }
