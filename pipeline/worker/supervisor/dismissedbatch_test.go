package supervisor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

const dismissal = "dismiss: t-bad/0/10, "

// The batch has the records of the seconds 100, 110 and 120. The worker is restarted while its windows are open, and
// again when only deduplication can still need it.
func TestDismissedBatchCostsOnlyItsRecords(t *testing.T) {
	const minutes, partial = "window: {size: 1m, grace: 1s}, ", ":windows-partial"
	for name, c := range map[string]struct{ source, settings, want string }{
		"sums":     {"", countPerMinute, "6 4" + partial + " 5" + partial + " 6 6"},
		"unique":   {"unique: {by: id, within: 1d}", countPerMinute, "6 4" + partial + " 5" + partial + " 6 6"},
		"counters": {"", minutes + "aggregates: {n: increase(total)}", "50 40:bad-records" + partial + " 80:bad-records" + partial + " 60 60"},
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
			_, _, err := program.Backfill(w.World, troubledSpec(c.source, c.settings), backfill.Request{From: w.start, Mode: backfill.Overwrite})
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
			w.wantAgreement(text, c.want)
		}))
	}
}

// wantAgreement checks that an audit and a backfill find the results that the worker has written for t-bad.
func (w *troubled) wantAgreement(text, want string) {
	w.T.Helper()
	time.Sleep(10 * time.Minute)
	summary, log := program.Audit(w.World, text, w.start, w.start.Add(6*time.Minute))
	wantOnlyEqual(w.T, summary, len(strings.Fields(want)), log)
	program.MustBackfill(w.World, strings.Replace(text, "out-", "out-again-", 1), backfill.Request{From: w.start})
	w.wantResults("again-t-bad", want)
}

// wantOnlyEqual checks that an audit has found a number of results, which are all equal.
func wantOnlyEqual(t *testing.T, summary *audit.Summary, want int, log string) {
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
		w.compactBadTopic()
		w.play(0, 100, "t-bad")
		w.putFragile(100, 130)
		w.play(130, 240, "t-bad")
		program.MustRun(w.World, troubledSpec(dismissal, countPerMinute))
		w.wantResults("t-bad", "6 4:windows-partial 5:windows-partial 6")
	})
}

// The counter is silent from the batch until the second 250, whose window gets the growth since 90 instead of since 110.
func TestCounterThatIsSilentAfterADismissedBatch(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const want = "50 40:bad-records:windows-partial 200:bad-records 20"
		text := troubledSpec(dismissal, "window: {size: 1m, grace: 1s}, aggregates: {n: increase(total)}")
		w := newTroubled(t)
		w.play(0, 100, "t-bad")
		time.Sleep(30 * time.Second)
		w.putFragile(100, 120)
		time.Sleep(time.Minute)
		program.MustRun(w.World, text)
		w.play(250, 320, "t-bad")
		time.Sleep(time.Minute)
		program.MustRun(w.World, text)
		w.wantResults("t-bad", want)
		w.wantAgreement(text, want)
	})
}

// Each minute is a span. Those after the first are declared at once, or only when the worker has looked past the batch.
func TestDismissedBatchInSpans(t *testing.T) {
	for name, declaredFirst := range map[string]int{"declared": 4, "held back": 1} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			const want = "6 4:windows-partial 5:windows-partial 6"
			text := troubledSpec(dismissal, "window: {from: reports, start: from, end: to, grace: 1s, wait: 1h}, aggregates: {n: count()}")
			w := newTroubled(t)
			w.Create("reports", nil)
			declare := func(from, to int) {
				for minute := from; minute < to; minute++ {
					start := w.start.Unix() + int64(60*minute)
					w.PutTexts("reports", 0, time.Now(), fmt.Sprintf(`{"from": %d, "to": %d}`, start, start+60))
				}
			}
			w.play(0, 100, "t-bad")
			w.putFragile(100, 130)
			w.play(130, 260, "t-bad")
			declare(0, declaredFirst)
			program.MustRun(w.World, text, program.KeepOpen)
			declare(declaredFirst, 4)
			program.MustRun(w.World, text)
			w.wantResults("t-bad", want)
			w.wantAgreement(text, want)
		}))
	}
}

// The batch has late records of the first two minutes. A later record makes a revision read past it again.
func TestDismissedBatchOfLateRecordsIsRevised(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const partial = ":windows-partial"
		text := troubledSpec("dismiss: t-bad/0/20", countPerMinute+", updates: {topic: '{sink}-updates', revise: 1h}")
		w := newTroubled(t)
		w.play(0, 200, "t-bad")
		program.MustRun(w.World, text, program.KeepOpen)
		w.putFragile(40, 80)
		w.play(200, 250, "t-bad")
		program.MustRun(w.World, text, program.KeepOpen)
		want := "6 6 6 6" + partial + " 6" + partial + " 6" + partial
		w.wantResults("t-bad-updates", want)

		w.PutTexts("t-bad", 0, w.start.Add(5*time.Second), meterReading(5))
		program.MustRun(w.World, text, program.KeepOpen)
		w.wantResults("t-bad-updates", want+" 7"+partial)

		time.Sleep(10 * time.Minute)
		summary, log := program.Audit(w.World, text, w.start, w.start.Add(3*time.Minute))
		wantOnlyEqual(t, summary, 3, log)
	})
}

// One shard of the first stage has written seven minutes when the other catches up, and the damaged batch has the second to the
// fourth minute of that one. The second stage has such a backlog that it reads ahead to close its windows early.
func TestDismissedBatchInTheSourceOfASecondStage(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const first = "pipelines: {p: {source: {topics: wide, format: json}, sink: parts, shard: partition, " +
			"group_by: [$partition, device], " + countPerMinute + "}}"
		const second = "pipelines: {q: {source: {topics: parts, format: json, %s}, sink: out-total, window: 1m, aggregates: {n: sum(n)}}}"
		w := newTroubled(t)
		if err := w.Fake.CreateTopic("wide", 2, nil); err != nil {
			t.Fatal(err)
		}
		w.Create("parts", nil)
		w.damages.Store(false) // The first stage has to read the marked records.
		time.Sleep(10 * time.Minute)
		aggregate := func(partition int32, from, to int, devices ...string) {
			for minute := from; minute < to; minute++ {
				w.PutTexts("wide", partition, w.start.Add(time.Duration(minute)*time.Minute), devices...)
			}
			program.MustRun(w.World, first)
		}
		var many []string
		for i := range 150 {
			many = append(many, fmt.Sprintf(`{"device": "d%d"}`, i))
		}
		aggregate(1, 0, 1, many[0])
		aggregate(0, 0, 7, many...)
		aggregate(1, 1, 4, `{"device": "FRAGILE"}`)
		aggregate(1, 4, 7, many[0])
		w.damages.Store(true)

		runBoth := func(source string) (problems string) {
			p := program.Launch(w.World, func(c *kafka.Config) { c.Registries = nil },
				testkit.Parsed(t, first), testkit.Parsed(t, fmt.Sprintf(second, source)))
			defer p.Stop()
			time.Sleep(5 * time.Second)
			return p.ProblemsOf("q")
		}
		_, advice, _ := strings.Cut(runBoth(""), "To go on without its 3 records, add ")
		position, _, _ := strings.Cut(advice, " ")
		runBoth("dismiss: " + position)
		const partial = ":windows-partial "
		want := strings.TrimSpace("151 " + strings.Repeat("150"+partial, 3) + strings.Repeat("151"+partial, 3))
		w.wantResults("total", want)

		again := strings.Replace(fmt.Sprintf(second, "dismiss: "+position), "out-", "out-again-", 1)
		program.MustBackfill(w.World, again, backfill.Request{From: w.start}, func(c *kafka.Config) { c.CompleteFrom = &w.start })
		w.wantResults("again-total", want)
	})
}
