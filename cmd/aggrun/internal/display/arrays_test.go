package display

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

func TestArraysInLiveDisplays(t *testing.T) {
	r := results.Record{Topic: "telemetry.bearing-aggregated", Key: "telemetry.bearing", Units: make([]string, 6)}
	r.Names = []string{results.Time, results.WindowSize, results.Count, "mean_load_each", "min_load_each", "max_load_each"}
	r.Values = []any{0.5, 1.0, 10.0, json.RawMessage("[10.25,null,30.25,20.25,10.25]"), json.RawMessage("[1,null,3,2,1]"), nil}
	plan := planOf(t, telemetrySpec)
	var b bytes.Buffer
	f := func(to Display, want ...string) {
		t.Helper()
		if err := writeAll(to, []results.Record{r}); err != nil {
			t.Fatal(err)
		}
		for _, text := range want {
			if !strings.Contains(strings.Join(strings.Fields(b.String()), " "), text) {
				t.Errorf("%q is not in\n%s", text, &b)
			}
		}
		b.Reset()
	}
	terminal := func() *screen {
		return &screen{w: &b, plans: []*planner.Plan{plan}, size: func() (int, int) { return 80, 24 }}
	}
	f(terminal(), "▁ █▄▁ [10.25, null, … 3 more] 10")
	f(&fields{plan: plan, screen: terminal()}, "load_each ▁ █▄▁ [10.25, null, … 3 more] 10")
	noEnvironment := func(string) (string, bool) { return "", false }
	f(LiveFields(&b, noEnvironment, plan, time.Unix(0, 0)), "load[0] 00:00:00.5 10.25 1.00 10", "load[1] 00:00:00.5 10", "load[4]")
}

func TestListsAreNotDrawnAsArrays(t *testing.T) {
	r := results.Record{Topic: "out", Names: []string{results.Time, results.WindowSize, results.Count, "ids_each"}, Units: make([]string, 4)}
	r.Values = []any{0.5, 1.0, 3.0, json.RawMessage("[1,9,5]")}
	plan := planOf(t, `pipelines: {p: {source: in, window: 1s, aggregates: {ids_each: "collect_list(id, 5)"}, sink: out}}`)
	var b bytes.Buffer
	terminal := &screen{w: &b, plans: []*planner.Plan{plan}, size: func() (int, int) { return 80, 24 }}
	err := writeAll(terminal, []results.Record{r})
	if err != nil || !strings.Contains(b.String(), "IDS EACH") || strings.Contains(b.String(), "█") {
		t.Errorf("got %v and\n%s", err, &b)
	}
}
