package reset

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file says how to delete the rows that a pipeline has exported. A reset never connects to a database, since it
// cannot check there what else depends on the rows.

// Cleanup is SQL that the user should run after a reset.
type Cleanup struct {
	Note       string // says why, and in which database
	Statements []string
}

// Cleanups returns a Cleanup for each pipeline that has or had an export.
func (l *List) Cleanups() (all []Cleanup) {
	const reason = "The old rows would block new versions, because a partial result never replaces a final one, and a " +
		"final result never replaces a revised one"
	const history = "To keep the rows of windows that cannot be recomputed, add a condition on window_end"
	for _, p := range l.request.Plans {
		hadExport := l.has(func(i *Item) bool { return i.Plan == p && i.Kind == ExportGroup && i.Kept == "" })
		var c Cleanup
		switch {
		case p.Spec.Export.Enabled():
			c.Note = fmt.Sprintf("reset does not change the tables of pipeline %s. %s. %s. After the reset and before the "+
				"next run, run this in database %s:", p.Spec.Name, reason, history, p.Spec.Export.To)
		case hadExport:
			c.Note = fmt.Sprintf("pipeline %s once had an export, whose table reset does not change. %s. %s. Before you "+
				"export to it again, run this with its name in place of %s:", p.Spec.Name, reason, history, unknownTable)
		default:
			continue
		}
		for _, sink := range l.emptiedSinks(p) {
			name := l.tableOf(p, sink)
			c.Statements = append(c.Statements, table.DeleteRows(name, sink), table.DeleteOffsets(name, sink))
		}
		if len(c.Statements) > 0 {
			all = append(all, c)
		}
	}
	return all
}

// emptiedSinks returns the sinks of a pipeline that will not exist after the reset. They include those that are gone
// already, so that repeating a reset prints the statements again.
func (l *List) emptiedSinks(p *planner.Plan) (sinks []string) {
	for _, name := range l.resultTopics(p) {
		if !p.WritesUpdates(name) && !l.topics.Has(name) {
			sinks = append(sinks, name)
		}
	}
	for _, item := range l.Items {
		switch {
		case item.Plan != p || item.Kind != Sink:
		case item.Kept == "":
			sinks = append(sinks, item.Name)
		default:
			sinks = slices.DeleteFunc(sinks, func(name string) bool { return name == item.Name })
		}
	}
	slices.Sort(sinks)
	return slices.Compact(sinks)
}

// unknownTable stands for the name of a table that the spec does not tell.
const unknownTable = "TABLE"

// tableOf returns the table of a sink. The sink's source topic may be gone, so it is read from the name of the sink.
func (l *List) tableOf(p *planner.Plan, sink string) table.Name {
	size := p.SizeOf(sink)
	export := size.Spec.Export
	if !export.Enabled() {
		return table.Name{Table: unknownTable}
	}
	before, after, _ := strings.Cut(size.Spec.Sink.Topic, stream.Placeholder)
	source := strings.TrimSuffix(strings.TrimPrefix(sink, before), after)
	if size.Sink(source) != sink { // The name of the sink has further placeholders.
		source = stream.Placeholder
		if known := l.sourcesByOutput(p)[sink]; len(known) > 0 {
			source = known[0]
		}
	}
	return table.Name{Schema: export.Schema, Table: export.TableOf(source)}
}
