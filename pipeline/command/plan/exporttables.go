package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file works out the tables of an export and their columns. The types come from the same schemas and the same code
// as in a worker. Sample records add further columns and show which of them are arrays, but never decide another type.

// exportTable is a table with all that some sinks write to it.
type exportTable struct {
	name    table.Name
	sinks   []string
	topics  []*topic // the sources of these sinks
	columns []table.Column
	// doubts are sentences about the columns that are not known, or whose types are not.
	doubts []string
	// isUnnamed says that the name has a pattern in place of a topic.
	isUnnamed bool
}

// exportTables returns the tables of a version, in the order of its window sizes and sinks.
func (v *version) exportTables() (all []*exportTable) {
	if !v.Spec.Export.Enabled() {
		return nil
	}
	byName := map[table.Name]*exportTable{}
	for _, size := range v.sizes() {
		size.topics = v.exportedTopics()
		bySink := size.bySink()
		for _, sink := range sortedKeys(bySink) {
			first := bySink[sink][0]
			name := size.tableOf(first)
			if byName[name] == nil {
				byName[name] = &exportTable{name: name, isUnnamed: first.pattern && size.hasTablePerTopic()}
				all = append(all, byName[name])
			}
			byName[name].merge(v.exportOf(sink, bySink[sink]))
		}
	}
	return all
}

// exportedTopics returns the topics of v. If the cluster has none yet, the patterns stand for them, as they do offline.
func (v *version) exportedTopics() []*topic {
	topics := realOnes(v.topics)
	if len(topics) > 0 {
		return topics
	}
	for i, s := range v.Spec.Sources {
		for _, pattern := range patterns(s) {
			topics = append(topics, &topic{name: pattern, source: i, pattern: true})
		}
	}
	return topics
}

// tableOf returns the table for the results of a topic, in the window size of v.
func (v *version) tableOf(t *topic) table.Name {
	return table.Name{Schema: v.Spec.Export.Schema, Table: v.Spec.Export.TableOf(t.name)}
}

func (v *version) hasTablePerTopic() bool {
	return strings.Contains(v.Spec.Export.Table, stream.Placeholder)
}

// exportOf returns what one sink of any window size writes to its table.
func (v *version) exportOf(sink string, topics []*topic) *exportTable {
	checked := cmp.Or(v.checkedSinks[sink], &preflight.Sink{})
	layout := table.LayoutOf(v.Plan, checked.Described)
	t := &exportTable{sinks: []string{sink}, topics: topics, columns: layout.Columns()}
	for _, c := range columnsOf(*cmp.Or(checked.Sampled, &stream.Output{})) {
		column, isKnown := layout.ColumnOf(c.name)
		if c.field.Elements == stream.EachElement {
			column.Type = table.Doubles
		}
		if isKnown && c.op != "" {
			t.addColumn(column)
		}
	}

	withoutSchema := slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool { return len(t.types) > 0 })
	if len(withoutSchema) == 0 {
		return t
	}
	var globs []string
	anyInputs := func(int) []string { return nil }
	for _, name := range v.Plan.ResultFields(sink, anyInputs).Operations {
		if strings.Contains(name, "*") {
			globs = append(globs, name)
		}
	}
	t.doubts = v.doubtsOf(withoutSchema, globs)
	return t
}

// doubtsOf says what is not known about the columns of some topics without a known schema. globs are the patterns of
// the results that their operations can have.
func (v *version) doubtsOf(topics []*topic, globs []string) (doubts []string) {
	undescribed := slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool { return v.Spec.Sources[t.source].Format.Schemaless() })
	if len(undescribed) == 0 {
		if len(globs) > 0 {
			doubts = append(doubts, fmt.Sprintf("The records of pipeline %s have no schema, so any new numeric field adds "+
				"columns such as %s. List the fields in source.fields to fix the columns in advance.", v.Spec.Name, list(globs)))
		}
		return doubts
	}
	cause := fmt.Sprintf("The schema of %s is not known", list(namesOf(undescribed)))
	if len(globs) > 0 {
		doubts = append(doubts, fmt.Sprintf("%s, so the columns %s are missing.", cause, list(globs)))
	}
	if names := v.typedBySchema(); len(names) > 0 {
		doubts = append(doubts, fmt.Sprintf("%s, so a worker may choose other types for %s.", cause, list(names)))
	}
	return doubts
}

// typedBySchema returns the groups and aggregates that have the type of a field of the source.
func (v *version) typedBySchema() (names []string) {
	plan := v.Plan
	for _, g := range plan.ResultGroups() {
		if len(g.Types) == 0 && !g.Entries {
			names = append(names, g.Name)
		}
	}
	for i, a := range v.Spec.Aggregates {
		if plan.Aggregates[i].Type() == expression.Value {
			names = append(names, a.Name)
		}
	}
	return without(names, sortedKeys(v.Spec.Sink.Types))
}

// merge adds what further sinks write to the same table.
func (t *exportTable) merge(other *exportTable) {
	t.sinks = append(t.sinks, other.sinks...)
	t.topics = append(t.topics, other.topics...)
	t.doubts = append(t.doubts, without(other.doubts, t.doubts)...)
	if t.columns == nil {
		t.columns = other.columns
		return
	}
	for _, c := range other.columns {
		t.addColumn(c)
	}
}

// addColumn adds a column after those of the other groups and results, unless the table has it. If the two differ in
// their types, the table gets one that can hold both.
func (t *exportTable) addColumn(c table.Column) {
	i := slices.IndexFunc(t.columns, func(has table.Column) bool { return has.Name == c.Name })
	switch {
	case i < 0:
		status := slices.IndexFunc(t.columns, func(has table.Column) bool { return has.Name == table.Status })
		t.columns = slices.Insert(t.columns, status, c)
	case t.columns[i].Type != c.Type:
		t.columns[i].Type = table.Wider(t.columns[i].Type, c.Type)
		doubt := fmt.Sprintf("The sinks of this table have different types for %s, so the column has one that holds them all. "+
			"A worker would use the type of the sink that it exports first.", c.Name)
		t.doubts = append(t.doubts, without([]string{doubt}, t.doubts)...)
	}
}

// typeOf returns the type of a column, or "" if the table has none of that name.
func (t *exportTable) typeOf(column string) string {
	for _, c := range t.columns {
		if c.Name == column {
			return c.Type
		}
	}
	return ""
}
