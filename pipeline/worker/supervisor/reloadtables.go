package supervisor

import (
	"log/slog"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// logTables logs the old and the new size of each lookup table that a reload changes. A file that was cut off between
// two rows is still a valid table, so its size is the first sign of what happened.
func (c changes) logTables(log *slog.Logger) {
	previous := tablesOf(c.ending)
	logged := map[*lookup.Table]bool{}
	for name, table := range tablesOf(c.fresh) {
		if old := previous[name]; old != nil && old.Digest() != table.Digest() && !logged[table] {
			log.Info("A lookup table has changed.", "file", name.file, "rows", table.Len(), "previous_rows", old.Len())
			logged[table] = true
		}
	}
}

// lookupName tells lookups apart, because those of one file may read different sections of it.
type lookupName struct{ pipeline, source, lookup, file string }

func tablesOf(plans []*planner.Plan) map[lookupName]*lookup.Table {
	tables := map[lookupName]*lookup.Table{}
	for _, p := range plans {
		for _, source := range p.Spec.Sources {
			for _, l := range source.Lookups {
				tables[lookupName{p.Spec.Name, source.Path, l.Name, l.Table.File()}] = l.Table
			}
		}
	}
	return tables
}
