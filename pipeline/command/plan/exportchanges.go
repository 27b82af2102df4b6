package plan

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file finds what a change leaves behind in the tables of an export, or fails to bring there. An export never
// deletes a row by itself unless a result is withdrawn, and never changes a column.

func (c *change) checkExportChanges(tables []*exportTable) {
	if c.same {
		return
	}
	if c.base != nil {
		c.checkExportTarget()
	}
	var ofOldSinks, ofOpenWindows []string
	for _, t := range tables {
		if t.isUnnamed {
			continue
		}
		for _, sink := range c.renamedSinks(t) {
			ofOldSinks = append(ofOldSinks, table.DeleteRows(t.name, sink))
		}
		for _, sink := range c.sinksWithStalePartials(t) {
			ofOpenWindows = append(ofOpenWindows, table.DeleteStalePartials(t.name, sink))
		}
		c.checkColumnTypes(t)
	}
	c.checkRowIDs(tables)
	if len(ofOldSinks) > 0 {
		c.report(finding.New(finding.ExportRowsLeft, "Pipeline %s changes its sink, so the rows that it has exported stay "+
			"behind with the old name in %s. New results and backfills do not replace them, and a window that is in both "+
			"sinks gets two rows. The new sink does not have the earlier results, so delete the old rows only if you do not "+
			"need them, or once you have backfilled them:\n%s", c.name(), table.Sink, lines(ofOldSinks)), "export")
	}
	if len(ofOpenWindows) > 0 {
		c.report(finding.New(finding.ExportRowsLeft, "Pipeline %s changes its groups or window sizes, so the rows of the "+
			"windows that are open now will stay partial. Once these windows have ended, delete them with:\n%s",
			c.name(), lines(ofOpenWindows)), "export")
	}
}

// checkRowIDs reports the settings that decide which results share a row, apart from the groups and the window.
func (c *change) checkRowIDs(tables []*exportTable) {
	keepsTable := slices.ContainsFunc(tables, func(t *exportTable) bool { return c.formerTable(t) != nil })
	if !keepsTable {
		return
	}
	const format = "Pipeline %s changes %s, which changes the %s of its results. If a backfill or a revision writes an " +
		"earlier window again, that window gets a second row. Delete the rows of such windows first, and rewind the " +
		"export after the backfill, which leaves unchanged results alone."
	byKey := c.next.Plan.ShardsByKey()
	dropped, _ := onlyIn(c.base, c.next)
	added, _ := onlyIn(c.next, c.base)
	switch {
	case c.has(finding.GroupsChanged):
	case byKey != c.base.Plan.ShardsByKey():
		c.report(finding.New(finding.ExportRowsLeft, format, c.name(), "its sharding", table.ID), "shard")
	case byKey && len(dropped) > 0 && len(added) > 0: // The name of a shard includes its topic.
		c.report(finding.New(finding.ExportRowsLeft, format, c.name(), "its source topic", table.ID), "shard")
	}
	old := c.base.Spec.Window.Spans
	next := c.next.Spec.Window.Spans
	if old != nil && next != nil && old.Overlap != next.Overlap {
		c.report(finding.New(finding.ExportRowsLeft, format, c.name(), "window.overlap", table.ID), "window.overlap")
	}
}

// formerTable returns what the base exports to a table of the next version, or nil if it exports nothing there.
func (c *change) formerTable(t *exportTable) *exportTable {
	if c.base == nil || c.changesDatabase() {
		return nil
	}
	for _, old := range c.baseTables() {
		if old.name == t.name {
			return old
		}
	}
	return nil
}

func (c *change) baseTables() []*exportTable {
	if c.formerTables == nil {
		c.formerTables = c.base.exportTables()
	}
	return c.formerTables
}

// changesDatabase compares where the connection strings come from. Renaming an entry of databases changes nothing.
func (c *change) changesDatabase() bool {
	return c.base.Spec.Export.Database != c.next.Spec.Export.Database
}

// checkExportTarget reports an export that ends, or that moves to other tables.
func (c *change) checkExportTarget() {
	old := c.base.Spec.Export
	next := c.next.Spec.Export
	if !old.Enabled() {
		return
	}
	was := targetText(c.base)
	const loading = "A new table is loaded with only the results that the sinks still have, and the old one keeps its rows " +
		"but is no longer updated."
	switch {
	case !next.Enabled():
		c.report(finding.New(finding.ExportChanged, "Pipeline %s will no longer export to %s. The rows stay, but are no "+
			"longer updated.", c.name(), was), "")
	case c.movesTable():
		c.report(finding.New(finding.ExportChanged, "Pipeline %s will export to %s instead of %s. %s",
			c.name(), targetText(c.next), was, loading), "export")
	case c.changesDatabase():
		c.report(finding.New(finding.ExportChanged, "Pipeline %s will read its connection string from %s instead of %s, so "+
			"it may export to another database. %s", c.name(), next.Database.Postgres, old.Database.Postgres, loading), "export")
	}
}

func targetText(v *version) string {
	return fmt.Sprintf("table %s in database %s", specfields.Text(v.Spec, "export.table"), v.Spec.Export.To)
}

// movesTable reports whether a window size that both versions have gets another table. The first sizes are compared
// even if they differ in length, since {size} then renames the table.
func (c *change) movesTable() bool {
	for i, old := range c.base.sizes() {
		next := c.next.size(old.Spec.Window.Size)
		if next == nil && i == 0 {
			next = c.next
		}
		if next != nil && (next.Spec.Export.Schema != old.Spec.Export.Schema || next.Spec.Export.Table != old.Spec.Export.Table) {
			return true
		}
	}
	return false
}

// renamedSinks returns the sinks whose rows are in a table, and whose results will go to other sinks.
func (c *change) renamedSinks(t *exportTable) (sinks []string) {
	if c.base == nil {
		// The offsets in the database name the old sinks. They also name those of topics that have been dropped, so the
		// checkpoints have to confirm that the sink changes.
		d := c.next.deployed
		if d == nil || !slices.Contains(d.otherSettings(c.next), specfields.HashSink) {
			return nil
		}
		return without(c.next.export.surveys[t.name].Sinks, t.sinks)
	}
	former := c.formerTable(t)
	if former == nil {
		return nil
	}
	for _, old := range c.base.sizes() {
		if c.next.size(old.Spec.Window.Size) == nil && old.Plan != c.base.Plan {
			continue // The rows of a removed rollup are its history.
		}
		for _, topic := range former.topics {
			if c.next.reads(topic) && old.tableOf(topic) == t.name {
				sinks = append(sinks, old.sinkOf(topic))
			}
		}
	}
	return without(sinks, t.sinks)
}

// sinksWithStalePartials returns the sinks that have partial results in a table which no final result will replace.
func (c *change) sinksWithStalePartials(t *exportTable) (sinks []string) {
	isRegrouped := c.has(finding.GroupsChanged)
	isResized := c.has(finding.WindowChanged)
	if c.base == nil {
		isNewTable := c.loads(t, t.sinks[0])
		if isNewTable || c.next.Spec.Updates.Every == 0 || !isRegrouped && !isResized {
			return nil
		}
		return t.sinks
	}
	former := c.formerTable(t)
	if former == nil {
		return nil
	}
	for _, old := range c.base.sizes() {
		isFirst := old.Plan == c.base.Plan
		isRemoved := c.next.size(old.Spec.Window.Size) == nil
		isAbandoned := isRegrouped || isRemoved || isResized && isFirst
		if !isAbandoned || old.Plan.PartialEvery() == 0 {
			continue
		}
		for _, topic := range former.topics {
			if !topic.pattern && old.tableOf(topic) == t.name {
				sinks = append(sinks, old.sinkOf(topic))
			}
		}
	}
	return without(sinks, nil)
}

// checkColumnTypes finds the columns that were made for the base, and cannot hold all values of the next version. Other
// types that differ from aggrun's are the user's choice.
func (c *change) checkColumnTypes(t *exportTable) {
	former := c.formerTable(t)
	if former == nil {
		return
	}
	survey, isSurveyed := c.next.export.surveys[t.name]
	for _, column := range t.columns {
		was := former.typeOf(column.Name)
		if was == "" || table.Wider(was, column.Type) == was {
			continue
		}
		if isSurveyed && survey.Existing.Columns[column.Name].Name != was {
			continue
		}
		wider := table.Column{Name: column.Name, Type: table.Wider(was, column.Type)}
		c.reportOn(t, finding.New(finding.ExportTypeChanged, "The values of column %s in table %s change from %s to %s. The "+
			"export never changes a column, so a value that does not fit would block it. Use a new name, or run:\n%s",
			column.Name, t.name, was, column.Type, table.ChangeType(t.name, wider)))
	}
}
