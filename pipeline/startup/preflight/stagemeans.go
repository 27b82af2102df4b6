package preflight

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/spec"
)

// meanNotes tells of a second stage that takes the mean of a first stage's means. Sessions and spans are left out, because
// the mean per trip or per batch is a figure in its own right.
func meanNotes(reader *planner.Plan, loaded []*planner.Plan) (found []finding.Finding) {
	for _, topic := range reader.Exact() {
		source, _ := reader.SourceOf(topic)
		for _, writer := range stages.ResultWriters(topic, loaded) {
			name := reader.AveragedMean(source, writer, StageFields{Loaded: loaded}.fieldsOf(topic, writer, nil))
			if name == "" || writer.Spec.Window.Kind() != spec.KindClock {
				continue
			}
			f := finding.New(finding.MeanOfMeans, "Pipeline %s takes the mean of %s, which pipeline %s computes as a mean. That "+
				"gives each result the same weight, however many records it has, so it is not the mean of the records. For "+
				"longer windows, add rollups to %[3]s instead. To merge groups, let it write sum and count, and divide their sums.",
				reader.Spec.Name, name, writer.Spec.Name)
			found = append(found, f.On(topic).At(reader.Spec, reader.Spec.Sources[source].Path))
		}
	}
	return found
}
