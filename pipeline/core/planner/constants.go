package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/expression"
)

// This file advises those who write pi for the number. Expressions have no named constants, so pi is a field. In plain
// JSON it is merely missing, and h > pi ? h - 2 * pi : h is then always h.

// writePi does not advise a derived field, because operations would apply to that.
const writePi = "if you meant the constant, write `3.141592653589793` in its place"

// meansPi reports whether a field that records lack may stand for the number. It does not if it is alone, as in mean(pi).
func (p *Plan) meansPi(s *Source, name string) bool {
	return strings.EqualFold(name, "pi") && p.hasPart(s, func(_ string, part expression.Part) bool {
		return slices.ContainsFunc(part.Operands(), func(operand expression.Part) bool { return operand.String() == name })
	})
}

// ConstantWarning returns a warning about a field that no record of a source has had, if it seems to mean a constant.
func (p *Plan) ConstantWarning(source int, f ReadField) []finding.Finding {
	if f.Optional || !p.meansPi(p.Sources[source], f.Name) {
		return nil
	}
	warning := finding.New(finding.FieldNotSeen, "No record has had a value for %s, so results that depend on it may be wrong. "+
		"Expressions read it as a field, so %s.", f.Name, writePi)
	return []finding.Finding{warning.At(p.Spec, f.At)}
}
