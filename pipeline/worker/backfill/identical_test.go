package backfill_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// These tests check that --overwrite leaves a result alone if it would write the same record, and that a later stage still
// tells such a result from a leftover.

// twoGroups returns a world in which a worker has written two hours, each with a sum of 1 for the groups a and b.
func twoGroups(t *testing.T, text string) *world.World {
	w := world.New(t, 1, map[string]int32{"t1": 1})
	for hour := range 2 {
		w.PutTexts("t1", 0, world.OnApril(1, hour), `{"id":"a","x":1}`, `{"id":"b","x":1}`)
	}
	program.MustRun(w, text)
	return w
}

func TestOverwriteLeavesIdenticalResultsAlone(t *testing.T) {
	hours := world.Grouped("id", "1h", "")
	days := laterStage("days", "out", "group_by: id, window: 1d")
	f := func(name string, play func(*world.World)) {
		t.Run(name, world.Virtually(func(t *testing.T) { play(twoGroups(t, hours)) }))
	}
	// capped gives the same values as hours, except for those of 5 or more.
	capped := strings.Replace(hours, `"sum(x)"`, `"sum(x > 4 ? 4 : x)"`, 1)

	f("nothing has changed", func(w *world.World) {
		wantLabels(w, hours, overwriting)
		wantLabels(w, capped, withdrawing)
	})
	f("a late record changes one result in each stage", func(w *world.World) {
		program.MustRun(w, days)
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"a","x":5}`)
		wantLabels(w, hours, overwriting, "a 0-1 window")
		program.WantBackfill(w, days, overwriting, 1, 0)
		wantSum(w, "days", 9)

		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","x":2}`)
		wantLabels(w, hours, overwriting, "b 0-1 window")
		program.WantBackfill(w, days, overwriting, 1, 0)
		wantSum(w, "days", 11)

		wantLabels(w, capped, overwriting, "a 0-1 window")
		program.WantBackfill(w, days, overwriting, 1, 0)
		wantSum(w, "days", 10)
	})
	f("the same values are written in another way", func(w *world.World) {
		for _, sink := range []string{"time: start", "format: influx", "format: json"} {
			program.WantBackfill(w, strings.Replace(hours, "partitions: 1", "partitions: 1, "+sink, 1), overwriting, 4, 0)
		}
	})
	f("a worker has written a result twice", func(w *world.World) {
		again := records.Clone(w.InOrder("out")[0])
		if err := w.Client.ProduceSync(w.T.Context(), again).FirstErr(); err != nil {
			w.T.Fatal(err)
		}
		wantLabels(w, hours, overwriting, "a 0-1 window")
		program.WantBackfill(w, days, overwriting, 2, 0)
		wantSum(w, "days", 4)
	})
	f("a window with a leftover is written as a whole", func(w *world.World) {
		w.PutTexts("t1", 0, world.OnApril(1, 0).Add(time.Minute), `{"id":"b","x":5}`)
		small := world.Grouped("id", "1h", ", having: v < 5")
		wantLabels(w, small, overwriting, "a 0-1 window")
		w.WantLog(program.WantBackfill(w, days, overwriting, 0, 0), leftAsTheyAre)

		// The record of a would still say that b is a leftover, so it is written again although it has not changed.
		wantLabels(w, hours, overwriting, "a 0-1 window", "b 0-1 window")
		program.WantBackfill(w, days, overwriting, 2, 0)
		wantSum(w, "days", 9)
	})
}

// In each case, the results overlap each other, and a late record changes only some of them.
func TestUnchangedResultsThatOverlapAreNoLeftovers(t *testing.T) {
	days := laterStage("days", "out", "group_by: id, window: 1d")
	f := func(name, window string, want float64) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			begin := world.OnApril(1, 6)
			for i := range 20 {
				w.PutTexts("t1", 0, begin.Add(time.Duration(i)*5*time.Minute), `{"id":"a","x":1}`, `{"id":"b","x":1}`)
			}
			first := world.Grouped("id", window, "")
			program.MustRun(w, first)
			w.PutTexts("t1", 0, begin.Add(time.Minute), `{"id":"a","x":5}`)
			program.MustBackfill(w, first, overwriting)
			program.WantBackfill(w, days, overwriting, 2, 0)
			wantSum(w, "days", want)
		}))
	}
	f("sessions that are cut at max", "{session: 10m, max: 1h}", 45)
	f("hopping windows", "{size: 1h, advance: 30m}", 90)
}

func TestIdenticalResultsCountForTheAdviceOnWarnings(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 0).Add(30*time.Minute), `{"id":"a","x":1}`, `not JSON`, `{"id":"b","x":1}`)
		hours := world.Grouped("id", "1h", "")
		program.MustRun(w, hours)
		w.WantLog(program.WantBackfill(w, hours, overwriting, 0, 0), "with the warning bad-records")
	})(t)
}

// Sinks keep the header, so its name must not change.
func TestStoredHeaderOfChanges(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		hours := world.Grouped("id", "1h", "")
		w := twoGroups(t, hours)
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"a","x":5}`)
		wantLabels(w, hours, overwriting, "a 0-1 window")
		headers := w.InOrder("out")[4].Headers
		if !slices.ContainsFunc(headers, func(h kgo.RecordHeader) bool { return h.Key == "aggrun-others" }) {
			t.Errorf("the changed result lacks the header aggrun-others: %q", headers)
		}
	})(t)
}
