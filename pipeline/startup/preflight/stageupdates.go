package preflight

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file warns of a second stage that reads an updates topic.

// updatesWriter is what is known about the pipeline that writes an updates topic.
type updatesWriter struct {
	name        string
	revises     bool
	byPartition bool
}

func updatesWriterOf(p *planner.Plan) updatesWriter {
	return updatesWriter{name: p.Spec.Name, revises: p.Spec.Updates.Revise > 0, byPartition: p.ByPartition()}
}

// updatesFindings returns at most one warning, because reading the sink is the cure for both.
func updatesFindings(reader *planner.Plan, topic string, writer updatesWriter) []finding.Finding {
	found := countedUpdates(reader, topic, writer.revises)
	if found != nil || !writer.byPartition {
		return found
	}
	return []finding.Finding{unordered(reader, topic, writer.name, "that is an updates topic", shardBehind, "Read the sink instead.")}
}

// countedUpdates warns of a reader that counts every version of the results in an updates topic. A spec that names
// window_status is trusted, unless it only leaves out the partial results of a writer that also revises.
func countedUpdates(reader *planner.Plan, topic string, revises bool) []finding.Finding {
	source, _ := reader.SourceOf(topic)
	s := reader.Spec.Sources[source]
	readsStatus := slices.ContainsFunc(reader.Named(source), func(f planner.NamedField) bool { return f.Path == stream.StatusField })
	where := reader.Sources[source].WhereTree()
	keepsRevised := revises && slices.Contains(unequalTo(where, `"partial"`), stream.StatusField) && unequalTo(where, `"revised"`) == nil
	counting := reader.CountingFunctions()
	if len(counting) == 0 || readsStatus && !keepsRevised {
		return nil
	}
	f := finding.New(finding.UpdatesCounted, "Topic %s is an updates topic, which has several versions of each result, "+
		"and pipeline %s includes all of them in %s. For example, the versions 5, 12 and 12 of one window add up to 29. "+
		"Read the sink instead, which has each result once. If you need partial or revised results of longer windows, "+
		"add rollups to the first stage.", topic, reader.Spec.Name, words.List(counting, mostListed))
	return []finding.Finding{f.Keyed(topic).On(topic).At(reader.Spec, s.Path)}
}

// unequalTo returns the expressions that a condition compares with a constant by !=. The condition may be nil.
func unequalTo(condition *expression.Tree, constant string) (compared []string) {
	if condition == nil {
		return nil
	}
	for _, part := range planner.PartsOf(condition.Root()) {
		sides := part.Operands()
		if part.Operator() == "!=" && len(sides) == 2 && sides[1].String() == constant {
			compared = append(compared, sides[0].String())
		}
	}
	return compared
}
