package supervisor_test

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
)

// abortsFirstResults aborts the first commit that has results.
type abortsFirstResults struct {
	engine.Client
	watch   member.Watcher
	aborted bool
}

func (a *abortsFirstResults) Commit(c *engine.Commit) (bool, error) {
	if a.aborted || len(c.Results) == 0 {
		return a.Client.Commit(c)
	}
	a.aborted = true
	a.watch.Committed(c, time.Now(), false)
	return false, nil
}

func TestResultsWithWarningsAreCountedOnce(t *testing.T) {
	f := func(name, settings string, aborts bool) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"wells": 1})
			texts := []string{"{"}
			for well := range 50 {
				texts = append(texts, fmt.Sprintf(`{"well":%d,"n":1}`, well))
			}
			w.PutTexts("wells", 0, time.Now().Add(-time.Hour), texts...)
			parsed := testkit.Parsed(t, `pipelines: {p: {source: {topics: wells, format: json}, window: 10m, rollups: [20m],
  group_by: well, operations: sum, sink: {topic: "out-{size}", format: json}`+settings+`}}`)
			plan, err := planner.Compile(parsed.Spec, planner.Options{Results: 8})
			if err != nil {
				t.Fatal(err)
			}
			cfg := program.Config(w, "w")
			cfg.UntilEnd = true
			cfg.CloseOpen = true
			if aborts {
				cfg.Between = func(c engine.Client) engine.Client {
					return &abortsFirstResults{Client: c, watch: c.(*member.Membership).Watch}
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), world.Patient)
			defer cancel()
			if _, err := kafka.Run(ctx, cfg, []*planner.Plan{plan}); err != nil {
				t.Fatal(err)
			}
			want := status.WarnedResults{"bad-records": 100}
			if got := cfg.Monitor.Pipelines()[0].WarnedResults; !maps.Equal(got, want) || !maps.Equal(w.WarningsIn("out-10m", "out-20m"), want) {
				t.Errorf("the worker has counted %v, and the sinks have %v, want %v", got, w.WarningsIn("out-10m", "out-20m"), want)
			}
			if got := cfg.Monitor.Pipelines()[0].WarnedWindows; len(got) != 2 || got[0].Size != "20m" || got[0].Results != 50 || got[1].Results != 50 {
				t.Errorf("the worker lists %v, want 50 results for each size", got)
			}
		}))
	}
	f("in pages", "", false)
	f("with an updates topic", ", updates: 1s", false)
	f("after an abort", "", true)
}
