package preflight_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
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
