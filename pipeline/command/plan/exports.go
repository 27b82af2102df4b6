package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file says whether an export could write to its tables, and what it would do to them. exportchanges.go has what a
// change leaves in them.

// checkExport runs after the pipeline has been described. An export only reads the results, so even its errors do not
// mean that startup would refuse the pipeline, or that the results change.
func (c *change) checkExport() {
	tables := c.next.exportTables()
	c.reportUnchecked()
	for _, t := range tables {
		if !t.isUnnamed {
			c.checkTable(t)
		}
	}
	c.noteSharedTable()
	c.checkLoadedSinks(tables)
	c.checkExportChanges(tables)
}

// noteSharedTable tells of window sizes that share a table. That is often intended, but a query has to know it.
func (c *change) noteSharedTable() {
	p := c.next.Spec
	if !p.Export.Enabled() || len(p.Rollups) == 0 || p.Rollups[0].Table != "" {
		return
	}
	name := strings.TrimPrefix(p.Export.Schema+"."+p.Export.Table, ".")
	f := finding.New(finding.SinkNameShared, "All window sizes are exported to table %s, so a query such as sum(count) counts "+
		"each record once for every size, unless it selects one by aggrun_sink. To give each size its own table, write %s.",
		name, p.Advise(advice.Set("export.table", name+"_{size}")))
	c.report(as(finding.Note, f), "export")
}

func (c *change) reportUnchecked() {
	failure := c.next.export.failure
	if failure == nil {
		return
	}
	f := finding.New(finding.ExportUnchecked, "The tables of pipeline %s in database %s were not checked: %s",
		c.name(), c.next.Spec.Export.To, explanation(failure))
	if c.same {
		f = as(finding.Note, f)
	}
	c.report(f, "export")
}

// reportOn adds a finding about a table. If each topic has a table of its own, the report can merge those of many.
func (c *change) reportOn(t *exportTable, f finding.Finding) {
	if c.next.hasTablePerTopic() {
		f = f.On(t.topics[0].name)
	}
	c.report(f, "export")
}

func (c *change) checkTable(t *exportTable) {
	const blocked = "Pipeline %s could not export to table %s: %s"
	if err := t.name.Check(); err != nil {
		c.reportOn(t, finding.New(finding.ExportBlocked, blocked, c.name(), t.name, explanation(err)))
		return
	}
	const narrower = "Aggregate fewer fields or use fewer operations, or divide them among several pipelines with their own tables."
	if err := table.CheckWidth(t.columns); err != nil {
		c.reportOn(t, finding.New(finding.ExportBlocked, blocked, c.name(), t.name, explanation(err)+" "+narrower))
		return
	}
	if table.MayOverflow(t.columns) {
		c.reportOn(t, as(finding.Note, finding.New(finding.ExportBlocked, "A row of table %s may not fit into PostgreSQL's page of "+
			"8 kB, because it has %s. Nulls take no space, but a result with about 1,000 values would block the export. %s",
			t.name, words.Plural(len(t.columns), "column"), narrower)))
	}
	survey := c.next.export.surveys[t.name]
	if survey.Obstacle != nil {
		c.reportOn(t, finding.New(finding.ExportBlocked, blocked, c.name(), t.name, explanation(survey.Obstacle)))
	}
	if len(survey.Grants) > 0 {
		sql := lines(survey.Grants)
		if survey.IsPartial {
			sql += "\n-- Then plan again, because the table can be checked only with this privilege."
		}
		c.reportOn(t, finding.New(finding.ExportDenied, "The role of database %s lacks privileges that the export to table %s "+
			"needs. If the workers use the same role, run:\n%s", c.next.Spec.Export.To, t.name, sql))
	}
	if len(survey.Policies) > 0 {
		c.reportOn(t, finding.New(finding.ExportDenied, "In database %s, row-level security has no policy for some commands that the "+
			"export to table %s needs. If the workers use the same role, run:\n%s", c.next.Spec.Export.To, t.name, lines(survey.Policies)))
	}
	c.reportStatements(t, survey)
	c.reportPublications(t, survey)
	c.reportExposure(t, survey)
	c.reportHolders(t, survey)
}

func (c *change) reportHolders(t *exportTable, survey postgres.Survey) {
	sinksOf := map[string][]string{}
	for _, sink := range sortedKeys(survey.Holders) {
		holder := survey.Holders[sink]
		sinksOf[holder] = append(sinksOf[holder], sink)
	}
	for _, holder := range sortedKeys(sinksOf) {
		c.reportOn(t, finding.New(finding.ExportTakenOver, "Another writer, %s, has been exporting %s to table %s in database %s. "+
			"This one, %s, has another consumer group or Kafka cluster, so it will be blocked while the other is active, and can "+
			"then take over and overwrite its rows. Unless it is meant to replace the other, give it its own database, schema or table.",
			holder, list(sinksOf[holder]), t.name, c.next.Spec.Export.To, survey.Writer))
	}
}

func (c *change) reportPublications(t *exportTable, survey postgres.Survey) {
	if len(survey.Publications) == 0 {
		return
	}
	addition := "column"
	sql := c.statementsText(t, survey)
	if survey.PublishesNewTable {
		addition = "table"
		sql += "\n-- Once the publisher has the tables too, run ALTER SUBSCRIPTION name REFRESH PUBLICATION."
	}
	c.reportOn(t, finding.New(finding.ExportPublished, "The export to table %s needs a new %s, which database %s will publish "+
		"through %s. Logical replication stops at a %[2]s that the subscriber lacks, so first run this on each subscriber:\n%[5]s",
		t.name, addition, c.next.Spec.Export.To, list(survey.Publications), sql))
}

func (c *change) reportExposure(t *exportTable, survey postgres.Survey) {
	if len(survey.Exposed) == 0 {
		return
	}
	c.reportOn(t, finding.New(finding.ExportExposed, "In database %s, the role %s could read or change %s. On Supabase, anyone "+
		"can use that role through the public API. Keep the tables in a schema that it may not use, or run:\n%s\n"+
		"-- Do the same for Supabase's role authenticated, and for PUBLIC or any other role from which %[2]s inherits access.",
		c.next.Spec.Export.To, postgres.AnonymousRole, strings.Join(survey.Exposed, " and "), lines(survey.Revokes)))
}

func (c *change) reportStatements(t *exportTable, survey postgres.Survey) {
	if len(survey.Statements) == 0 {
		return
	}
	sql := c.statementsText(t, survey)
	for _, doubt := range t.doubts[:min(len(t.doubts), 2)] {
		sql += "\n" + strings.TrimSuffix(comment(doubt), "\n")
	}
	if c.next.Spec.Export.Create {
		c.reportOn(t, finding.New(finding.ExportStatements, "To export to table %s, pipeline %s will run this in database %s:\n%s",
			t.name, c.name(), c.next.Spec.Export.To, sql))
		return
	}
	c.reportOn(t, finding.New(finding.ExportBlocked, "Pipeline %s could not export to table %s, because export.create is false. "+
		"Run this in database %s first:\n%s", c.name(), t.name, c.next.Spec.Export.To, sql))
}

// statementsText returns the DDL of a survey. A brief report leaves out the columns of a new table if it has many, or if
// the pipeline has so many tables that their findings should be merged.
func (c *change) statementsText(t *exportTable, survey postgres.Survey) string {
	const mostColumns = 25
	name := survey.Existing.Name
	create := slices.Index(survey.Statements, table.Create(name, t.columns)[0])
	hasManyTables := c.next.hasTablePerTopic() && len(c.next.topics) > mostSeparate
	if !c.Brief || create < 0 || len(t.columns) <= mostColumns && !hasManyTables {
		return lines(survey.Statements)
	}
	short := slices.Clone(survey.Statements)
	short[create] = fmt.Sprintf("CREATE TABLE %s (... %s ...);", name.SQL(), words.Plural(len(t.columns), "column"))
	if offsets := slices.Index(short, table.CreateOffsets(name)); offsets >= 0 {
		short[offsets] = fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (...);", name.Offsets().SQL())
	}
	return lines(short) + "\n-- The schema tables command prints these statements in full."
}

// lines joins SQL statements, and shortens a long list.
func lines(statements []string) string {
	const most = 10
	if len(statements) <= most {
		return strings.Join(statements, "\n")
	}
	return strings.Join(statements[:most], "\n") + "\n-- and " + words.Plural(len(statements)-most, "more statement") + " like these"
}

// checkLoadedSinks warns of sinks that are about to be loaded into a table, and no longer have all their results.
func (c *change) checkLoadedSinks(tables []*exportTable) {
	var compacted, trimmed []string
	for _, t := range tables {
		for _, sink := range t.sinks {
			switch {
			case !c.loads(t, sink):
			case slices.Contains(c.next.export.compacted, sink):
				compacted = append(compacted, sink)
			case slices.Contains(c.next.export.trimmed, sink):
				trimmed = append(trimmed, sink)
			}
		}
	}
	target := specfields.Text(c.next.Spec, "export.table")
	if len(compacted) > 0 {
		c.report(finding.New(finding.ExportIncomplete, "Table %s will lack earlier windows, because it is loaded from %s, "+
			"where compaction keeps only the last result of each group. Turn compaction off, and then backfill the windows "+
			"that you need.", target, list(compacted)), "export")
	}
	if len(trimmed) > 0 {
		c.report(finding.New(finding.ExportIncomplete, "Table %s will lack the oldest results, because it is loaded from %s, "+
			"where retention has already removed some. If the source still has their records, restore them after the "+
			"deployment with `%s`.", target, list(trimmed), c.commands(c.next).Backfill("earliest", "now", "--only-missing")), "export")
	}
}

// loads reports whether a sink is known to be exported to a table for the first time.
func (c *change) loads(t *exportTable, sink string) bool {
	if survey := c.next.export.surveys[t.name]; survey.HasSinks {
		return !slices.Contains(survey.Sinks, sink)
	}
	if c.base == nil {
		return c.hasBase() || c.next.deployed == nil
	}
	if c.same {
		return false
	}
	old := c.formerTable(t)
	return old == nil || !slices.Contains(old.sinks, sink)
}
