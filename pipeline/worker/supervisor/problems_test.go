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

// A healthy pipeline meets a fault in one partition, which has to become its only problem, and clear after the repair.
func TestProblemsAppearAndClear(t *testing.T) {
	const text = `pipelines: {p: {source: {topics: dome, format: json, fields: x, unique: {by: x, within: 1m}},
  window: {size: 1m, grace: 10m}, operations: sum}}`
	for want, fault := range map[string]func(w *world.World, record string){
		`warning partition-stopped: Partition 1 of topic dome has received no records since`: func(*world.World, string) {},
		`error bad-records: \d+ records from topic dome could not be read, and were sent to the dead-letter topic p-dead-letter. This affects 71%`: func(w *world.World, record string) {
			w.PutTexts("dome", 1, time.Now(), record, "a", "b", "c", "d", "e")
		},
		`warning duplicates-unchecked: Deduplication could not check \d+ rows`: func(w *world.World, record string) {
			w.PutTexts("dome", 1, time.Now().Add(-5*time.Minute), record)
		},
		`error future-records: \d+ records from topic dome had an event time too far in the future`: func(w *world.World, record string) {
			w.PutTexts("dome", 1, time.Now().Add(time.Hour), record)
		},
	} {
		t.Run(want[:20], world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"dome": 2})
			cfg := program.Config(w, "w")
			cfg.Timing = member.Timing{}
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			running.Go(func() {
				if _, err := kafka.Run(ctx, cfg, []*planner.Plan{testkit.Parsed(t, text)}); err != nil {
					t.Error(err)
				}
			})
			n := 0
			problemsAfter := func(d time.Duration, second func(*world.World, string)) (all string) {
				for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
					n++
					w.PutTexts("dome", 0, time.Now(), fmt.Sprintf(`{"x":%d}`, n))
					second(w, fmt.Sprintf(`{"x":%d}`, -n))
				}
				for _, p := range cfg.Monitor.Pipelines()[0].Problems {
					all += fmt.Sprintf("%s %s: %s\n", p.Severity, p.Code, p.Examples[0].Message)
				}
				return all
			}
			healthy := func(w *world.World, record string) { w.PutTexts("dome", 1, time.Now(), record) }
			if got := problemsAfter(5*time.Minute, healthy); got != "" {
				t.Errorf("before the fault: %s", got)
			}
			if got := problemsAfter(150*time.Second, fault); !regexp.MustCompile("^" + want + ".*\n$").MatchString(got) {
				t.Errorf("got  %s\nwant %s", got, want)
			}
			if got := problemsAfter(problems.Linger+30*time.Second, healthy); got != "" {
				t.Errorf("after the repair: %s", got)
			}
		}))
	}
}
