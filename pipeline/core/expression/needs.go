package expression

import (
	"math"
	"slices"
)

// This file decides whether a Loss in a part of an expression matters. The Need is handed down from the whole expression
// to its parts, and the innermost operation that has an opinion wins. For a whole that is Needed, n has these needs:
//
//	expression               for Unread                      for Rounded
//	n + 1                    Needed                          Needed
//	n ?? 0                   Tolerated                       Needed
//	n != nil                 Tolerated                       Tolerated
//	n / 1e9, n > 0           Needed                          Tolerated
//	(n % 2 == 1) ?? false    Tolerated                       Needed
//	ok ? n : nil             Needed if ok, or else Unused    the same

// Need says what a Loss in a value means for those who use the value. Of several uses, the largest counts.
type Need uint8

// The needs. Tolerated differs from Unused in that the operands of the value may still be Needed.
const (
	Unused Need = iota
	Tolerated
	Needed
)

// needFinder builds a term that gives the Need of a target in each row. Terms share their arguments, so it remembers what
// it has found.
type needFinder struct {
	loss   Loss
	target *term
	found  map[neededTerm]*term
}

type neededTerm struct {
	term *term
	need Need
}

// below returns the Need of the target that follows from the need of t.
func (f *needFinder) below(t *term, need Need) *term {
	use := neededTerm{t, need}
	if f.found[use] == nil {
		f.found[use] = f.find(t, need)
	}
	return f.found[use]
}

func (f *needFinder) find(t *term, need Need) *term {
	if t == f.target {
		return constant(float64(need))
	}
	if t.isTest() {
		need = Tolerated
	} else if f.loss == Rounded && t.origin != nil {
		need = t.origin.needOfDigits(need)
	}
	// An exact comparison is lowered to a choice too, but it uses both operands in every row.
	if t.isChoice() && (t.origin == nil || !t.origin.isComparison()) {
		return f.inChoice(t.args[0], t.args[1], t.args[2], need)
	}
	most := zero
	for i, arg := range t.args {
		inArgument := f.below(arg, need)
		switch t.fn { // The other side of && or || can decide alone.
		case and:
			inArgument = chosen(apply(not, t.args[1-i]), zero, inArgument)
		case or:
			inArgument = chosen(t.args[1-i], zero, inArgument)
		}
		most = apply(larger, most, inArgument)
	}
	return most
}

var larger = of2(greatest)

// inChoice handles both ? : and ??, because a ?? b has the terms of a != nil ? a : b. A missing condition chooses the
// second branch, so no default further up provides for it.
func (f *needFinder) inChoice(condition, yes, no *term, need Need) *term {
	inBranch := chosen(condition, f.below(yes, need), f.below(no, need))
	return apply(larger, f.below(condition, Needed), inBranch)
}

// needOfDigits returns how an operation needs the last digits of its operands, given the need of its own.
func (n *node) needOfDigits(own Need) Need {
	isSmall := func(operand *node) bool {
		v, isConstant := signed(operand)
		return isConstant && math.Abs(v) < leastRounded
	}
	switch {
	case n.op == opMultiply, n.op == opDivide, n.isComparison() && slices.ContainsFunc(n.args, isSmall):
		return Tolerated
	case n.op == opSubtract, n.op == opModulo, n.op == opIn, n.isComparison():
		return Needed
	case n.op == opCall && slices.Contains([]string{"mod", "hash", "string", "concat"}, n.fn.name):
		return Needed
	}
	return own
}

func (n *node) isComparison() bool {
	_, ok := relations[n.op]
	return ok
}
