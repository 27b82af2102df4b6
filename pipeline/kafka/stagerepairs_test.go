package kafka

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
)

// These tests repair a first stage of hours in unusual circumstances, and check what becomes of a second stage of days.

var daysOfOut = laterStage("days", "out", "window: 1d")

// loading adds the pipelines of some specs to those that are loaded, as --only does with those that it does not select.
func (w *world) loading(texts ...string) func(*Config) {
	var plans []*planner.Plan
	for _, text := range texts {
		plans = append(plans, testkit.Parsed(w.t, text))
	}
	return func(c *Config) { c.Writers = plans }
}

func (w *world) growTo(topic string, partitions int) {
	w.t.Helper()
	if _, err := kadm.NewClient(w.client).UpdatePartitions(w.t.Context(), partitions, topic); err != nil {
		w.t.Fatal(err)
	}
}

func TestWithdrawKeepsResultsOfRejectedRecords(t *testing.T) {
	const keptForRejections = "in windows with rejected records"
	byID, bySite := grouped("id", "1h", ""), grouped("site", "1h", "")
	within := strings.Replace(byID, "format: json", "format: json, within: p", 1)
	const readable = `{"id":"a","x":1,"p":{"id":"a","x":1}}`

	t.Run("no record of a window can be read", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.putTexts("t1", 0, onApril(1, 1), readable)
		w.mustRun(byID)
		_, log := w.backfillStages(withdrawing, within, daysOfOut)
		w.wantLog(log, keptForRejections)
		w.wantStanding("out", "a 0-1", "a 1-2")
		w.wantSum("days", 2)
		w.wantBackfill(within, withdrawing, 0, 0, completeFrom(onApril(1, 0)))
	}))
	t.Run("a group cannot be read in a window with an old bad record", virtually(func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, onApril(1, 0), readable, `{"id":"b","x":1}`, `not JSON`)
		w.mustRun(byID)
		w.wantLog(w.wantBackfill(within, withdrawing, 1, 0), keptForRejections)
		w.wantLog(w.wantBackfill(within, withdrawing, 0, 0), keptForRejections)
	}))
	t.Run("a group exceeds max_groups", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"b","x":1}`)
		w.mustRun(byID)
		w.wantLog(w.wantBackfill(grouped("id", "1h", ", max_groups: 1"), withdrawing, 1, 0), keptForRejections)
		w.wantLog(w.wantBackfill(grouped("id", "1h", ", max_groups: 1, having: v > 1"), withdrawing, 0, 0), keptForRejections)
	}))
	t.Run("an old bad record does not keep leftovers", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"b","site":"s","x":1}`, `not JSON`)
		w.mustRun(byID)
		w.mustBackfill(laterStage("days", "out", "group_by: id, window: 1d"), overwriting)
		w.wantBackfill(bySite, overwriting, 1, 0)
		w.backfillStages(withdrawing, bySite, laterStage("days", "out", "group_by: site, window: 1d"))
		w.wantStanding("out", "s 0-1")
		w.wantStanding("days", "s 0-24")
	}))
	t.Run("--complete-from accepts a lower total beside an old bad record", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"b","x":1}`, `not JSON`)
		w.mustRun(byID)
		onlyA := strings.Replace(byID, "format: json", `format: json, where: 'id == "a"'`, 1)
		w.wantBackfill(onlyA, withdrawing, 1, 0)
		w.wantBackfill(onlyA, withdrawing, 0, 1, completeFrom(onApril(1, 0)))
	}))
}

func TestSecondStageAfterARename(t *testing.T) {
	renamed := strings.NewReplacer("{p:", "{hourly:").Replace
	byID := grouped("id", "1h", "")
	twoTopics := strings.NewReplacer("group_by: id, ", "", "topics: t1", "topics: [t1, t2]").Replace(byID)
	for name, text := range map[string]string{"with groups": byID, "with the id as the key": twoTopics} {
		t.Run(name, virtually(func(t *testing.T) {
			w := hourlyWorld(t, 2)
			w.create("t2", nil)
			w.mustRun(text)
			w.putOne("t1", onApril(1, 0))
			w.backfillStages(withdrawing, renamed(text), daysOfOut)
			w.wantSum("days", 3)
			w.wantBackfill(daysOfOut, overwriting, 0, 0)
		}))
	}
	// The predecessor has a leftover in the first hour, beside a new result, or in the second, which has none.
	for name, hour := range map[string]int{"leftovers beside new results": 0, "leftovers without new results": 1} {
		t.Run(name, virtually(func(t *testing.T) {
			w := hourlyWorld(t, 1)
			w.putTexts("t1", 0, onApril(1, hour), `{"id":"b","x":1}`)
			w.mustRun(byID)
			onlyA := strings.Replace(byID, "format: json", `format: json, where: 'id == "a"'`, 1)
			_, log := w.backfillStages(withdrawing, renamed(onlyA), daysOfOut)
			w.wantLog(log, leftAsTheyAre, "`id: p`")
			w.wantStanding("days")

			w.backfillStages(withdrawing, onlyA, daysOfOut)
			w.wantSum("days", 1)
			w.backfillStages(withdrawing, renamed(onlyA), daysOfOut)
			w.wantSum("days", 1)
		}))
	}
	t.Run("two pipelines share the sink", virtually(func(t *testing.T) {
		other := strings.NewReplacer("{p:", "{other:", "t1", "t2").Replace(byID)
		w := hourlyWorld(t, 1)
		w.create("t2", nil)
		w.putOne("t2", onApril(1, 0))
		w.mustRun(byID)
		w.mustRun(other)
		w.backfillStages(overwriting, byID, daysOfOut)
		w.wantWarnings("days", "1: 2 windows-uncertain")
	}))
	t.Run("a pipeline fills its gap in a shared sink that has lost records", virtually(func(t *testing.T) {
		other := strings.NewReplacer("{p:", "{other:", "t1", "t2").Replace(byID)
		w := newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.putOne("t1", onApril(1, 2))
		w.putEvery("t2", onApril(1, -72), 36*time.Hour, 3)
		w.putOne("t2", onApril(1, 2))
		w.mustRun(other)
		w.mustRun(byID)
		w.deleteBefore("out", 1)
		w.putOne("t1", onApril(1, 0))
		w.mustBackfill(byID, overwriting)
		request := overwriting
		request.From = onApril(1, 0)
		w.mustBackfill(daysOfOut, request, completeFrom(onApril(1, 0)))
		w.wantSum("days", 4)
	}))
}

// withoutTimeOfWriting makes a client write results as the releases before 0.6.0 do.
type withoutTimeOfWriting struct{}

func (withoutTimeOfWriting) OnProduceRecordBuffered(r *kgo.Record) {
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderWritten })
}

func TestSecondStageAfterTheSinkHasGrown(t *testing.T) {
	// As the sink grows from 3 partitions to 4, some of these six groups move to a lower one.
	putAll := func(w *world) {
		for _, id := range "ABCDEF" {
			w.putTexts("t1", 0, onApril(1, 0), `{"id":"`+string(id)+`","x":1}`)
		}
	}
	single := strings.Replace(grouped("id", "1h", ", updates: {every: 1m}"), "partitions: 1", "partitions: 3", 1)
	double := strings.Replace(single, "sum(x)", "2 * sum(x)", 1)
	grown := func(t *testing.T) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		putAll(w)
		w.mustBackfill(single, overwriting)
		w.growTo("out", 4)
		w.growTo("out-updates", 4)
		return w
	}
	t.Run("late records", virtually(func(t *testing.T) {
		w := grown(t)
		putAll(w)
		w.mustBackfill(single, overwriting)
		w.growTo("out", 5)
		w.backfillStages(overwriting, single, daysOfOut)
		w.wantSum("days", 12)
		w.wantWarnings("days", "1: 6")
	}))
	t.Run("another spec, and back", virtually(func(t *testing.T) {
		w := grown(t)
		w.backfillStages(overwriting, double, daysOfOut)
		w.wantSum("days", 12)
		w.wantBackfill(double, overwriting, 0, 0)
		if report, _, _ := w.backfill(single, overwriting); report.Written != 6 || report.Revised != 6 {
			t.Errorf("got %+v, want 6 results in each topic", report)
		}
		w.mustBackfill(daysOfOut, overwriting)
		w.wantSum("days", 6)
	}))
	grownTwice := func(t *testing.T, flags ...func(*Config)) *world {
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"A","x":6}`)
		w.mustBackfill(single, overwriting, flags...)
		w.growTo("out", 4)
		w.mustBackfill(double, overwriting, flags...)
		w.growTo("out", 23)
		w.mustBackfill(daysOfOut, overwriting, completeFrom(onApril(1, 0)))
		return w
	}
	t.Run("only the time of writing shows which version is the last", virtually(func(t *testing.T) {
		w := grownTwice(t)
		w.wantSum("days", 12)
		w.wantWarnings("days", "1: 1")
	}))
	t.Run("nothing shows which version is the last", virtually(func(t *testing.T) {
		w := grownTwice(t, func(cfg *Config) { cfg.Options = append(cfg.Options, kgo.WithHooks(withoutTimeOfWriting{})) })
		w.wantWarnings("days", "1: 1 windows-uncertain")
		w.backfillStages(overwriting, double, daysOfOut)
		w.wantSum("days", 12)
		w.wantWarnings("days", "1: 1")
	}))
}

func TestRevisionLeavesAWindowThatHasLostAGroup(t *testing.T) {
	const advice = "--overwrite --withdraw"
	byID := grouped("id", "1h", "")
	revised := laterStage("days", "out", "group_by: id, window: 1d, updates: {revise: 90d}")
	byPartition := laterStage("days", "out", "group_by: [id, $partition], shard: partition, window: 1d, updates: {revise: 90d}")
	for name, days := range map[string]string{"one shard": revised, "a shard for each partition": byPartition} {
		t.Run(name, virtually(func(t *testing.T) {
			w := hourlyWorld(t, 1)
			w.putTexts("t1", 0, onApril(1, 0), `{"id":"b","x":1}`)
			w.mustRun(byID)
			w.mustRun(days)
			merged := strings.NewReplacer("sum(x)", "2 * sum(x)", "format: json", `format: json, where: 'id == "a"'`)
			w.mustBackfill(merged.Replace(byID), withdrawing)
			w.wantLog(w.mustRun(days), "not revised", advice)
			w.wantSum("days-updates", 2)

			w.wantBackfill(days, withdrawing, 1, 1)
			w.wantSum("days-updates", 2)
		}))
	}
	t.Run("no group is left", virtually(func(t *testing.T) {
		days := strings.Replace(revised, "format: json", "format: json, where: v < 2", 1)
		w := hourlyWorld(t, 1)
		w.mustRun(byID)
		w.mustRun(days)
		w.mustBackfill(grouped("id", "1h", ", having: v > 1"), withdrawing)
		w.putTexts("t1", 0, onApril(1, 0), `{"id":"b","x":5}`)
		w.mustBackfill(grouped("id", "1h", ", having: v > 1"), withdrawing)
		w.wantLog(w.mustRun(days), "not revised", advice)
	}))
}

// The key of a result without groups is the name of its topic, until a second topic shares the sink.
func TestResultWithAFormerKeyIsALeftover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ungrouped := strings.Replace(grouped("id", "1h", ", updates: {every: 1m}"), "group_by: id, ", "", 1)
		w := hourlyWorld(t, 1)
		w.create("t2", nil)
		w.putOne("t2", onApril(1, 0))
		w.mustRun(strings.Replace(ungrouped, "topic: out", `topic: "{topic}-out"`, 1))
		w.wantStanding("t1-out", "t1 0-1")

		both := strings.NewReplacer("topics: t1", "topics: [t1, t2]", "topic: out", "topic: t1-out").Replace(ungrouped)
		days := laterStage("days", "t1-out", "window: 1d")
		w.backfillStages(withdrawing, both, days)
		w.wantStanding("t1-out", "p 0-1")
		w.wantStanding("t1-out-updates", "p 0-1")
		w.wantSum("days", 2)
		if written, log := w.backfillStages(withdrawing, both, days); written > 0 {
			t.Errorf("a second backfill has written %d records:\n%s", written, log)
		}
	})
}

func TestHeldWindowThatFailsHaving(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		days := laterStage("days", "out", "window: 1d, having: v < 3")
		third := laterStage("third", "days", "window: 1d")
		w := hourlyWorld(t, 2)
		w.mustRun(grouped("id", "1h", ""))
		w.mustBackfill(days, overwriting)
		w.mustBackfill(grouped("site", "1h", ""), overwriting)

		report, log, _ := w.backfill(days, overwriting)
		w.wantLog(log, leftAsTheyAre)
		if !strings.Contains(report.LeftOut, "leftover") {
			t.Errorf("the report says %q", report.LeftOut)
		}
		w.backfillStages(overwriting, days, third)
		w.wantStanding("third")
	})
}

func TestCompleteFromClearsSkippedHoursOnlyWithTheirBackfill(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hours := grouped("id", "1h", ", start: "+onApril(1, 12).Format(time.RFC3339))
		w := hourlyWorld(t, 2)
		w.putOne("t1", onApril(1, 12))
		w.putOne("t1", onApril(2, 1))
		w.mustRun(hours)
		vouched := completeFrom(onApril(1, 0))
		request := overwriting
		request.To = onApril(2, 0)
		w.mustBackfill(daysOfOut, request, vouched, w.loading(hours, daysOfOut))
		w.wantWarnings("days", "1: 1 windows-partial")

		cfg := w.config("")
		cfg.Registries = nil
		vouched(&cfg)
		plans := []*planner.Plan{testkit.Parsed(t, hours), testkit.Parsed(t, daysOfOut)}
		if _, err := Backfill(t.Context(), cfg, plans, request); err != nil {
			t.Fatal(err)
		}
		w.wantWarnings("days", "1: 3")
	})
}

func TestMessagesOfBackfilledStages(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		hours := grouped("id", "1h", "")
		w := newWorld(t, 1, map[string]int32{"t1": 1})
		w.putOne("t1", onApril(1, 12))
		log := w.mustBackfill(hours, overwriting, w.loading(hours, daysOfOut))
		w.wantLog(log, "Backfill that pipeline with --overwrite")

		log = w.mustBackfill(daysOfOut, overwriting)
		w.wantLog(log, "start-estimated", "where an earlier stage began")
		w.wantNoLog(log, "The source has lost records")

		w.putOne("t1", onApril(1, 12))
		_, log = w.backfillStages(overwriting, hours, daysOfOut)
		w.wantLog(log, "This command backfills that pipeline too")
	})
}
