package eval

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
)

// This file compares the fields of a spec with the input. It finds those that no record has, which the checks at the start
// cannot tell from rare ones, and the arrays that are longer than their ranges.

// noteValues forgets the absent fields that a batch of the input has a value for, and those that it has no column for.
func (a *account) noteValues(b *stream.Batch) {
	a.absent = slices.DeleteFunc(a.absent, func(f planner.ReadField) bool {
		column := f.ColumnOf(a.columns)
		for row := range b.Offsets {
			if column == nil || planner.HasValue(b, column, row) {
				return true
			}
		}
		return false
	})
}

// constants warns of the absent fields that seem to mean constants, unless no line has become a row.
func (a *account) constants(plan *planner.Plan, topic string) (found []finding.Finding) {
	source, _ := plan.SourceOf(topic)
	for i := 0; i < len(a.absent) && a.latest != stream.None; i++ {
		found = append(found, plan.ConstantWarning(source, a.absent[i])...)
	}
	return found
}

// cutArrays notes the elements that ranges leave out of the first lines.
func (r *run) cutArrays(s *localrun.Stage) []finding.Finding {
	plan := s.Plan
	source, _ := s.Plan.SourceOf(r.Topic)
	if s.Topics[r.Topic] == 0 || !plan.HasRanges(source) {
		return nil
	}
	within := s.Plan.Spec.Sources[source].Within
	var schema planner.Numbers
	if len(r.writer.Schemas) > 0 {
		if inner, err := r.writer.Schemas[0].Within(within); err == nil {
			schema = inner
		}
	}
	var leaves []stream.Leaf
	for _, line := range r.firstLines {
		leaves = append(leaves, plainjson.Leaves(line, within)...)
	}
	cuts := plan.CutArrays(source, r.Topic, schema, leaves)
	if len(cuts) == 0 {
		return nil
	}
	return []finding.Finding{plan.CutNote(source, cuts)}
}
