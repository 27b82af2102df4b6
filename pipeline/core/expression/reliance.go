package expression

import "slices"

// This file finds the rows in which an expression relies on a name, so that a missing value changes its result. The
// planner needs that to tell which misses of a lookup table deserve a warning.
//
//	expression                    relies on p.x
//	n * p.x                       always, or under Strict where n has a value
//	n * (p.x ?? 0)                never
//	(q.x ?? p.x) ?? 0             never
//	q.x ?? p.x                    where q.x is missing
//	kind == "a" ? p.x : p.y       where kind is "a"

// Reliance has the rules by which Checked.Relies decides. Under the zero value, an expression relies on a name unless
// the name has a default, is compared with nil, or is in a branch that is not taken.
type Reliance struct {
	// Supplied reports whether the value of a read comes from the same kind of place as the name in question, such as a
	// lookup table. Strict and DespiteDefaults need it.
	Supplied func(Read) bool
	// Strict leaves out the rows whose result would be the same if all supplied names had values. That is so if another
	// operand is missing too, or if the other side of && or || decides. A comparison with nil then protects only the
	// uses that it really keeps from being evaluated.
	Strict bool
	// DespiteDefaults counts the left side of ??, unless the right side reads a supplied name.
	DespiteDefaults bool
	// DespiteTests counts a comparison with nil like any other use.
	DespiteTests bool
	// HasDefault says that the caller has a default for the whole expression, so that only its conditions count.
	HasDefault bool
}

// Relies reports whether the expression ever relies on Reads[read]. If it does so only in some rows, when is a condition
// with the same Reads that is true in these rows. Otherwise when is nil.
func (c *Checked) Relies(read int, rules Reliance) (when *Checked, ever bool) {
	r := c.Reads[read]
	isTested := slices.ContainsFunc(c.tree.names, func(n name) bool { return n.path == r.Name && n.tests > 0 })
	if r.Type == Rest || r.Type == Float || isTested && !rules.Strict && !rules.DespiteTests {
		return nil, false
	}
	f := relianceFinder{Reliance: rules, checked: c, read: read, found: map[termUse]*term{}, operands: map[*term]*term{}}
	condition := f.relies(c.root, rules.HasDefault)
	if condition.constant != nil {
		return nil, !isZero(condition)
	}
	return &Checked{Type: Boolean, Reads: c.Reads, tree: c.tree, root: condition, index: c.index}, true
}

// relianceFinder builds the condition for one read. Terms share their arguments, so it remembers what it has found.
type relianceFinder struct {
	Reliance
	checked  *Checked
	read     int
	found    map[termUse]*term
	operands map[*term]*term // the results of hasOperands
}

// termUse is a term, and whether a ?? further up replaces its value if that is missing.
type termUse struct {
	term       *term
	hasDefault bool
}

func (f *relianceFinder) relies(t *term, hasDefault bool) *term {
	use := termUse{t, hasDefault}
	if f.found[use] == nil {
		f.found[use] = f.find(t, hasDefault)
	}
	return f.found[use]
}

func (f *relianceFinder) find(t *term, hasDefault bool) *term {
	switch {
	case t.read.typ != Any:
		return constant(truth(f.checked.index[t.read] == f.read && !hasDefault))
	case t.isTest() && !f.DespiteTests:
		return constant(0.0)
	case t.isChoice():
		return f.inChoice(t.args[0], t.args[1], t.args[2], hasDefault)
	}
	inArguments := constant(0.0)
	for _, arg := range t.args {
		inArguments = anyOf(inArguments, f.relies(arg, hasDefault))
	}
	switch {
	case !f.Strict:
		return inArguments
	case t.isLogical():
		return allOf(inArguments, apply(not, has(t)))
	}
	return allOf(inArguments, f.hasOperands(t))
}

// inChoice handles both ? : and ??, because a ?? b has the terms of a != nil ? a : b.
func (f *relianceFinder) inChoice(condition, yes, no *term, hasDefault bool) *term {
	inNo := f.relies(no, hasDefault)
	isFallback := condition.isTest() && condition.args[0] == yes
	if !isFallback {
		return anyOf(f.relies(condition, false), branch(condition, f.relies(yes, hasDefault), inNo))
	}
	if f.DespiteDefaults && !f.readsSupplied(no) {
		return f.relies(yes, hasDefault)
	}
	return anyOf(f.relies(yes, true), branch(condition, constant(0.0), inNo))
}

// hasOperands returns a condition that is false if t has no value whatever the supplied names are. It does not look into
// the operators that can make a value out of a missing one.
func (f *relianceFinder) hasOperands(t *term) *term {
	if f.operands[t] != nil {
		return f.operands[t]
	}
	all := constant(1.0)
	switch {
	case t.read.typ != Any && !t.read.isPart() && !f.isSupplied(t):
		all = has(t)
	case !t.isTest() && !t.isChoice() && !t.isLogical():
		for _, arg := range t.args {
			all = allOf(all, f.hasOperands(arg))
		}
	}
	f.operands[t] = all
	return all
}

func (f *relianceFinder) isSupplied(t *term) bool {
	return t.read.typ != Any && f.Supplied(f.checked.Reads[f.checked.index[t.read]])
}

func (f *relianceFinder) readsSupplied(t *term) bool {
	terms, _ := t.sequence()
	return slices.ContainsFunc(terms, f.isSupplied)
}

func (t *term) isTest() bool    { return t.fn == hasNumber || t.fn == hasBytes }
func (t *term) isChoice() bool  { return t.fn == chooseNumber || t.fn == chooseBytes }
func (t *term) isLogical() bool { return t.fn == and || t.fn == or }

// anyOf, allOf and branch combine conditions that are never missing. They fold constants, so that a condition which
// does not depend on the row is a constant.

func anyOf(a, b *term) *term {
	switch {
	case a == b || isZero(a) || isOne(b):
		return b
	case isZero(b) || isOne(a):
		return a
	}
	return apply(or, a, b)
}

func allOf(a, b *term) *term {
	switch {
	case a == b || isOne(a) || isZero(b):
		return b
	case isOne(b) || isZero(a):
		return a
	}
	return apply(and, a, b)
}

func branch(condition, yes, no *term) *term {
	if isOne(yes) && isOne(no) {
		return yes
	}
	return chosen(condition, yes, no)
}

func isOne(t *term) bool { return t.constant == 1.0 }
