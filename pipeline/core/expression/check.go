package expression

import "cmp"

// Checked is an expression whose types are known. It is immutable.
type Checked struct {
	Type Type // of its values
	// Reads has each name in the order of their first uses, once for each type in which it is
	// read. Then come their parts: Rest and Float.
	Reads []Read
	tree  *Tree
	root  *term
	index map[source]int // in Reads
	parts bool
}

// Field returns the path of a tree that is only a field's name.
func (t *Tree) Field() (path string, ok bool) {
	if t.root.op != opRead || t.names[t.root.name].call >= 0 {
		return "", false
	}
	return t.names[t.root.name].path, true
}

// Infer infers the types of the names whose type scope does not have, and finds types that do not
// fit together. scope may be nil. If want is Number, a condition is accepted too, as 1 and 0;
// Checked.Type says which it is. Whole is Any for a caller that takes the values' rests from
// Derive: a constant may then have a rest.
func (t *Tree) Infer(scope Scope, want Type) (*Checked, error) { return t.check(scope, want, true) }

// Check is Infer for a caller that has only columns of Number, Boolean, Text and Rest. A name that
// no use types is a Number, and only comparisons are exact.
func (t *Tree) Check(scope Scope, want Type) (*Checked, error) { return t.check(scope, want, false) }

func (t *Tree) check(scope Scope, want Type, exact bool) (*Checked, error) {
	whole := want == Whole
	if whole {
		want = Any
	}
	l := t.inferred(scope, want, exact)
	if err := l.errs.err(); err != nil {
		return nil, err
	}
	root := l.value(t.root)
	if whole && l.keepsRests(t.root) {
		l.rest(t.root)
	}
	if l.refuseRounded(t.root); len(l.errs) > 0 {
		return nil, l.errs.err()
	}
	return l.result(root, l.typ(t.root)), nil
}

// Derive returns the expression of a derived field, which Infer has accepted, for a Read of one
// type. If Infer made it a Value, it can be read in every type, as a field can.
func (t *Tree) Derive(scope Scope, as Type) (*Checked, error) {
	want := as
	switch as {
	case Seconds, Rest:
		want = Number
	case Value, Presence, Float:
		want = Any
	}
	l := t.inferred(scope, want, true)
	if err := l.errs.err(); err != nil {
		return nil, err
	}
	switch as {
	case Presence:
		return l.result(chosen(l.presence(t.root), constant(1.0), constant(nan)), Number), nil
	case Rest:
		l.lower(t.root, Seconds) // a choice must not refuse a time that another instance takes
		return l.result(l.rest(t.root), Number), nil
	case Seconds, Float:
		return l.result(l.lower(t.root, as), Number), nil
	}
	return l.result(l.value(t.root), l.typ(t.root)), nil
}

// HasParts reports whether the values are those of fields, so that they have a Rest and a Float.
func (c *Checked) HasParts() bool { return c.parts }

// Lenient returns an expression of type Value as a Number. A string that holds no number is missing.
func (c *Checked) Lenient() *Checked {
	number := *c
	number.Type, number.root = Number, apply(unboxed, c.root)
	return &number
}

// inferred infers all types.
func (t *Tree) inferred(scope Scope, want Type, exact bool) *lowering {
	c := &inference{tree: t, exact: exact, classes: make([]class, t.nodes+len(t.names)), hasParts: make([]bool, len(t.names))}
	for i := range c.classes {
		c.classes[i].parent = i
	}
	for i, n := range t.names {
		typ := typeOf(n, scope, exact)
		if c.hasParts[i] = n.call < 0 && (typ == Any || typ == Whole); typ == Whole {
			typ = Number
		}
		*c.class(t.nodes + i) = class{parent: t.nodes + i, typ: typ, known: typ != Any, named: true}
	}
	c.infer(t.root)
	c.wantRoot(want)
	c.wantSums()
	c.wantOrders()
	return &lowering{inference: c, terms: map[lowered]*term{}, reads: map[source]*term{}}
}

// typeOf returns the type of a name whose type is known beforehand.
func typeOf(n name, scope Scope, exact bool) Type {
	switch {
	case n.call >= 0 && !(n.open && exact):
		return Number
	case scope != nil:
		if typ, ok := scope(n.path); ok {
			return typ
		}
	}
	return typeOfMetadata(n.path)
}

// class is a set of nodes and names that have the same type. Every node and every
// name starts in a class of its own. Classes are joined when their members are
// compared.
type class struct {
	parent int // index of the class itself if it stands for the set, else of a member closer to the one that does
	typ    Type
	known  bool  // the type was known beforehand
	flag   bool  // a name known to be Boolean, which may be read as a Number
	why    *node // the node that first required the type; nil for a literal or a known name

	// Of a class whose type is open:
	named  bool  // it has a name, and not only nil
	summed bool  // it is added, so it is a number unless it is a string
	number *node // a choice between it and a number, so it is neither a string nor a condition
}

type inference struct {
	tree     *Tree
	exact    bool // the caller has columns of every type
	errs     Errors
	classes  []class
	orders   []*node // comparisons by < and its like
	sums     []*node // additions whose operands had no type yet
	hasParts []bool  // by name
}

func (c *inference) find(i int) int {
	for c.classes[i].parent != i {
		i = c.classes[i].parent
	}
	return i
}

func (c *inference) class(i int) *class { return &c.classes[c.find(i)] }

func (c *inference) of(n *node) *class { return c.class(n.id) }

// infer infers the types of the arguments, then that of n.
func (c *inference) infer(n *node) {
	for _, a := range n.args {
		c.infer(a)
	}
	switch n.op {
	case opNumber:
		c.is(n, Number)
	case opBoolean:
		c.is(n, Boolean)
	case opText:
		c.is(n, Text)
	case opRead:
		c.read(n)
	case opAdd:
		c.add(n)
	case opPlus, opMinus, opSubtract, opMultiply, opDivide, opModulo, opPower:
		c.takes(n, Number, Number)
	case opNot, opAnd, opOr:
		c.takes(n, Boolean, Boolean)
	case opContains, opStartsWith, opEndsWith, opMatches:
		c.takes(n, Text, Boolean)
	case opCall:
		for i, a := range n.args {
			c.want(n, a, n.fn.takes(i))
		}
		c.is(n, n.fn.gives)
	default:
		c.compares(n)
	}
}

// compares infers the types of operators that take values of any type, if all have
// the same one.
func (c *inference) compares(n *node) {
	switch n.op {
	case opMissing, opPresent:
		c.is(n, Boolean)
	case opEqual, opUnequal:
		c.same(n, n.args[0], n.args[1])
		c.is(n, Boolean)
	case opLess, opLessEqual, opGreater, opGreaterEqual:
		if c.same(n, n.args[0], n.args[1]) {
			c.orders = append(c.orders, n)
		}
		c.is(n, Boolean)
	case opIn:
		for _, e := range n.args[2:] {
			c.same(n, n.args[1], e)
		}
		c.same(n, n.args[0], n.args[1])
		c.is(n, Boolean)
	case opChoose:
		c.want(n, n.args[0], Boolean)
		c.choice(n, n.args[1], n.args[2])
	case opElse:
		c.choice(n, n.args[0], n.args[1])
	}
}

// choice infers the type of a choice between two values. A number beside a field does not make the
// field one: id ?? 0 computes nothing, and must not turn "0012" into 12.
func (c *inference) choice(n, x, y *node) {
	for _, sides := range [][2]*node{{x, y}, {y, x}} {
		if k := c.of(sides[0]); k.typ == Any && k.named && !k.flag && c.of(sides[1]).typ == Number {
			k.number = n
			c.join(sides[0].id, n.id)
			return
		}
	}
	c.same(n, x, y)
	c.join(n.id, x.id)
}

func (c *inference) is(n *node, t Type) { c.of(n).typ = t }

// read joins a node with its name. A name that is known to be Boolean is not
// joined, because it may be a number in one place and a condition in another.
func (c *inference) read(n *node) {
	name := c.tree.nodes + n.name
	if k := c.class(name); k.known && k.typ == Boolean {
		*c.of(n) = class{parent: n.id, flag: true}
		return
	} else if k.known {
		*c.of(n) = class{parent: n.id, typ: k.typ, known: true}
		return
	}
	c.join(name, n.id)
}

// add infers the type of a + b. It joins texts if either side is a text, and adds
// numbers if either side has another type. While both sides are open, a later use
// decides.
func (c *inference) add(n *node) {
	a, b := c.of(n.args[0]), c.of(n.args[1])
	x, y := a.typ, b.typ
	switch {
	case x == Any && y == Any && !a.flag && !b.flag:
		c.join(n.args[0].id, n.args[1].id)
		c.join(n.args[0].id, n.id)
		c.sums = append(c.sums, n)
	case x != Text && y != Text:
		c.takes(n, Number, Number)
	case x == y || x == Any || y == Any:
		c.takes(n, Text, Text)
	default: // n stays open, so no other mistake follows from this one
		c.errs.add(n.at, "%s", c.unlike(n, n.args[0], n.args[1]))
	}
}

func (c *inference) takes(n *node, takes, gives Type) {
	for _, a := range n.args {
		c.want(n, a, takes)
	}
	c.is(n, gives)
}

// want sets the type of n, an argument of by, to t, or reports why n cannot have
// it. by is nil if the type is required of the whole expression.
func (c *inference) want(by, n *node, t Type) {
	if t == Any {
		return
	}
	k := c.of(n)
	if k.typ == Any && k.number != nil && t != Number {
		k.typ, k.why = Number, k.number
	}
	switch {
	case k.typ == t:
	case k.typ == Any && !(k.flag && t == Text):
		k.typ, k.why = t, by
	default:
		c.errs.add(n.start, "%s", c.clash(by, n, t))
	}
}

// same gives two arguments of n the same type, or reports why they cannot have it.
func (c *inference) same(n, x, y *node) bool {
	a, b := c.of(x), c.of(y)
	switch {
	case a.typ == b.typ:
		c.join(x.id, y.id)
	case a.typ == Any:
		c.want(n, x, b.typ)
		c.joinIf(a.typ == b.typ, x, y)
	case b.typ == Any || y.op == opRead && !b.known:
		c.want(n, y, a.typ)
		c.joinIf(a.typ == b.typ, x, y)
	case x.op == opRead && !a.known:
		c.want(n, x, b.typ)
	default:
		c.errs.add(where(n, y), "%s", c.unlike(n, x, y))
	}
	return c.of(x).typ == c.of(y).typ
}

// where returns the offset at which to report that y and the argument of n before
// it have different types.
func where(n, y *node) int {
	if n.op == opChoose || n.op == opIn && y != n.args[1] {
		return y.start
	}
	return n.at
}

func (c *inference) joinIf(ok bool, x, y *node) {
	if ok {
		c.join(x.id, y.id)
	}
}

// join merges two classes. Their types must be equal, or one must be open.
func (c *inference) join(i, j int) {
	i, j = c.find(i), c.find(j)
	if i == j {
		return
	}
	a, b := &c.classes[i], &c.classes[j]
	if a.typ == Any {
		a.typ, a.why = b.typ, b.why
	}
	a.flag, a.named, a.number = a.flag || b.flag, a.named || b.named, cmp.Or(a.number, b.number)
	a.known = a.known && b.known
	b.parent = i
}
