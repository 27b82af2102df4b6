package preflight

import (
	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file warns of lookup tables that may have been misread.

// tableWarnings returns the warnings and notes about the files of a plan's lookups. They need no cluster.
func tableWarnings(plan *planner.Plan) (found []finding.Finding) {
	for _, source := range plan.Sources {
		for _, l := range source.Lookups {
			warn := func(code finding.Code, d lookup.Doubt) {
				f := finding.New(code, "Line %d of the lookup table %s may be misread. %s.", d.Line, l.Spec.File, d.Msg)
				found = append(found, f.At(plan.Spec, l.Path+".file").Keyed(l.Path, d.Column))
			}
			if doubt := l.Spec.Table.EncodingDoubt(); doubt != nil {
				warn(finding.TableEncoding, *doubt)
			}
			for _, doubt := range l.NumberDoubts() {
				warn(finding.TableNumbers, doubt)
			}
			if doubt := l.Spec.Table.SectionDoubt(l.Columns); doubt != nil {
				warn(finding.TableSections, *doubt)
			}
			if count, line := l.Spec.Table.ShortRows(); count > 0 {
				f := finding.New(finding.TableShortRows, "Line %d of the lookup table %s has fewer cells than the header, so its "+
					"last columns were read as empty (%s). If another cell is missing, the values after it are in the wrong "+
					"columns.", line, l.Spec.File, words.Plural(count, "such row"))
				found = append(found, f.At(plan.Spec, l.Path+".file").Keyed(l.Path))
			}
		}
	}
	return found
}
