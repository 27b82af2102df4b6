package preflight

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// NegationWarnings returns the warnings about expressions whose leading ! YAML has dropped.
func NegationWarnings(plan *planner.Plan) (found []finding.Finding) {
	for _, e := range spec.DroppedNegations(plan.Spec) {
		found = append(found, finding.FromError(finding.SettingIgnored, e))
	}
	return found
}
