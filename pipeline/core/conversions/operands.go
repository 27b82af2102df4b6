package conversions

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file counts the rows that sum(shipping - discount) leaves out because they have no discount. A row that has no
// shipping either is not counted, because it is probably of another kind, and no value of it is lost.

// missingAddend is a name, as an expression writes it, and the path of that expression in the spec.
type missingAddend struct{ path, name string }

// CountLeftOut counts the rows of a batch for LeftOutNotes.
func (c *Check) CountLeftOut(b *stream.Batch) {
	source := c.sourceOf(b)
	hasOperands := func(s step) bool { return len(s.Computation.Operands) > 0 }
	if len(b.Offsets) == 0 || !slices.ContainsFunc(source.steps, hasOperands) {
		return
	}
	source.load(b)
	// One place in the spec can have several steps that lack the same rows, as sum(a - d) / sum(b - d) has.
	inBatch := map[missingAddend]int{}
	// A missing value matters wherever an unread one would.
	source.follow(expression.Unread, func(s step, own []expression.Need) {
		for _, o := range s.Computation.Operands {
			if n := s.rowsLacking(o, own); n > 0 {
				missing := missingAddend{s.Path, source.source.InExpression(o.Name)}
				inBatch[missing] = max(inBatch[missing], n)
			}
		}
	})
	for missing, n := range inBatch {
		c.leftOut[missing] += n
	}
}

// rowsLacking counts the rows in which the step has no value for want of an addend, although another operand has one.
func (s *step) rowsLacking(addend planner.Operand, own []expression.Need) (n int) {
	if !addend.IsAddend || !slices.ContainsFunc(s.in.Numbers[addend.Slot], math.IsNaN) {
		return 0
	}
	values := s.Expr.NewEvaluator().Numbers(s.in)
	s.probe.EachRead(expression.Unread, own, func(r expression.Read, needs []expression.Need) {
		if r != addend.Read {
			return
		}
		for row, need := range needs {
			hasValue := func(o planner.Operand) bool { return !math.IsNaN(s.in.Numbers[o.Slot][row]) }
			isLeftOut := own[row] == expression.Needed && math.IsNaN(values[row])
			if isLeftOut && need == expression.Needed && !hasValue(addend) && slices.ContainsFunc(s.Computation.Operands, hasValue) {
				n++
			}
		}
	})
	return n
}

// LeftOutNotes returns a note for each name whose absence has left rows out of an expression.
func (c *Check) LeftOutNotes() (found []finding.Finding) {
	for missing, n := range c.leftOut {
		f := finding.New(finding.OperandMissing, "The expression in %s leaves out %s in which %s is missing. If %[3]s is an "+
			"amount for which a missing value means 0, write `(%[3]s ?? 0)` in its place.", missing.path, words.Plural(n, "row"), missing.name)
		found = append(found, f.At(c.plan.Spec, missing.path).Keyed(missing.path, missing.name))
	}
	return finding.Sort(found)
}
