package preflight

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/expression"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// ExtractNotes returns the notes about calls of extract that lose what a later group of their pattern has matched.
func ExtractNotes(plan *planner.Plan) (found []finding.Finding) {
	planner.Open(plan).EachPart(func(path string, part expression.Part) {
		if !part.IgnoresGroups() {
			return
		}
		pattern := part.Operands()[1]
		f := finding.New(finding.SettingIgnored, "The function extract returns only the first group of this pattern, so its "+
			"result is missing if a later group matches without the first. For pairs whose values may be quoted, use logfmt, as in "+
			"`logfmt(value, \"msg\")`. Otherwise write one call for each alternative and join them with ??, or begin the groups "+
			"that you do not need with (?: instead of a plain parenthesis.")
		f = f.At(plan.Spec, path).Keyed(path, pattern)
		f.Pos = plan.Spec.ErrorAt(path, pattern.Offset(), "").Pos
		f.Severity = finding.Note
		found = append(found, f)
	})
	return found
}
