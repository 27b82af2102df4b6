package backfill_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

func TestFallenCounterMarksRankingOfSpan(t *testing.T) {
	world.Virtually(func(t *testing.T) {
		w := world.NewSpanWorld(t, time.Minute)
		w.PutTexts("bench", 0, w.At(200), `{"id":"a","x":45000}`, `{"id":"b","x":5}`)
		w.PutTexts("bench", 0, w.At(210), `{"id":"a","x":30581}`, `{"id":"b","x":20}`)
		w.PutTexts("bench", 0, w.At(400), `{"id":"b","x":20}`)
		w.Declare("run", 190, 220, 230)
		const ranked = "increase(x)}\n    group_by: id\n    top: {n: 1, by: sum}"
		p := program.Launch(w.World, nil, testkit.Parsed(t, strings.Replace(fmt.Sprintf(world.SpansSpec, "1h"), "sum(x)}", ranked, 1)))
		defer p.Stop()
		w.Await("the result", func() bool { return len(w.Sums()) == 1 })
		if got := records.WarningsOf(w.InOrder("out")[0]); !slices.Equal(got, []string{"counter-corrected"}) {
			t.Errorf("the winner has the warnings %v", got)
		}
	})(t)
}

// The record that has switched a heater on is bad under a later spec, so having leaves out the following hours too.
func TestResultsAfterBadSampleAreKept(t *testing.T) {
	f := func(name, maxGap string, withdrawn int64, standing ...string) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			text := strings.Replace(world.Grouped("id", "{size: 1h, empty: true}", ", having: v > 0"), "sum", "integral", 1)
			w := world.New(t, 1, map[string]int32{"t1": 1})
			w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"a","x":0,"y":1}`)
			w.PutTexts("t1", 0, world.OnApril(1, 0).Add(30*time.Minute), `{"id":"a","x":2000,"y":"?"}`)
			w.PutTexts("t1", 0, world.OnApril(1, 3), `{"id":"a","x":0}`)
			program.MustRun(w, text)

			text = strings.Replace(text, "aggregates: {", "max_gap: "+maxGap+", aggregates: {m: max(y), ", 1)
			program.WantBackfill(w, text, withdrawing, 0, withdrawn)
			wantStanding(w, "out", standing...)
			program.WantBackfill(w, dismissing(text, "t1/0/1"), withdrawing, 0, 3-withdrawn)
		}))
	}
	f("within max_gap", "1d", 0, "a 0-1", "a 1-2", "a 2-3")
	f("beyond max_gap", "1h", 1, "a 0-1", "a 1-2")
}

// A bad record follows the sample of the device a on 1 April, and a is then silent until the 6th. The worker restarts every
// day, so only its checkpoint knows of that record.
func TestOutdatedSampleIsRemembered(t *testing.T) {
	f := func(name, function, laterAggregates string, want ...string) {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"t1": 1})
			text := strings.Replace(fmt.Sprintf(world.WarnedDays, "", ", idle: off, series: id, max_gap: 3650d"), "sum", function, 1)
			if function == "increase" { // The first scan of a backfill then begins only two days before its windows.
				text = strings.Replace(text, ", max_gap: 3650d", "", 1)
			}
			report := func(id string, dayOfMonth, hour int) {
				w.PutTexts("t1", 0, world.OnApril(dayOfMonth, hour), fmt.Sprintf(`{"id":%q,"x":%d}`, id, dayOfMonth))
			}
			report("a", 1, 6)
			w.PutTexts("t1", 0, world.OnApril(1, 7), "{")
			for dayOfMonth := 1; dayOfMonth <= 8; dayOfMonth++ {
				report("b", dayOfMonth, 8)
				if dayOfMonth == 6 {
					report("a", 6, 9)
					text = strings.Replace(text, "{v:", "{"+laterAggregates+"v:", 1)
				}
				program.MustRun(w, text, program.KeepOpen)
			}
			w.WantWarnings("out", want...)
			lastDays := backfill.Request{Mode: backfill.Overwrite, From: world.OnApril(6, 0), To: world.OnApril(8, 0)}
			program.MustBackfill(w, text, lastDays)
			w.WantWarnings("out", want...)

			program.MustBackfill(w, strings.Replace(text, "format: json", "format: json, dismiss: [t1/0/1]", 1), lastDays)
			w.WantWarnings("out", slices.Concat(want[:5], []string{"6: 2", "7: 1"})...)
		}))
	}
	f("a gauge", "integral", "", "1: 2 bad-records", "2: 1 bad-records", "3: 1 bad-records", "4: 1 bad-records",
		"5: 1 bad-records", "6: 2 bad-records", "7: 1")
	ofCounter := []string{"1: 2 bad-records", "2: 1", "3: 1", "4: 1", "5: 1", "6: 2 bad-records", "7: 1"}
	f("a counter", "increase", "", ofCounter...)
	f("a changed spec", "increase", "most: max(x), ", ofCounter...)
}
