package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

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
