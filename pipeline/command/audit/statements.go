package audit

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file builds the SQL that corrects the rows of exported tables. It always needs a review, because nothing says who has
// changed a row, or why.

// keysPerDelete keeps a statement within what a server parses and a shell passes as one argument.
const keysPerDelete = 500

// listStatements adds the repairs of the tables to the summary.
func (s *size) listStatements(ctx context.Context) error {
	add := func(statement string, cautions ...string) {
		s.summary.Repairs = append(s.summary.Repairs, Repair{
			Kind:     SQL,
			Database: s.plan.Spec.Export.To,
			Command:  statement,
			Review:   true,
			Cautions: cautions,
		})
	}
	for _, t := range s.tables.all {
		if err := s.findRelabelled(ctx, t); err != nil {
			return err
		}
		effect := "The SQL would change " + words.Plural(t.wrongRows, "row") + " of the table " + t.Table.Name.String() +
			", and would undo any correction that was made there by hand."
		cautions := []string{effect}
		if t.deletesLastCopies {
			cautions = append(cautions, "The DELETE may remove the last copy of results that were right under an earlier version "+
				"of the spec or its lookup tables, so save these rows first.")
		}
		for keys := range slices.Chunk(t.toDelete, keysPerDelete) {
			add(table.DeleteKeys(t.Table.Name, keys), cautions...)
		}
		cautions = []string{effect, "After the UPDATE, a running worker copies all that Kafka has of the sink to the table again. That " +
			"includes rows that you have deleted on purpose, so audit again afterwards."}
		if t.exported.MayHideRows {
			cautions = append(cautions, "Check first that row-level security does not merely hide the rows from this role.")
		}
		for _, name := range t.Sinks {
			if s.sinks[name].needsRewind {
				add(table.Rewind(t.Table.Name, name), cautions...)
			}
		}
	}
	return nil
}

// findRelabelled adds to t.toDelete if rows only look missing because their aggrun_sink was changed, which no rewind sets back.
func (s *size) findRelabelled(ctx context.Context, t *storedTable) error {
	for _, name := range t.Sinks {
		for keys := range slices.Chunk(s.sinks[name].missingRows, keysPerDelete) {
			found, err := s.tables.database.IsUnderOtherSink(ctx, t.Table.Name, name, keys)
			if err != nil {
				return err
			}
			if found {
				t.toDelete = append(t.toDelete, keys...)
			}
		}
	}
	return nil
}
