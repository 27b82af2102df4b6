package supervisor_test

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
)

// One late record makes a number wrong without a warning, so the status shows it although it raises no alarm.
func TestAFewLateRecordsAreANote(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: pumps, format: json}, window: 1m, operations: sum}}")
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"pumps": 1})
		stop := program.RunsLive(w, []*planner.Plan{plan})
		defer stop()
		began := time.Now()
		flowFor := func(d time.Duration) {
			for range d / (3 * time.Second) {
				w.PutTexts("pumps", 0, time.Now(), `{"x":1}`)
				time.Sleep(3 * time.Second)
			}
		}
		want := func(when string, want ...string) {
			t.Helper()
			is := w.Monitor.Pipelines()[0]
			var got []string
			for _, p := range is.Problems {
				got = append(got, "problem "+string(p.Code))
			}
			for _, p := range is.Notes {
				got = append(got, p.Severity.String()+" "+string(p.Code))
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("%s, the status has %q, want %q", when, got, want)
			}
		}
		flowFor(3 * time.Minute)
		w.PutTexts("pumps", 0, time.Now(), "{")
		w.PutTexts("pumps", 0, time.Now().AddDate(1, 0, 0), `{"x":1}`)
		w.PutTexts("pumps", 0, began, `{"x":1}`)
		flowFor(30 * time.Second)
		want("after one of each", "note late-records", "problem bad-records", "problem future-records")

		flowFor(problems.Linger)
		want("some minutes later")

		w.PutTexts("pumps", 0, began, `{"x":1}`)
		flowFor(30 * time.Second)
		w.PutTexts("pumps", 0, began, slices.Repeat([]string{`{"x":1}`}, 20)...)
		flowFor(30 * time.Second)
		want("after many late records", "problem late-records")
	})
}
