package kafka

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// A longer grace period delays every result and repairs none, so the advice names the alternatives that the spec allows.
func TestLateAdviceNamesAlternatives(t *testing.T) {
	for settings, canRevise := range map[string]bool{
		"window: 1m, operations: sum":                    true,
		"window: 1m, aggregates: {n: increase(x)}":       false,
		"window: {session: 10s}, operations: sum":        false,
		"window: 1m, operations: sum, having: count > 1": false,
	} {
		t.Run(settings, func(t *testing.T) {
			plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: pumps, format: json}, "+settings+"}}")
			inVirtualTime(t, func(t *testing.T) {
				w := newWorld(t, 1, map[string]int32{"pumps": 1})
				stop := w.runsLive([]*planner.Plan{plan})
				defer stop()
				began := time.Now()
				for range 60 {
					w.putTexts("pumps", 0, time.Now(), `{"x":1}`)
					time.Sleep(3 * time.Second)
				}
				w.putTexts("pumps", 0, began, `{"x":1}`)
				time.Sleep(time.Minute)
				lost := w.monitor.Pipelines()[0].Losses
				if len(lost) != 1 {
					t.Fatalf("got the losses %v, want one", lost)
				}
				advice := lost[0].Advice
				if !strings.Contains(advice, "backfill") || strings.Contains(advice, "updates.revise") != canRevise {
					t.Error(advice)
				}
			})
		})
	}
}

// Virtual time begins at midnight on 1 June 2026, and the late records belong to the second minute.
func TestLateAdvicePointsToAudit(t *testing.T) {
	const secondMinute = "--from 2026-06-01T00:01:00Z --to 2026-06-01T00:02:00Z"
	for settings, c := range map[string]struct {
		audit       string
		hasBackfill bool
	}{
		"window: 1m":                        {secondMinute, false},
		"window: 1m, rollups: [1h]":         {secondMinute + " --window 1m", false},
		"window: 1m, updates: {revise: 1m}": {secondMinute, true},
		"window: {session: 10s}":            {"--from earliest --to latest", false},
	} {
		t.Run(settings, func(t *testing.T) {
			plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: pumps, format: json}, operations: sum, "+settings+"}}")
			inVirtualTime(t, func(t *testing.T) {
				w := newWorld(t, 1, map[string]int32{"pumps": 1})
				stop := w.runsLive([]*planner.Plan{plan})
				defer stop()
				late := time.Now().Add(90 * time.Second)
				for range 100 {
					w.putTexts("pumps", 0, time.Now(), `{"x":1}`)
					time.Sleep(3 * time.Second)
				}
				for range 10 { // Fewer late records are not a problem.
					w.putTexts("pumps", 0, late, `{"x":1}`)
				}
				time.Sleep(time.Minute)

				p := w.monitor.Pipelines()[0]
				i := slices.IndexFunc(p.Problems, func(found problems.Problem) bool { return found.Code == finding.LateRecords })
				if i < 0 {
					t.Fatalf("got the problems %v, want late-records", p.Problems)
				}
				problem := p.Problems[i].First()
				for _, advice := range []string{problem.Action, p.Losses[0].Advice} {
					if !strings.Contains(advice, "`aggrun audit -f ") || !strings.Contains(advice, " --only p "+c.audit+"`") {
						t.Errorf("want an audit with %s: %s", c.audit, advice)
					}
				}
				if strings.HasPrefix(problem.Command, "aggrun backfill ") != c.hasBackfill {
					t.Errorf("the repair is %q", problem.Command)
				}
			})
		})
	}
}

func TestAdviceOnALongDelayNamesClocksAndZones(t *testing.T) {
	f := func(settings string, delay time.Duration, want bool) {
		t.Run(settings, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"pumps": 1})
			text := "pipelines: {p: {source: {topics: pumps, format: json}, operations: sum, " + settings + "}}"
			w.putEvery("pumps", time.Now().Add(-2*time.Hour), time.Minute, 121)
			stop := w.runsLive([]*planner.Plan{testkit.Parsed(t, text)})
			defer stop()
			time.Sleep(5 * time.Second)
			w.putOne("pumps", time.Now().Add(-delay))
			time.Sleep(time.Minute)
			lost := w.monitor.Pipelines()[0].Losses
			if len(lost) != 1 || strings.Contains(lost[0].Advice, "clock or time zone") != want {
				t.Errorf("a delay of %v gives %+v", delay, lost)
			}
		}))
	}
	f("window: 1m", time.Hour, true)
	f("window: {session: 10s}", time.Hour, true)
	f("window: 1m, updates: {revise: 5m}", time.Hour, true)
	f("window: 10s", 2*time.Minute, false)
}
