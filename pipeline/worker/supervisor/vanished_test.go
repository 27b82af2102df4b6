package supervisor_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestRenamedFieldIsAProblem(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"requests": 1})
		plan := testkit.Parsed(t, `pipelines: {p: {source: {topics: requests, format: json}, window: 10s, sink: {format: json},
			aggregates: {rate: count_if(status >= 500) / count()}}}`)
		send := func(period time.Duration, field string, wantsProblem bool) {
			t.Helper()
			record := `{"route":"/a","` + field + `":500}`
			for range period / (5 * time.Second) {
				w.PutTexts("requests", 0, time.Now(), slices.Repeat([]string{record}, 10)...)
				time.Sleep(5 * time.Second)
			}
			active := w.Monitor.Pipelines()[0].Problems
			isRename := func(p problems.Problem) bool {
				return p.Code == finding.FieldVanished && strings.Contains(p.Examples[0].Message, "The records have status_code")
			}
			if slices.ContainsFunc(active, isRename) != wantsProblem {
				t.Errorf("after %v with %s, the problems are %+v", period, field, active)
			}
		}
		_, stop := program.Start(w, plan)
		send(20*time.Second, "status", false)
		send(70*time.Second, "status_code", true)
		stop()

		log, stop := program.Start(w, plan)
		defer stop()
		send(80*time.Second, "status_code", true)
		send(5*time.Second, "status", false)
		if log.Count("Cleared: A field has vanished") != 1 {
			t.Errorf("the log is:\n%s", log)
		}
	})
}
