package engine

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file words the warning about having and top, which plan, eval and running pipelines share.

// UnusableNameWarnings returns a warning for each name in having or top that has had no usable value so far.
func UnusableNameWarnings(p *planner.Plan, leftOut stream.LeftOut) (found []finding.Finding) {
	for _, e := range p.ResultExpressions() {
		var reported []string // An expression can read one name in several types.
		for _, unusable := range leftOut.Unusable {
			if unusable.Setting != e.Path {
				continue
			}
			read := e.Reads[unusable.Read]
			if slices.Contains(reported, read.Name) {
				continue
			}
			reported = append(reported, read.Name)
			cause, action := explainUnusable(read, unusable.Example)
			f := finding.New(finding.ResultNameUnusable, "The setting %s uses %s. This can leave out every result. %s "+
				"If the field only occasionally has a usable value, supply a default with ??.", e.Path, cause, action)
			if unusable.Example != "" {
				f = f.Quoting(fmt.Sprintf(", such as %.60s", unusable.Example), "")
			}
			found = append(found, f.At(p.Spec, e.Path).Keyed(e.Path, read.Name).In("name "+read.Name))
		}
	}
	for _, unusable := range leftOut.Unusable {
		if unusable.Setting == planner.PerSetting {
			found = append(found, absentPerWarning(p, p.TopPer[unusable.Read].Name))
		}
	}
	return found
}

// absentPerWarning returns the warning about an entry in top.per that no group has had.
func absentPerWarning(p *planner.Plan, name string) finding.Finding {
	f := finding.New(finding.ResultNameUnusable, "The setting %s uses %s, but no group has had that entry so far, so it "+
		"does not divide the results into separate rankings. Check the spelling.", planner.PerSetting, name)
	return f.At(p.Spec, planner.PerSetting).Keyed(planner.PerSetting, name).In("name " + name)
}

func explainUnusable(read planner.ResultRead, example string) (cause, action string) {
	switch {
	case example != "":
		cause = fmt.Sprintf("%s as %s, but it has had only other values so far, such as %.60s", read.Name, read.Type, example)
		return cause, "Check that this is the value that you mean."
	case read.Part == planner.PartGroup:
		return read.Name + ", but no group has had that entry so far", "Check the spelling."
	}
	return read.Name + ", but no field that has been seen so far gives the results a value with that name",
		"Check the spelling, and that the source's fields setting includes the field."
}
