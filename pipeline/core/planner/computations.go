package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
)

// This file lists what a source computes of each row, so that a check can follow a value to the results that use it.

// Computation is a derived field in one type, a column of a lookup table, the filter, or the argument of an aggregate.
type Computation struct {
	Path   string                 // in the spec
	Expr   *expression.Expression // reads Deriver.In; nil for a column of a lookup table
	Spread *Spread                // as in Argument
	Keys   []expression.Read      // what chooses the row of a lookup table

	// Operands has the numbers that it reads. It is nil unless one of them is added or subtracted, and there is
	// another one.
	Operands []Operand

	IsFilter   bool
	InResults  bool // an aggregate, a group, a series or unique takes its values as they are
	TellsApart bool // and one of these tells different numbers apart, as groups and count_distinct do
}

// Operand is a number that an expression reads.
type Operand struct {
	expression.Read
	Slot     int  // in the Numbers of the expression's input
	IsAddend bool // it is added or subtracted, by itself or as a factor, so 0 is a likely default
}

// operandsOf finds the operands of an expression. slot is the function that the expression was compiled with.
func operandsOf(tree *expression.Tree, checked *expression.Checked, slot func(expression.Read) int) (all []Operand) {
	addends := addendsOf(tree.Root(), false)
	for _, r := range checked.Reads {
		isNumber := r.Type == expression.Number || r.Type == expression.Seconds
		if isNumber && slot(r) != Absent {
			all = append(all, Operand{r, slot(r), slices.Contains(addends, r.Name)})
		}
	}
	givesNumbers := checked.Type == expression.Number || checked.Type == expression.Boolean
	if !givesNumbers || len(all) < 2 || len(addends) == 0 {
		return nil
	}
	return all
}

// addendsOf returns the names that are added or subtracted in a part. inSum says that the part itself is.
func addendsOf(part expression.Part, inSum bool) (names []string) {
	if name, isName := part.Name(); isName && inSum {
		return []string{name}
	}
	isSum := len(part.Operands()) == 2 && (part.Operator() == "+" || part.Operator() == "-")
	for _, operand := range part.Operands() {
		names = append(names, addendsOf(operand, isSum || inSum && part.Operator() == "*")...)
	}
	return names
}

// Computations returns each computation after those that it reads. It leaves out expect, which changes no result.
func (p *Plan) Computations(s *Source) (all []Computation) {
	keys := derivedReads(slices.Concat(s.Groups, s.Matches, s.Unique.by))
	for _, in := range s.instances {
		c := Computation{Path: s.Spec.Path + ".derive." + in.name, Expr: in.expr, Operands: in.operands}
		if in.lookup != nil {
			c = Computation{Path: in.lookup.Path, Keys: in.checked.Reads}
		}
		c.InResults = slices.Contains(keys, expression.Read{Name: in.name, Type: in.as})
		c.TellsApart = c.InResults
		all = append(all, c)
	}
	if s.Where != nil {
		all = append(all, Computation{Path: s.Spec.Path + ".where", Expr: s.Where, IsFilter: true})
	}
	for i, arg := range s.Inputs {
		in := p.Inputs[i]
		apart := in.Text || in.ranks || tellsApart(in.Kinds)
		if arg.Expr != nil {
			all = append(all, Computation{Path: arg.at, Expr: arg.Expr, Spread: arg.Spread, Operands: arg.operands, InResults: true, TellsApart: apart})
		} else if j := s.ComputationOf(expression.Read{Name: arg.derived.name, Type: arg.derived.as}); j >= 0 {
			all[j].InResults = true
			all[j].TellsApart = all[j].TellsApart || apart
		}
	}
	return all
}

// ComputationOf returns the index in Computations of what a read refers to, or -1 for a field of the record.
func (s *Source) ComputationOf(r expression.Read) int {
	return slices.IndexFunc(s.instances, func(in instance) bool { return in.use == use{r.Name, r.Type} })
}
