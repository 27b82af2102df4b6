package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file reports the fields that a second stage names, and that the results of its first stage will not have.
// Package preflight finds them. Here they are combined with what only plan knows: the schemas of the first stage's
// sources, the fields that the deploy removes, and what startup says about the same names.

// checkNeeds checks the names of a second stage. from has, for each source, the pipelines that write its topics.
func (c *change) checkNeeds(from [][]feed, all feeds) {
	var removed []string
	for source := range from {
		removed = append(removed, c.reportRemovedNeeds(source, from[source])...)
	}
	check := preflight.StageFields{Loaded: c.next.writers, FromSchemas: all.fieldsFromSchemas}
	for _, u := range check.Unwritten(c.next.Plan) {
		if !slices.Contains(removed, u.Name) && !slices.Contains(removed, withoutElements(u.Name)) {
			c.reportUnwritten(u.Finding)
		}
	}
}

// reportRemovedNeeds reports the fields of a source that the deploy removes, and returns them. The finding belongs to
// the first stage, because that is what has changed.
func (c *change) reportRemovedNeeds(source int, from []feed) (removed []string) {
	var columns []column
	for _, f := range from {
		columns = append(columns, f.columns()...)
	}
	needs := c.next.Plan.MustBeNumbers(source)
	for _, f := range c.next.Named(source) {
		needs = append(needs, f.Path)
	}
	for i, path := range needs {
		isLost := slices.ContainsFunc(from, func(f feed) bool { return f.loses(path, columns) })
		isColumn := isLost || slices.Contains(columnNames(columns), path) // With sink.fields, one can be called mean_wave[3].
		if !isColumn {
			needs[i] = withoutElements(path)
		}
	}
	at := c.next.Spec.Pos(c.next.Spec.Sources[source].Path)
	for _, name := range without(needs, windowFields) {
		i := slices.IndexFunc(from, func(f feed) bool { return f.loses(name, columns) })
		if i >= 0 && !strings.HasPrefix(name, "$") {
			from[i].reportInUse(name, fmt.Sprintf("%s reads (%s:%d)", c.name(), at.File, at.Line))
			removed = append(removed, name)
		}
	}
	return removed
}

// withoutElements returns the array of a path such as mean_wave_each[3], and any other path as it is.
func withoutElements(path string) string {
	array, _, _ := strings.Cut(path, "[")
	return array
}

// topics returns the source topics whose results go to the sink.
func (f feed) topics() []*topic { return f.next.bySink()[f.next.firstSink(f.sink)] }

// columns returns the fields that the sink will have.
func (f feed) columns() []column {
	_, columns, _ := f.next.output(f.topics(), f.next)
	return columns
}

// fieldsFromSchemas returns the fields of a sink if all its source topics have schemas, and otherwise nil.
func (all feeds) fieldsFromSchemas(sink string) []string {
	f, found := all.find(sink)
	if !found {
		return nil
	}
	topics := realOnes(f.topics())
	lacksSchema := func(t *topic) bool { return t.refused || len(t.types) == 0 }
	if len(topics) == 0 || slices.ContainsFunc(topics, lacksSchema) {
		return nil
	}
	return columnNames(f.columns())
}

// loses reports whether the results lose a field. One that is lost by name is lost even if a glob may
// stand for others like it.
func (f feed) loses(name string, left []column) bool {
	isLost := func(c column) bool { return c.isNamed(name) || c.covers(name) && !covered(left, name) }
	return !slices.Contains(columnNames(left), name) && slices.ContainsFunc(f.lost[f.next.firstSink(f.sink)], isLost)
}

func (f feed) reportInUse(name, by string) {
	lost := f.lost[f.next.firstSink(f.sink)]
	cause := f.causeOf(lost[slices.IndexFunc(lost, func(c column) bool { return c.covers(name) })])
	f.report(finding.New(finding.FieldInUse, "Pipeline %s no longer writes %s, which %s. "+
		"Keep the field, or change both pipelines together.", f.name(), name, by).On(f.sink), cause)
}

// reportUnwritten adds the finding about a field in place of those that only describe its effects.
func (c *change) reportUnwritten(f finding.Finding) {
	isRefusal := func(other finding.Finding) bool { return other.Code == finding.FieldMissing && other.Pos == f.Pos }
	if slices.ContainsFunc(c.state, isRefusal) {
		return // That finding has to stay, because --allow field-in-use must not pass a spec that cannot start.
	}
	c.state = slices.DeleteFunc(c.state, func(other finding.Finding) bool {
		isEffect := other.Code == finding.AlwaysNull || other.Code == finding.ResultNameUnusable
		return isEffect && other.Path == f.Path || other.Code == finding.FieldNotSeen && other.Pos == f.Pos
	})
	// A mistake that the deploy does not bring is treated like those of ofLostResults.
	if c.entry.Action == Keep && !slices.ContainsFunc(c.next.Exact(), c.changesWriterOf) {
		f.Severity = finding.Warning
	}
	c.findings = append(c.findings, f)
}
