// Package table describes the tables of an export: their names, their columns, and the SQL that creates them. It
// connects to nothing, so a worker, `aggrun plan` and `aggrun schema tables` all use the same statements.
//
// Begin with Targets, which lists the tables that get the results of a source topic. Names come from specs and from
// records, so every statement quotes them.
package table

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Name is the name of a table. If Schema is empty, the search_path of the connection decides.
type Name struct{ Schema, Table string }

// String returns the name as a spec writes it.
func (n Name) String() string {
	if n.Schema == "" {
		return n.Table
	}
	return n.Schema + "." + n.Table
}

// SQL returns the name as a statement has it.
func (n Name) SQL() string {
	if n.Schema == "" {
		return Quote(n.Table)
	}
	return Quote(n.Schema) + "." + Quote(n.Table)
}

// Offsets returns the table that stores how far the exports to n have come. It is in the same schema.
func (n Name) Offsets() Name { return Name{Schema: n.Schema, Table: OffsetsTable} }

// Check returns an error if PostgreSQL would cut the name short. A spec cannot rule that out if it has {topic}.
func (n Name) Check() error {
	if len(n.Table) > spec.MaxTableName {
		return fmt.Errorf("the name of the table has %d bytes, but PostgreSQL allows at most %d. Shorten export.table, "+
			"or remove {topic} from it", len(n.Table), spec.MaxTableName)
	}
	return nil
}

// Quote returns a name as an SQL identifier.
func Quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Literal returns a text as an SQL string, for the statements that cannot have parameters.
func Literal(text string) string {
	quoted := "'" + strings.ReplaceAll(text, "'", "''") + "'"
	if !strings.Contains(text, `\`) {
		return quoted
	}
	// An escape string means the same under either value of standard_conforming_strings.
	return "E" + strings.ReplaceAll(quoted, `\`, `\\`)
}

// Target is a sink with the table that gets its results.
type Target struct {
	Name    Name
	Sink    string
	Updates string        // the updates topic of the sink, or "" if the pipeline has none
	Plan    *planner.Plan // of the sink's window size
	Layout  Layout
}

// Targets returns a Target for each window size of a source topic. output describes the results as far as the schemas
// of the sink's sources are known. If it is nil, only the spec is used.
func Targets(plan *planner.Plan, topic string, output *stream.Output) (all []Target) {
	layout := LayoutOf(plan, output)
	for _, size := range plan.Sizes() {
		all = append(all, targetOf(plan, size, topic, size.Sink(topic), layout))
	}
	return all
}

// TargetOfSink returns the Target of a sink whose source topic is not known. ok is false if the plan has no such sink, or
// if the name of the table depends on a source topic that the sink's name does not reveal.
func TargetOfSink(plan *planner.Plan, sink string) (_ Target, ok bool) {
	if !plan.WritesResults(sink) {
		return Target{}, false
	}
	size := plan.SizeOf(sink)
	before, after, _ := strings.Cut(size.Spec.Sink.Topic, stream.Placeholder)
	topic := strings.TrimSuffix(strings.TrimPrefix(sink, before), after)
	export := size.Spec.Export
	if size.Sink(topic) != sink && strings.Contains(export.Table, stream.Placeholder) {
		return Target{}, false
	}
	return targetOf(plan, size, topic, sink, LayoutOf(plan, nil)), true
}

func targetOf(plan, size *planner.Plan, topic, sink string, layout Layout) Target {
	export := size.Spec.Export
	return Target{
		Name:    Name{Schema: export.Schema, Table: export.TableOf(topic)},
		Sink:    sink,
		Updates: plan.Spec.Updates.TopicOf(sink),
		Plan:    size,
		Layout:  layout,
	}
}
