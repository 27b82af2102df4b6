package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// This file limits a review to the pipelines of --only. The others are not looked up in the cluster, because the user may
// have no permissions for their topics. They still count as stages, so a change that breaks one of them is reported.

// selectVersions returns the versions that Only names, the base versions that they may succeed, and the other versions.
func (r *review) selectVersions(all, base []*version) (selected, selectedBase, others []*version) {
	for _, v := range all {
		if len(r.Only) == 0 || slices.Contains(r.Only, v.Spec.Name) {
			selected = append(selected, v)
		} else {
			others = append(others, v)
		}
	}
	for _, old := range base {
		if !slices.ContainsFunc(others, func(v *version) bool { return v.id() == old.id() }) {
			selectedBase = append(selectedBase, old)
		}
	}
	return selected, selectedBase, others
}

// dropRemoved forgets the pipelines that only the base has, since Only cannot name them. They were kept until now because
// a selected pipeline could have been renamed from one of them.
func (r *review) dropRemoved() {
	if len(r.Only) > 0 {
		r.changes = slices.DeleteFunc(r.changes, func(c *change) bool { return c.next == nil })
	}
}

// checkStagesBeside runs checkStages as if the deploy also had some other pipelines, and left them as they are. It
// returns those findings about the others that concern a topic whose writer changes.
func (r *review) checkStagesBeside(others []*version) (found []finding.Finding) {
	selected := len(r.changes)
	for _, v := range others {
		v.addAwaited()
		r.changes = append(r.changes, &change{review: r, next: v, entry: Pipeline{Name: v.Spec.Name, Action: Keep}})
	}
	r.checkStages()
	unselected := r.changes[selected:]
	r.changes = r.changes[:selected]
	for _, c := range unselected {
		for _, f := range c.findings {
			if r.changesWriterOf(f.Topic) {
				found = append(found, f)
			}
		}
	}
	return found
}
