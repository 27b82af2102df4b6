package plan

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
)

// This file describes an edit of source.dismiss.

// describeDismissals shows only the entries that differ, because the list grows for years. The details must still begin with
// one for each of c.fields.
func (c *change) describeDismissals() {
	for old, next := range specfields.Counterparts(c.base.Spec.Sources, c.next.Spec.Sources) {
		if next >= len(c.next.Spec.Sources) {
			continue
		}
		source := c.next.Spec.Sources[next]
		i := slices.IndexFunc(c.fields, func(f specfields.Change) bool { return f.Path == source.Path+".dismiss" })
		if i < 0 {
			continue
		}
		before := specfields.Dismissed(c.base.Spec.Sources[old])
		after := specfields.Dismissed(source)
		var edits []string
		if added := without(after, before); len(added) > 0 {
			edits = append(edits, "adds "+list(added))
		}
		if removed := without(before, after); len(removed) > 0 {
			edits = append(edits, "removes "+list(removed))
		}
		c.entry.Details[i].Text = strings.Join(edits, "; ")
		c.detail("warnings", "written windows, and some open ones, keep theirs until a backfill with --overwrite")
	}
}
