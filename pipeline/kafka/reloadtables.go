package kafka

import (
	"log/slog"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// logTables logs the old and the new size of each lookup table that a reload changes. A file that was cut off between
// two rows is still a valid table, so its size is the first sign of what happened.
func (c changes) logTables(log *slog.Logger) {
	previous := tablesOf(c.ending)
	for file, table := range tablesOf(c.fresh) {
		if old := previous[file]; old != nil && old.Digest() != table.Digest() {
			log.Info("A lookup table has changed.", "file", file, "rows", table.Len(), "previous_rows", old.Len())
		}
	}
}

func tablesOf(plans []*planner.Plan) map[string]*lookup.Table {
	tables := map[string]*lookup.Table{}
	for _, p := range plans {
		for _, source := range p.Spec.Sources {
			for _, l := range source.Lookups {
				tables[l.Table.File()] = l.Table
			}
		}
	}
	return tables
}
