package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
)

func TestFallenCounterMarksRankingOfSpan(t *testing.T) {
	virtually(func(t *testing.T) {
		w := newSpanWorld(t, time.Minute)
		w.putTexts("bench", 0, w.at(200), `{"id":"a","x":45000}`, `{"id":"b","x":5}`)
		w.putTexts("bench", 0, w.at(210), `{"id":"a","x":30581}`, `{"id":"b","x":20}`)
		w.putTexts("bench", 0, w.at(400), `{"id":"b","x":20}`)
		w.declare("run", 190, 220, 230)
		const ranked = "increase(x)}\n    group_by: id\n    top: {n: 1, by: sum}"
		p := w.launch(nil, testkit.Parsed(t, strings.Replace(fmt.Sprintf(spansSpec, "1h"), "sum(x)}", ranked, 1)))
		defer p.stop()
		w.await("the result", func() bool { return len(w.sums()) == 1 })
		if got := records.WarningsOf(w.inOrder("out")[0]); !slices.Equal(got, []string{"counter-corrected"}) {
			t.Errorf("the winner has the warnings %v", got)
		}
	})(t)
}

// The record that has switched a heater on is bad under a later spec, so having leaves out the following hours too.
func TestResultsAfterBadSampleAreKept(t *testing.T) {
	f := func(name, maxGap string, withdrawn int64, standing ...string) {
		t.Run(name, virtually(func(t *testing.T) {
			text := strings.Replace(grouped("id", "{size: 1h, empty: true}", ", having: v > 0"), "sum", "integral", 1)
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			w.putTexts("t1", 0, onApril(1, 0), `{"id":"a","x":0,"y":1}`)
			w.putTexts("t1", 0, onApril(1, 0).Add(30*time.Minute), `{"id":"a","x":2000,"y":"?"}`)
			w.putTexts("t1", 0, onApril(1, 3), `{"id":"a","x":0}`)
			w.mustRun(text)

			text = strings.Replace(text, "aggregates: {", "max_gap: "+maxGap+", aggregates: {m: max(y), ", 1)
			w.wantBackfill(text, withdrawing, 0, withdrawn)
			w.wantStanding("out", standing...)
			w.wantBackfill(dismissing(text, "t1/0/1"), withdrawing, 0, 3-withdrawn)
		}))
	}
	f("within max_gap", "1d", 0, "a 0-1", "a 1-2", "a 2-3")
	f("beyond max_gap", "1h", 1, "a 0-1", "a 1-2")
}

// A bad record follows the sample of the device a on 1 April, and a is then silent until the 6th. The worker restarts every
// day, so only its checkpoint knows of that record.
func TestOutdatedSampleIsRemembered(t *testing.T) {
	f := func(name, function, laterAggregates string, want ...string) {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, map[string]int32{"t1": 1})
			text := strings.Replace(fmt.Sprintf(warnedDays, "", ", idle: off, series: id, max_gap: 3650d"), "sum", function, 1)
			if function == "increase" { // The first scan of a backfill then begins only two days before its windows.
				text = strings.Replace(text, ", max_gap: 3650d", "", 1)
			}
			report := func(id string, dayOfMonth, hour int) {
				w.putTexts("t1", 0, onApril(dayOfMonth, hour), fmt.Sprintf(`{"id":%q,"x":%d}`, id, dayOfMonth))
			}
			report("a", 1, 6)
			w.putTexts("t1", 0, onApril(1, 7), "{")
			for dayOfMonth := 1; dayOfMonth <= 8; dayOfMonth++ {
				report("b", dayOfMonth, 8)
				if dayOfMonth == 6 {
					report("a", 6, 9)
					text = strings.Replace(text, "{v:", "{"+laterAggregates+"v:", 1)
				}
				w.mustRun(text, keepOpen)
			}
			w.wantWarnings("out", want...)
			lastDays := BackfillRequest{Mode: BackfillOverwrite, From: onApril(6, 0), To: onApril(8, 0)}
			w.mustBackfill(text, lastDays)
			w.wantWarnings("out", want...)

			w.mustBackfill(strings.Replace(text, "format: json", "format: json, dismiss: [t1/0/1]", 1), lastDays)
			w.wantWarnings("out", slices.Concat(want[:5], []string{"6: 2", "7: 1"})...)
		}))
	}
	f("a gauge", "integral", "", "1: 2 bad-records", "2: 1 bad-records", "3: 1 bad-records", "4: 1 bad-records",
		"5: 1 bad-records", "6: 2 bad-records", "7: 1")
	ofCounter := []string{"1: 2 bad-records", "2: 1", "3: 1", "4: 1", "5: 1", "6: 2 bad-records", "7: 1"}
	f("a counter", "increase", "", ofCounter...)
	f("a changed spec", "increase", "most: max(x), ", ofCounter...)
}
