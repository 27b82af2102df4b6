package preflight_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// Timestamps only estimate what a restart reads again, so they never refuse a start. A checkpoint does.
func TestMaxReplay(t *testing.T) {
	const text = "pipelines: {p: {source: {topics: mast, format: json}, window: %s, operations: sum, max_replay: 50}}"
	const warning = "code=replay-too-long"
	for _, c := range []struct {
		name, window string
		future       bool
		warnings     int
		restart      string
	}{
		{"small windows", "100ms", false, 0, "<nil>"},
		{"a record from the future", "100ms", true, 0, "<nil>"},
		{"windows with snapshots", "1h", false, 0, "<nil>"},
		{"large windows", "5m", false, 1, "pipeline p: to rebuild the open windows of mast-aggregated, 200 records would have to be read again, more than max_replay (50)"},
	} {
		w := world.New(t, 1, map[string]int32{"mast": 1})
		if c.future {
			w.PutTexts("mast", 0, time.Now().AddDate(1, 0, 0), `{"x":1}`)
		}
		w.PutTexts("mast", 0, world.Epoch, slices.Repeat([]string{`{"x":1}`}, 200)...)
		spec := strings.Replace(fmt.Sprintf(text, c.window), "window: 100ms", "window: {size: 100ms, grace: 0s}", 1)
		if log, err := program.RunLogged(w, spec); err != nil || strings.Count(log, warning) != c.warnings {
			t.Errorf("%s: %v, and want %d warnings in\n%s", c.name, err, c.warnings, log)
		}
		if _, err := program.RunLogged(w, spec); !strings.HasPrefix(fmt.Sprint(err), c.restart) {
			t.Errorf("%s: a restart gives %v, want %s", c.name, err, c.restart)
		}
	}
}

func TestEstimateOfReplay(t *testing.T) {
	play(t, "replay", func(s *scene) {
		s.minutes("t", 9, 8)
		s.put("t", 65*time.Second, xOne)
		s.put("t", 0, xOne, xOne)
		limited := func(window string, most int) string {
			return fmt.Sprint(reading("t"), ", window: ", window, ", max_replay: ", most)
		}
		f := s.with(byWorker).check
		f("the window and the grace have three records", limited("{size: 1m, grace: 10s}", 3))
		f("which is one too many", limited("{size: 1m, grace: 10s}", 2), finding.ReplayTooLong)
		f("a shorter grace has two", limited("{size: 1m, grace: 1s}", 2))
		f("snapshots replace the replay", limited("1h", 2))
		s.deploy(limited("{size: 1m, grace: 10s}", 2))
		f("this version has a checkpoint", limited("{size: 1m, grace: 10s}", 2))
		f("another version has", limited("{size: 1m, grace: 10s}", 2)+", aggregates: {n: max(x)}", finding.ReplayTooLong)
		s.put("t", -time.Hour, xOne, xOne, xOne)
		s.put("t", 0, slices.Repeat([]string{xOne}, cluster.TailLeast)...)
		s.with(byWorker, withoutOffsets, fromEarliest).check("the largest timestamp is of a wrong clock", limited("{size: 1m, grace: 10s}", 2))
	})
}
