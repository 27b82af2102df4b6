package supervisor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/pipeline/internal/verify/program"
	"github.com/aggrun/aggrun/pipeline/internal/verify/world"
	"github.com/aggrun/aggrun/pipeline/kafka"
)

const dismissal = "dismiss: t-bad/0/10, "

// The batch has the records of the seconds 100, 110 and 120. The worker is restarted while its windows are open, and
// again when only deduplication can still need it.
func TestDismissedBatchCostsOnlyItsRecords(t *testing.T) {
	const minutes, partial = "window: {size: 1m, grace: 1s}, ", ":windows-partial"
	for name, c := range map[string]struct{ source, settings, want string }{
		"sums":     {"", countPerMinute, "6 4" + partial + " 5" + partial + " 6 6"},
		"unique":   {"unique: {by: id, within: 1d}", countPerMinute, "6 4" + partial + " 5" + partial + " 6 6"},
		"counters": {"", minutes + "aggregates: {n: increase(total)}", "50 40" + partial + " 80" + partial + " 60 60"},
		"sessions": {"", "window: {session: 15s, grace: 1s}, aggregates: {n: count()}", "10" + partial + " 17" + partial},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := newTroubled(t)
			p := program.LaunchSpec(w.World, troubledSpec(c.source, c.settings))
			w.play(0, 100, "t-bad")
			time.Sleep(time.Second)
			_ = p.Stop()
			time.Sleep(30 * time.Second)
			w.putFragile(100, 130)
			w.play(130, 140, "t-bad")
			p = program.LaunchSpec(w.World, troubledSpec(c.source, c.settings))
			w.play(140, 160, "t-bad")
			w.WantLog(p.ProblemsOf("p"), "To go on without its 3 records, add t-bad/0/10 to source.dismiss")
			_, _, err := program.Backfill(w.World, troubledSpec(c.source, c.settings), kafka.BackfillRequest{From: w.start, Mode: kafka.BackfillOverwrite})
			w.WantLog(fmt.Sprint(err), "add t-bad/0/10 to source.dismiss")
			_ = p.Stop()

			text := troubledSpec(dismissal+c.source, c.settings)
			for _, seconds := range [][2]int{{160, 170}, {170, 260}, {260, 300}} {
				w.play(seconds[0], seconds[1], "t-bad")
				if c.source != "" {
					w.PutTexts("t-bad", 0, w.start.Add(time.Duration(seconds[0])*time.Second), meterReading(90))
				}
				program.MustRun(w.World, text, program.KeepOpen)
			}
			program.MustRun(w.World, text)
			w.wantResults("t-bad", c.want)

			time.Sleep(10 * time.Minute)
			summary, log := program.Audit(w.World, text, w.start, w.start.Add(6*time.Minute))
			wantOnlyEqual(t, summary, len(strings.Fields(c.want)), log)
			program.MustBackfill(w.World, strings.Replace(text, "out-", "out-again-", 1), kafka.BackfillRequest{From: w.start})
			w.wantResults("again-t-bad", c.want)
		}))
	}
}

// wantOnlyEqual checks that an audit has found a number of results, which are all equal.
func wantOnlyEqual(t *testing.T, summary *auditapi.Summary, want int, log string) {
	t.Helper()
	var equal, others int64
	for _, sink := range summary.Sizes[0].Sinks {
		equal += sink.Equal
		others += sink.Different + sink.Missing + sink.Extra + sink.Unchecked
	}
	if equal != int64(want) || others > 0 || len(summary.Rejected) > 0 {
		t.Errorf("the audit has found %d equal results and %d others, and has rejected %v: %s", equal, others, summary.Rejected, log)
	}
}

// The batch is intact at its first reading, although the spec lists it.
func TestBatchThatIsDamagedAfterItHasCounted(t *testing.T) {
	for name, c := range map[string]struct{ source, window, want string }{
		"in an open window": {"", "5m", "27:windows-partial"},
		"before it":         {"unique: {by: id, within: 1d}", "1m", "6 6 6 6:repeats-missed 6:repeats-missed"},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := newTroubled(t)
			w.damages.Store(false)
			text := troubledSpec(dismissal+c.source, "aggregates: {n: count()}, window: {grace: 1s, size: "+c.window+"}")
			w.play(0, 100, "t-bad")
			w.putFragile(100, 130)
			w.play(130, 200, "t-bad")
			w.WantLog(program.MustRun(w.World, text, program.KeepOpen), "dismissed-readable")

			w.damages.Store(true)
			w.play(200, 300, "t-bad")
			program.MustRun(w.World, text)
			w.wantResults("t-bad", c.want)
		}))
	}
}

// The offsets of the batch must not pass for records that compaction has removed.
func TestDismissedBatchInACompactedTopic(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newTroubled(t)
		if err := w.Fake.DeleteTopic("t-bad"); err != nil {
			t.Fatal(err)
		}
		w.Create("t-bad", map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": world.DaysMS(7)})
		w.play(0, 100, "t-bad")
		w.putFragile(100, 130)
		w.play(130, 240, "t-bad")
		program.MustRun(w.World, troubledSpec(dismissal, countPerMinute))
		w.wantResults("t-bad", "6 4:windows-partial 5:windows-partial 6")
	})
}
