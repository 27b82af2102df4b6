package plan

import (
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
)

// This file describes an edit of source.dismiss.

func isOfDismiss(f specfields.Change) bool { return f.Field.Path == "source.dismiss" }

// describeDismissals shows only the entries that differ, because the list grows for years. The details must still begin with
// one for each of c.fields.
func (c *change) describeDismissals() {
	for i, f := range c.fields {
		if !isOfDismiss(f) {
			continue
		}
		old := positionsIn(f.Old)
		next := positionsIn(f.New)
		var edits []string
		if added := without(next, old); len(added) > 0 {
			edits = append(edits, "adds "+list(added))
		}
		if removed := without(old, next); len(removed) > 0 {
			edits = append(edits, "removes "+list(removed))
		}
		c.entry.Details[i].Text = strings.Join(edits, "; ")
		c.detail("warnings", "written windows, and some open ones, keep theirs until a backfill with --overwrite")
	}
}

// positionsIn splits the canonical text of source.dismiss.
func positionsIn(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("[, ]", r) })
}
