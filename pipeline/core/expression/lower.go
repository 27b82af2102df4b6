package expression

import (
	"math"
)

// This file turns a tree whose types are known into terms: primitives over reads and constants.
// Both back ends run the same terms, so what an operator means is decided here, once.

// term is a read, a constant, or a primitive of other terms. Terms may share arguments.
type term struct {
	read     source // if it has a type
	constant any    // float64 or []byte
	fn       *primitive
	args     []*term
	bytes    bool  // its values are strings or Values
	origin   *node // the operator or call whose result it is, or nil
}

// source is a name of the tree, and the type in which it is read.
type source struct {
	name  int
	typ   Type
	clock bool // as in Read
}

// lowering makes the terms of one tree.
type lowering struct {
	*inference
	terms map[lowered]*term
	reads map[source]*term
	times []int // the classes of the arguments of hour and its like
}

// lowered is a node, and what is wanted of it.
type lowered struct {
	node *node
	as   Type
}

func constant[T cell](v T) *term { return &term{constant: v, bytes: isBytes[T]()} }

// apply makes the term of a primitive. Of constants, it is computed at once.
func apply(fn *primitive, args ...*term) *term {
	values := make([]any, len(args))
	for i, a := range args {
		if values[i] = a.constant; a.constant == nil {
			return &term{fn: fn, args: args, bytes: fn.bytes}
		}
	}
	v, _ := fn.row(values...) // the error is for the virtual machine, and always nil
	return &term{constant: v, bytes: fn.bytes}
}

// value returns the term of a node in its own type.
func (l *lowering) value(n *node) *term { return l.lower(n, l.typ(n)) }

// lower returns the term of a node as a type: its own, Value or Seconds for a number, or one of
// its parts.
func (l *lowering) lower(n *node, as Type) *term {
	key := lowered{n, as}
	if l.terms[key] == nil {
		l.terms[key] = l.make(n, as)
	}
	return l.terms[key]
}

func (l *lowering) make(n *node, as Type) *term {
	switch {
	case as == Value && l.typ(n) != Value:
		return apply(boxed, l.value(n), l.rest(n))
	case n.op == opChoose:
		return chosen(l.value(n.args[0]), l.lower(n.args[1], as), l.lower(n.args[2], as))
	case n.op == opElse:
		return chosen(has(l.lower(n.args[0], l.whole(n.args[0], as))), l.lower(n.args[0], as), l.lower(n.args[1], as))
	case as == Rest || as == Float:
		return l.part(n, as)
	}
	switch n.op {
	case opNumber:
		return constant(n.number)
	case opBoolean:
		return constant(truth(n.boolean))
	case opText:
		return constant(present([]byte(n.text)))
	case opNil:
		if as.inBytes() {
			return constant([]byte(nil))
		}
		return constant(nan)
	case opRead:
		return l.read(n, as)
	}
	t := l.operation(n)
	if t.fn != nil && t.origin == nil { // +x has the term of x, which keeps its origin.
		t.origin = n
	}
	return t
}

// whole returns the type in which n is read where as is wanted of it, or one of its parts.
func (l *lowering) whole(n *node, as Type) Type {
	switch {
	case as != Rest && as != Float:
		return as
	case l.terms[lowered{n, Seconds}] != nil:
		return Seconds
	}
	return l.typ(n)
}

func (l *lowering) operation(n *node) *term {
	switch n.op {
	case opPlus:
		return l.value(n.args[0])
	case opAdd:
		if l.typ(n) == Text {
			return l.applied(joined, n.args)
		}
		return l.applied(plus, n.args)
	case opSubtract:
		return l.difference(n.args[0], n.args[1])
	case opModulo:
		return l.remainder(n.args[0], n.args[1])
	case opPower:
		if l.value(n.args[1]).constant == 2.0 {
			return l.applied(squared, n.args[:1])
		}
		return l.applied(power, n.args)
	case opMatches:
		return l.applied(matching(n.pattern), n.args)
	case opPresent:
		return l.presence(n.args[0])
	case opMissing:
		return apply(not, l.presence(n.args[0]))
	case opIn:
		found := l.compare(relations[opEqual], n.args[0], n.args[1])
		for _, e := range n.args[2:] {
			found = apply(or, found, l.compare(relations[opEqual], n.args[0], e))
		}
		return found
	case opCall:
		return l.call(n)
	}
	if r, ok := relations[n.op]; ok {
		return l.compare(r, n.args[0], n.args[1])
	}
	return l.applied(operators[n.op], n.args)
}

func (l *lowering) applied(fn *primitive, args []*node) *term {
	terms := make([]*term, len(args))
	for i, a := range args {
		terms[i] = l.value(a)
	}
	return apply(fn, terms...)
}

func (l *lowering) call(n *node) *term {
	switch fn := n.fn; {
	case fn.pattern != nil:
		return l.applied(fn.pattern(n), n.args[:1])
	case fn.shows != nil:
		return l.clock(n)
	case fn.name == "epoch":
		return l.epoch(n, Number)
	case fn.name == "json":
		return l.cutting(n, cutJSON(n.path))
	case fn.cut != nil:
		return l.cutting(n, fn.cut)
	case fn.name == "hash":
		return l.hashAll(n.args)
	case fn.name == "string", fn.name == "concat":
		return l.concat(n.args)
	case fn.name == "round" && len(n.args) == 1:
		return l.applied(fn.does, n.args)
	case fn.name == "round":
		return l.round(n.args[0], n.args[1])
	case fn.does == modulo:
		return l.remainder(n.args[0], n.args[1])
	case fn.name == "number" && l.exact && l.isField(n.args[0]): // it may be a number already
		return apply(numberOfValue, l.read(n.args[0], Value))
	case fn.more:
		folded := l.value(n.args[0])
		for _, a := range n.args[1:] {
			folded = apply(fn.does, folded, l.value(a))
		}
		return folded
	case len(n.args) < len(fn.args): // substring without a length
		return apply(fn.does, l.value(n.args[0]), l.value(n.args[1]), constant(math.Inf(1)))
	}
	return l.applied(n.fn.does, n.args)
}

// isField reports whether n is a name that can be read in any type.
func (l *lowering) isField(n *node) bool {
	return n.op == opRead && !l.class(l.tree.nodes+n.name).known
}

// read returns the term of a name.
func (l *lowering) read(n *node, as Type) *term { return l.readOf(l.source(n, as)) }

// source says how a name is read. A name that is known to be Boolean is read as that, also where
// it is used as a number.
func (l *lowering) source(n *node, as Type) source {
	if k := l.class(l.tree.nodes + n.name); k.known && (as == Number || as == Seconds) {
		as = k.typ
	}
	return source{name: n.name, typ: as}
}

func (l *lowering) readOf(from source) *term {
	if l.reads[from] == nil {
		l.reads[from] = &term{read: from, bytes: from.typ.inBytes()}
	}
	return l.reads[from]
}

// presence returns whether n has a value. A name of which nothing else is asked may hold anything.
func (l *lowering) presence(n *node) *term {
	if n.op == opRead && l.typ(n) == Value && l.tree.names[n.name].onlyTested() {
		return has(l.read(n, Presence))
	}
	return has(l.value(n))
}

func has(t *term) *term {
	if t.bytes {
		return apply(hasBytes, t)
	}
	return apply(hasNumber, t)
}

func chosen(cond, yes, no *term) *term {
	switch {
	case yes.bytes:
		return apply(chooseBytes, cond, yes, no)
	case isZero(yes) && isZero(no):
		return yes
	}
	return apply(chooseNumber, cond, yes, no)
}

// isZero reports whether a term is the constant +0.
func isZero(t *term) bool {
	v, ok := t.constant.(float64)
	return ok && math.Float64bits(v) == 0
}

// postorder calls visit for each term below t once, after its arguments.
func (t *term) postorder(seen map[*term]bool, visit func(*term)) {
	if seen[t] {
		return
	}
	seen[t] = true
	for _, a := range t.args {
		a.postorder(seen, visit)
	}
	visit(t)
}

// sequence lists the terms of t in an order in which they can be computed, and how often each one
// is an argument.
func (t *term) sequence() (terms []*term, uses map[*term]int) {
	uses = map[*term]int{}
	t.postorder(map[*term]bool{}, func(each *term) {
		terms = append(terms, each)
		for _, a := range each.args {
			uses[a]++
		}
	})
	return terms, uses
}
