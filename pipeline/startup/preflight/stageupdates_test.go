package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestSecondStagesOnUpdates(t *testing.T) {
	playWithoutCluster(t, "stageupdates", func(s *scene) {
		f := s.judging(preflight.StageFindings)
		of := func(source, settings, first string) string {
			return beside(reading("mid-updates", source)+settings, reading("raw")+", sink: mid, aggregates: {x: sum(x)}, updates: "+first)
		}
		const partial, revising = "{every: 10s}", "{every: 10s, revise: 1h}"
		const notPartial = `where: 'window_status != "partial"'`
		f("all versions are added up", of("", ", aggregates: {n: sum(x), c: count()}", partial), finding.UpdatesCounted)
		f("a maximum is right", of("", ", aggregates: {n: max(x)}", partial))
		f("unless the writer has several shards", of("", ", aggregates: {n: max(x)}", partial+", shard: partition, group_by: $partition"), finding.StageUnordered)
		f("partial results are left out", of(notPartial, "", partial))
		f("but revised ones remain", of(notPartial, "", revising), finding.UpdatesCounted)
		f("both are left out", of(`where: 'window_status != "partial" && window_status != "revised"'`, "", revising))
		f("only final results count", of(`where: 'window_status == "final"'`, "", revising))
		f("the status is a group", of("", ", group_by: window_status", revising))
	})
}
