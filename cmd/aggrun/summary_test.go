package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

func TestSummaryOfRecordsAndRows(t *testing.T) {
	counts := engine.Counts{Aggregated: 5, Bad: 3, Filtered: 2, Deleted: 2, Other: 3, Tombstones: 1, Further: 7, Extra: engine.Outcomes{Aggregated: 4, Bad: 2, Deleted: 1}}
	var got strings.Builder
	summarise(&got, []supervisor.Report{{Pipeline: "p", Counts: map[stream.Partition]engine.Counts{{}: counts}, Results: 1}})
	const want = "" +
		"  pipeline  aggregated  late  skipped  dead letters  other  results  deleted  tombstones\n" +
		"         p           1     0        0             1      2        1        1           1\n" +
		"    (rows)           5     0        0             3      -        -        2           -\n"
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}

// A second stage waits one second, although the default of its spec is two minutes.
func TestOldestWindowGoesByTheGraceInForce(t *testing.T) {
	plan := plansFromYAML(t, "p: {source: a, window: 1m, operations: max}")[0]
	shards := []engine.ShardStatus{{Sink: "a-aggregated", Due: int64(61 * time.Second), Grace: int64(time.Second)}}
	if got := nameWindows(plan, oldestEnds(shards, plan, plan)[0]); !strings.HasSuffix(got, " 1970-01-01T00:00:00Z") {
		t.Errorf("got %s", got)
	}
}

func TestFirstResultDue(t *testing.T) {
	const earlier = "; a shorter window.grace and idle in the spec make it earlier"
	f := func(want string, settings ...string) {
		t.Helper()
		var pipelines []string
		for i, text := range settings {
			pipelines = append(pipelines, fmt.Sprintf("p%d: {source: a%[1]d, operations: max, %s}", i, text))
		}
		if got := firstResultDue(plansFromYAML(t, pipelines...)); got != want {
			t.Errorf("%q: got %q, want %q", settings, got, want)
		}
	}
	f("due 2m after its window ends"+earlier, "window: 1h")
	f("due 30s after its window ends, or up to 2m if a partition is quiet"+earlier, "window: 1h", "window: 1s")
	f("due 30s after its window ends"+earlier, "window: 1s, idle: off")
	f("", "window: {size: 1s, grace: 1s}, idle: 10s")
}

func plansFromYAML(t *testing.T, pipelines ...string) []*planner.Plan {
	t.Helper()
	path := saveShown(t, "spec.yaml", "pipelines: {"+strings.Join(pipelines, ", ")+"}")
	_, plans, err := (&specs{paths: []string{path}}).load()
	if err != nil {
		t.Fatal(err)
	}
	return plans
}

func TestEndToEndSummaryNamesOpenWindows(t *testing.T) {
	s := newStage(t)
	topic := s.CreateTopic(t, "masts", 1)
	for _, second := range []int{1, 4, 8, 13, 17} {
		s.produce(&kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"at":"2026-01-01T12:00:%02dZ","speed":3}`, second)})
	}
	shifts := s.CreateTopic(t, "shifts", 1)
	declared := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	s.produce(&kgo.Record{Topic: shifts, Timestamp: declared, Value: []byte(`{"a":"2026-01-01T12:00:00Z","b":"2026-01-01T12:00:30Z"}`)})
	path := s.spec(strings.ReplaceAll(`
pipelines:
  wind: {COMMON, window: {size: 10s, grace: 1s}, rollups: [1h], sink: {topic: MY-wind, format: json}}
  days: {COMMON, window: {size: 1d, timezone: Europe/Berlin}, sink: {topic: MY-days, format: json}}
  hops: {COMMON, window: {size: 20s, advance: 10s, grace: 1m}, sink: {topic: MY-hops, format: json}}
  shifts: {COMMON, window: {from: MY-shifts, start: a, end: b}, sink: {topic: MY-shift-results, format: json}}
  visits: {COMMON, window: {session: 1m}, sink: {topic: MY-visits, format: json}}
`, "COMMON", "source: {topics: "+topic+", format: json, time: at}, aggregates: {top: max(speed)}"))
	const want = `
Pipeline days has open 1d windows, the first of which begins at 2026-01-01T00:00:00+01:00.
Pipeline hops has open 20s windows, the first of which begins at 2026-01-01T11:59:50Z.
Pipeline shifts has open spans.
Pipeline visits has open sessions.
Pipeline wind has open 10s windows, the first of which begins at 2026-01-01T12:00:10Z.
Pipeline wind has open 1h windows, the first of which begins at 2026-01-01T12:00:00Z.
Their results are left for a later run. To write them now, add --close-open, but only if the topics are complete, because any further records for them would be late.
`
	for _, run := range []string{"first", "second"} {
		if got := s.must("run", "-f", path, "--until-end", "--log-level", "error").stderr; !strings.HasSuffix(got, want) {
			t.Errorf("the %s run prints\n%s\nwant it to end with%s", run, got, want)
		}
	}
	for _, closeOpen := range []string{"--close-open=true", "--close-open=false"} {
		if got := s.must("run", "-f", path, "--until-end", "--log-level", "error", closeOpen).stderr; strings.Contains(got, " open ") {
			t.Errorf("all windows are written, but a run with %s prints\n%s", closeOpen, got)
		}
	}
}
