package supervisor_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The advice names grace, and updates.revise where that is possible. All other remedies are left to aggrun help.
func TestLateAdviceIsShort(t *testing.T) {
	for _, settings := range []string{
		"window: 1m, operations: sum",
		"window: 1m, aggregates: {n: increase(x)}",
		"window: {session: 10s}, operations: sum",
		"window: 1m, operations: sum, having: count > 1",
	} {
		t.Run(settings, func(t *testing.T) {
			plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: pumps, format: json}, "+settings+"}}")
			world.InVirtualTime(t, func(t *testing.T) {
				w := world.New(t, 1, map[string]int32{"pumps": 1})
				stop := program.RunsLive(w, []*planner.Plan{plan})
				defer stop()
				began := time.Now()
				flowFor := func(seconds int) { // A pause of the partition would change the advice.
					for range seconds / 3 {
						w.PutTexts("pumps", 0, time.Now(), `{"x":1}`)
						time.Sleep(3 * time.Second)
					}
				}
				flowFor(300)
				const remedies = `To accept [^.]*grace: [^.]*. A longer grace period delays every result. (To count [^.]*updates.revise[^.]*. )?`
				for _, pattern := range []string{
					`^It was \dm\d+s late. ` + remedies + `To see which results of pipeline p lack this record, run this command.$`,
					`^The longest delay in this pipeline was \dm\d+s. ` + remedies + `To see [^.]*.$`,
				} {
					w.PutTexts("pumps", 0, began, `{"x":1}`)
					flowFor(60)
					lost := w.Monitor.Pipelines()[0].Losses
					if len(lost) != 1 || !regexp.MustCompile(pattern).MatchString(lost[0].Advice) {
						t.Errorf("got the losses %+v, want one with the advice %s", lost, pattern)
					}
				}
			})
		})
	}
}

// Virtual time begins at midnight on 1 June 2026, and the late records belong to the second minute.
func TestCommandForLateRecords(t *testing.T) {
	const secondMinute = "--from 2026-06-01T00:01:00Z --to 2026-06-01T00:02:00Z"
	for settings, c := range map[string]struct{ verb, flags string }{
		"window: 1m":                        {"audit", secondMinute},
		"window: 1m, rollups: [1h]":         {"audit", secondMinute + " --window 1m"},
		"window: 1m, updates: {revise: 1m}": {"backfill", secondMinute + " --overwrite"},
		"window: {session: 10s}":            {"audit", "--from earliest --to latest"},
	} {
		t.Run(settings, func(t *testing.T) {
			plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: pumps, format: json}, operations: sum, "+settings+"}}")
			world.InVirtualTime(t, func(t *testing.T) {
				w := world.New(t, 1, map[string]int32{"pumps": 1})
				stop := program.RunsLive(w, []*planner.Plan{plan})
				defer stop()
				late := time.Now().Add(90 * time.Second)
				for range 100 {
					w.PutTexts("pumps", 0, time.Now(), `{"x":1}`)
					time.Sleep(3 * time.Second)
				}
				w.PutTexts("pumps", 0, late, `{"x":1}`)
				time.Sleep(time.Minute)

				p := w.Monitor.Pipelines()[0]
				i := slices.IndexFunc(p.Problems, func(found problems.Problem) bool { return found.Code == finding.LateRecords })
				if i < 0 {
					t.Fatalf("got the problems %v, want late-records", p.Problems)
				}
				for _, command := range []string{p.Problems[i].First().Command, p.Losses[0].Command} {
					if !strings.HasPrefix(command, "aggrun "+c.verb+" -f ") || !strings.HasSuffix(command, " --only p "+c.flags) {
						t.Errorf("got %q, want %s with %s", command, c.verb, c.flags)
					}
				}
			})
		})
	}
}

func TestAdviceOnALongDelayNamesClocksAndZones(t *testing.T) {
	f := func(settings string, delay time.Duration, wantClocks, wantGrace bool) {
		t.Run(settings, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"pumps": 1})
			text := "pipelines: {p: {source: {topics: pumps, format: json}, operations: sum, " + settings + "}}"
			w.PutEvery("pumps", time.Now().Add(-2*time.Hour), time.Minute, 121)
			stop := program.RunsLive(w, []*planner.Plan{testkit.Parsed(t, text)})
			defer stop()
			time.Sleep(5 * time.Second)
			w.PutOne("pumps", time.Now().Add(-delay))
			w.PutOne("pumps", time.Now().Add(-delay))
			time.Sleep(time.Minute)
			lost := w.Monitor.Pipelines()[0].Losses
			if len(lost) != 1 || strings.Contains(lost[0].Advice, "clock or time zone") != wantClocks || strings.Contains(lost[0].Advice, "grace: ") != wantGrace {
				t.Errorf("a delay of %v gives %+v", delay, lost)
			}
		}))
	}
	f("window: 1m", time.Hour, true, false)
	f("window: {session: 10s}", time.Hour, true, false)
	f("window: 1m, updates: {revise: 5m}", time.Hour, true, false)
	f("window: 10s", 4*time.Minute, false, true)
	f("window: {size: 1m, grace: 20m}", 23*time.Minute, true, true)
}

// A backfill would count such duplicates, so this caution stays however few and however late they are.
func TestLateAdviceAfterAPauseWarnsOfReplicators(t *testing.T) {
	for _, settings := range []string{"window: 1m", "window: 1m, updates: {revise: 5m}"} {
		t.Run(settings, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"pumps": 1})
			w.PutEvery("pumps", time.Now().Add(-2*time.Hour), time.Minute, 121)
			stop := program.RunsLive(w, []*planner.Plan{testkit.Parsed(t, "pipelines: {p: {source: {topics: pumps, format: json}, operations: sum, "+settings+"}}")})
			defer stop()
			time.Sleep(5 * time.Minute)
			w.PutOne("pumps", time.Now().Add(-time.Hour))
			time.Sleep(time.Minute)
			if lost := w.Monitor.Pipelines()[0].Losses; len(lost) != 1 || !strings.Contains(lost[0].Advice, "duplicates from a replicator") {
				t.Errorf("got the losses %+v", lost)
			}
		}))
	}
}
