package supervisor_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// A second stage with a wrong field name runs, and has a problem for as long as the loaded first stage lacks the field.
func TestUnwrittenFieldIsAProblem(t *testing.T) {
	const writer = `pipelines: {parts: {source: {topics: wells, format: json},
  window: 1s, aggregates: {%s: sum(n)}, sink: parts}}`
	const reader = `pipelines: {whole: {source: {topics: parts, format: json},
  window: 1s, aggregates: {n: sum(totl)}, sink: whole}}`
	world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"wells": 1})
		second := testkit.Parsed(t, reader)
		stagesWriting := func(field string) []*planner.Plan {
			return []*planner.Plan{second, testkit.Parsed(t, fmt.Sprintf(writer, field))}
		}
		reloads := make(chan supervisor.Reload)
		cfg := program.Config(w, "w")
		cfg.Timing = member.Timing{}
		cfg.Reloads = reloads
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		running.Go(func() {
			if _, err := kafka.Run(ctx, cfg, stagesWriting("total")); err != nil {
				t.Error(err)
			}
		})
		problemsLater := func() (all string) {
			for range 40 {
				w.PutTexts("wells", 0, time.Now(), `{"n":1}`)
				time.Sleep(time.Second)
			}
			for _, pipeline := range cfg.Monitor.Pipelines() {
				for _, p := range pipeline.Problems {
					all += fmt.Sprintf("%s %s: %s\n", p.Severity, p.Code, p.Examples[0].Message)
				}
			}
			return all
		}
		reload := func(field string) {
			done := make(chan error)
			reloads <- supervisor.Reload{Plans: stagesWriting(field), Done: func(err error) { done <- err }}
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}

		const want = "warning field-in-use: Pipeline whole reads totl, which parts does not write (did you mean total?)"
		if got := problemsLater(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %s", got, want)
		}
		if len(w.Texts("whole")) == 0 {
			t.Error("the second stage has written no results")
		}
		reload("totl")
		if got := problemsLater(); strings.Contains(got, "field-in-use") {
			t.Errorf("although the first stage now writes the field: %s", got)
		}
		reload("total")
		if got := problemsLater(); !strings.Contains(got, want) {
			t.Errorf("after the first stage has lost the field: got %q, want %s", got, want)
		}
	})(t)
}
