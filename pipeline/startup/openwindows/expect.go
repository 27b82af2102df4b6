package openwindows

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file says what an edit of source.expect means for the open windows.

const editLosesMarks = ". An edited condition counts as new, and loses the warnings that it has given there"

// MayLackChecks reports whether a snapshot may have been taken without some of the plan's conditions. No hash of a commit shows
// that, but the label of the snapshot does, so the state need not be loaded.
func MayLackChecks(plan *planner.Plan, positions []checkpoint.Position) bool {
	for i, p := range plan.Sizes() {
		z := sizeAt(p, i, positions)
		for _, pos := range z.positions {
			if z.Failures != nil && pos.Snapshot != nil && pos.Snapshot.Label != z.SnapshotLabel(pos.Topic) {
				return true
			}
		}
	}
	return false
}

// unchecked names the open windows whose earlier records a condition of source.expect has not seen.
func (z size) unchecked() []Cost {
	var w windows
	for _, pos := range z.positions {
		if pos.Lacks.Unchecked && pos.Lacks.UncheckedThrough > z.closedOf(pos) {
			w.add(z.Sink(pos.Topic), z.closedOf(pos), pos.Lacks.UncheckedThrough)
		}
	}
	if !w.exist() {
		return nil
	}
	c := z.cost(finding.UnexpectedValues, w, "the new conditions in expect are not applied to the earlier records of %s, "+
		"because these will not be read again"+editLosesMarks+". The first window that is checked completely is %s",
		z.name(w), z.dates(z.after(w.through)))
	return []Cost{note(c)}
}

// unknownChecks stands in for unchecked if the state could not be loaded.
func unknownChecks(plan *planner.Plan, start Start) []Cost {
	if !start.Unloaded || !MayLackChecks(plan, start.Positions) {
		return nil
	}
	const text = "new conditions in expect may not be applied to the earlier records of the open windows. To find out, " +
		"grant read access to the state topic, as listed by the acls command with `--for plan`"
	return []Cost{{Code: finding.UnexpectedValues, Severity: finding.Note, Size: plan, Text: text}}
}
