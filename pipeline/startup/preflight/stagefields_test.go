package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestFieldsThatFirstStagesDoNotWrite(t *testing.T) {
	playWithoutCluster(t, "stagefields", func(s *scene) {
		f := s.judging(preflight.FieldWarnings)
		const first = ", group_by: site, aggregates: {total: sum(x)}"
		summing := func(field string) string { return ", aggregates: {n: sum(" + field + ")}" }
		f("the field is written", secondStage("", summing("total"), first))
		f("a typo", secondStage("", summing("totl"), first), finding.FieldInUse)
		f("another name", secondStage("", summing("revenue"), first), finding.FieldInUse)
		f("a string without quotes", secondStage("where: site == berlin", summing("total"), first), finding.FieldInUse)
		f("within has other names", secondStage("within: body", summing("revenue"), first))
		f("an operation on any field", secondStage("", summing("max_y"), ", operations: max"))
		f("another operation", secondStage("", summing("min_y"), ", operations: max"), finding.FieldInUse)
		f("a lookup needs the field", secondStage("lookup: {s: {file: "+s.file("sites.csv", "place,city\na,b\n")+", key: place}}", ", group_by: s.city"+summing("total"), first), finding.FieldInUse)
		writer := func(sink string) string { return reading("raw") + ", sink: " + sink + first }
		f("another topic may have the field", beside(reading("[mid, other]")+summing("revenue"), writer("mid")))
		f("a pattern may have it", beside(reading("[mid, 'o*']")+summing("revenue"), writer("mid")))
		f("the format differs", beside(reading("mid")+summing("revenue"), writer("{topic: mid, format: influx}")))
		f("two writers lack it", "pipelines: {"+pipelineText("p", reading("[a, b]")+summing("revenue")+", operations: max, having: max_y > 1")+", "+
			pipelineText("q", writer("b"))+", "+pipelineText("r", writer("a"))+"}", finding.FieldInUse, finding.FieldInUse)
		f("a cycle ends", beside(reading("a")+", sink: b"+summing("y"), reading("b")+", sink: a"+summing("n")), finding.FieldInUse)
		f("having has a result", secondStage("", ", operations: max, having: max_total > 1", first))
		f("having has none, which is said once", secondStage("", ", operations: max, having: max_totl > 1 && max_totl < 9", first), finding.FieldInUse)
		f("having may have one", beside(reading("other")+", operations: max, having: max_totl > 1", writer("mid")))
		f("spans lack a kept field, which is said once", beside(reading("t")+", window: {from: {topic: mid, format: json}, start: time, end: total, keep: place}", writer("mid")), finding.FieldInUse)

		withSchemas := s.judging(func(p *planner.Plan, loaded []*planner.Plan) (found []finding.Finding) {
			fields := preflight.StageFields{Loaded: loaded, FromSchemas: func(string) []string { return []string{"time", "max_x"} }}
			for _, u := range fields.Unwritten(p) {
				found = append(found, u.Finding)
			}
			return found
		})
		withSchemas("schemas show the field", secondStage("", summing("max_x"), ", operations: max"))
		withSchemas("schemas rule it out", secondStage("", summing("max_speed"), ", operations: max"), finding.FieldInUse)
	})
}

func TestUnwrittenFieldIsReportedOnce(t *testing.T) {
	play(t, "stagefields-once", func(s *scene) {
		s.topic("mid")
		s.produce(result("mid", "q", "q", 1, `,"total":1`))
		s.check("the check of records leaves it to StageFields", secondStage("", ", aggregates: {n: sum(totl)}", ", aggregates: {total: sum(x)}"))
	})
}
