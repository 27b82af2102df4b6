package preflight

import (
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// ExpectWarnings returns the warnings about conditions in source.expect that never see the rows which they are meant to catch.
func ExpectWarnings(plan *planner.Plan) (found []finding.Finding) {
	p := planner.Open(plan)
	for _, source := range p.Sources {
		where := source.Spec.Path + ".where"
		for _, u := range p.UncaughtIn(source) {
			const cause = "This expectation cannot catch a missing %s, because where drops such rows first. " +
				"To count them and mark their results, "
			f := finding.New(finding.SettingIgnored, cause+"remove where.", u.Name).Advising(p.Spec.Advise(advice.Remove(where)))
			if u.Where != "" {
				f = finding.New(finding.SettingIgnored, cause+"write %s.", u.Name, p.Spec.Advise(advice.Set(where, u.Where)))
			}
			found = append(found, f.At(p.Spec, u.Path).Keyed(u.Path, u.Name))
		}
	}
	return found
}
