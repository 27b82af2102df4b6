package supervisor_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// runsWithReloads starts a worker with a spec. reload gives it another one, and waits for a minute.
func runsWithReloads(w *world.World, text string) (reload func(text string), stop func()) {
	reloads := make(chan supervisor.Reload)
	cfg := program.Config(w, "w")
	cfg.Timing = member.Timing{}
	cfg.Reloads = reloads
	w.Monitor = cfg.Monitor
	plans := []*planner.Plan{testkit.Parsed(w.T, text)}
	ctx, cancel := context.WithCancel(w.T.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		kafka.Run(ctx, cfg, plans)
	}()
	reload = func(text string) {
		done := make(chan error)
		reloads <- supervisor.Reload{Plans: []*planner.Plan{testkit.Parsed(w.T, text)}, Done: func(err error) { done <- err }}
		if err := <-done; err != nil {
			w.T.Fatal(err)
		}
		time.Sleep(time.Minute)
	}
	return reload, func() {
		cancel()
		<-ended
	}
}

func TestLossesAndRollupsAreCountedAcrossReloads(t *testing.T) {
	const text = `pipelines: {p: {source: {topics: pumps, format: json}, window: {size: 10s, grace: 1s}, idle: 10s, rollups: [20s], operations: sum, max_groups: %d}}`
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"pumps": 1})
		reload, stop := runsWithReloads(w, fmt.Sprintf(text, 100))
		defer stop()
		sendOneLate := func() {
			late := time.Now().Add(25 * time.Second)
			for range 30 {
				w.PutTexts("pumps", 0, time.Now(), `{"x":1}`)
				time.Sleep(3 * time.Second)
			}
			w.PutTexts("pumps", 0, late, `{"x":1}`)
			time.Sleep(time.Minute)
		}
		wantLate := func(n int64) status.Loss {
			t.Helper()
			p := w.Monitor.Pipelines()[0]
			if accounts(p).Late != n || p.Rollups[0].Counts.Late != n || len(p.Losses) != 2 {
				t.Fatalf("want %d late, got the counts %+v, the rollups %+v and the losses %+v", n, p.Counts, p.Rollups, p.Losses)
			}
			for _, l := range p.Losses {
				if l.Records != n || l.Rows != n || strings.Contains(l.What, "rollup") != (l.Rollup == "20s") {
					t.Errorf("want %d late, got %+v", n, l)
				}
			}
			return p.Losses[0]
		}
		sendOneLate()
		before := wantLate(1)
		reload(fmt.Sprintf(text, 200))
		reload(fmt.Sprintf(text, 300))
		if after := wantLate(1); !after.Last.Equal(before.Last) || strings.Count(after.Advice, "before a reload") != 1 {
			t.Errorf("the loss %+v has become %+v", before, after)
		}
		sendOneLate()
		w.WantLog(wantLate(2).Advice, "includes 1 record from an earlier run")
	})
}

func TestSpansAreCountedOnceAcrossReloads(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.NewSpanWorld(t, 0)
		reload, stop := runsWithReloads(w.World, fmt.Sprintf(world.SpansSpec, "20s"))
		defer stop()
		for i := range 12 {
			w.First = time.Now()
			w.PutTexts("bench", 0, w.At(10), `{"x":1}`)
			w.Declare(fmt.Sprint(i), 10, 30, 40)
			time.Sleep(20 * time.Second)
			if i == 9 {
				reload(fmt.Sprintf(world.SpansSpec, "20s") + "    max_groups: 5\n")
			}
		}
		var total int64
		for _, s := range w.Monitor.Pipelines()[0].Spans {
			total += s.Records
		}
		if total != 12 {
			t.Errorf("12 spans are counted as %d", total)
		}
	})
}
