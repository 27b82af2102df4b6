package supervisor_test

import (
	"context"
	"fmt"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
)

// One producer with a faulty id joins healthy ones, whose retries get new timestamps. The worker has read three hours of
// their records by then. The second stage uses unique to report only the first of a long series of results.
func TestFaultyIDsAreProblems(t *testing.T) {
	const first = `pipelines:
  p: {source: {topics: dome, format: json, unique: {by: id, within: 1m}}, window: 1m, idle: off, aggregates: {n: count()}, sink: minutes}`
	const second = `pipelines:
  q: {source: {topics: minutes, format: json, unique: {by: window_size, within: 5m}}, window: 1m, aggregates: {n: count()}}`
	event := func(id int) string { return fmt.Sprintf(`{"id":%d}`, id) }
	f := func(name, want string, fault func(w *world.World, id int)) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"dome": 2, "minutes": 1})
			n := 0
			// The ids come round again, but only after unique.within. Each round has the same one retried.
			healthy := func(at time.Time) (id int) {
				n++
				id = n % 24
				w.PutTexts("dome", int32(id%2), at, event(id))
				if id == 2 {
					w.PutTexts("dome", 0, at, event(0))
				}
				return id
			}
			const every = 5 * time.Second
			for at := time.Now().Add(-3 * time.Hour); at.Before(time.Now()); at = at.Add(every) {
				healthy(at)
			}

			cfg := program.Config(w, "w")
			cfg.Timing = member.Timing{}
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			running.Go(func() {
				if _, err := kafka.Run(ctx, cfg, []*planner.Plan{testkit.Parsed(t, first), testkit.Parsed(t, second)}); err != nil {
					t.Error(err)
				}
			})
			problemsAfter := func(d time.Duration, also func(*world.World, int)) (all string) {
				for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(every) {
					also(w, healthy(time.Now()))
				}
				for _, pipeline := range cfg.Monitor.Pipelines() {
					for _, p := range pipeline.Problems {
						all += fmt.Sprintf("%s: %s\n", p.Code, p.Examples[0].Message)
					}
				}
				return all
			}
			nothing := func(*world.World, int) {}
			if got := problemsAfter(time.Minute, nothing); got != "" {
				t.Errorf("before the fault: %s", got)
			}
			if got := problemsAfter(5*time.Minute, fault); !regexp.MustCompile("^" + want + "$").MatchString(got) {
				t.Errorf("got  %s\nwant %s", got, want)
			}
			if got := problemsAfter(problems.Linger+30*time.Second, nothing); got != "" {
				t.Errorf("after the repair: %s", got)
			}
		}))
	}
	f("constant id", `id-reused: Deduplication has dropped at least 5\d rows .* of partition 1\b.*\n`, func(w *world.World, _ int) {
		w.PutTexts("dome", 1, time.Now(), event(-1))
	})
	f("other partition", `repeats-missed: The record at offset \d+ of partition 1 .* in partition 0\b.*\n`, func(w *world.World, id int) {
		if id == 6 {
			w.PutTexts("dome", 1, time.Now(), event(4))
		}
	})
	f("many exact copies", "", func(w *world.World, id int) {
		at := time.Now()
		for copies := 0; id == 6 && copies < 60; copies++ {
			w.PutTexts("dome", 0, at, event(id))
		}
	})
}
