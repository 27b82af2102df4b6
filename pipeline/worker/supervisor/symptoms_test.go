package supervisor_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// The log tells a spec that mixes two counters from one whose counters reset now and then.
func TestTooManyResetsAreLogged(t *testing.T) {
	for series, want := range map[string]int{"": 1, ", series: port": 0} {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		var samples []world.Fields
		for i := range 300 {
			samples = append(samples, world.Fields{"port": i % 2, "rx": float64(i%50 + 1000*(i%2))})
		}
		w.PutAs(world.Record(`{"name":"port","type":"int"},{"name":"rx","type":"double"}`), "mount", 0, "", world.Epoch, samples...)
		log, err := program.RunWithLog(w, "pipelines:\n  p: {source: mount, window: 1s, aggregates: {bytes: increase(rx)}"+series+"}")
		if got := strings.Count(log, "code=counter-drops"); err != nil || got != want {
			t.Errorf("with %q: %d warnings, want %d; %v\n%s", series, got, want, err, log)
		}
	}
}

// The records come at 100 Hz, so a day has 17 million values.
func TestSamplesThatWillNotFit(t *testing.T) {
	t.Run("replayed", world.Virtually(func(t *testing.T) { testSamplesThatWillNotFit(t, func() time.Time { return world.Epoch }) }))
	t.Run("live", world.Virtually(func(t *testing.T) { testSamplesThatWillNotFit(t, time.Now) }))
}

func testSamplesThatWillNotFit(t *testing.T, firstTime func() time.Time) {
	const way = "add up those results with sum in a second pipeline"
	for limit, c := range map[string]struct{ warning, stop string }{
		"20000000": {},
		"1000000":  {warning: "rollup 1d needs about .* samples for integral, but max_samples is 1,000,000.*" + way},
		"400":      {warning: "rollup 1d needs about", stop: "rollup 1d: the samples of integral .*" + way},
	} {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		w.PutAs(world.Record(`{"name":"watts","type":"double"}`), "mount", 0, "", firstTime(), slices.Repeat([]world.Fields{{"watts": 1.0}}, 300)...)
		time.Sleep(3 * time.Second)
		var out bytes.Buffer
		cfg := program.Config(w, "w")
		cfg.UntilEnd, cfg.Log = true, slog.New(slog.NewTextHandler(&out, nil)) // the day stays open
		plan := testkit.Parsed(t, "pipelines:\n  p: {source: mount, window: 1s, rollups: [1d], max_samples: "+limit+", aggregates: {joules: integral(watts)}}")
		_, err := kafka.Run(t.Context(), cfg, []*planner.Plan{plan})
		log := out.String()
		if warned := strings.Contains(log, "code=too-many-samples"); warned != (c.warning != "") || !regexp.MustCompile(c.warning).MatchString(log) {
			t.Errorf("max_samples %s: want the warning %q:\n%s", limit, c.warning, log)
		}
		if (err != nil) != (c.stop != "") || !regexp.MustCompile(c.stop).MatchString(fmt.Sprint(err)) {
			t.Errorf("max_samples %s: got %v, want the stop %q", limit, err, c.stop)
		}
	}
}
