package backfill_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests repair a first stage of hours in unusual circumstances, and check what becomes of a second stage of days.

var daysOfOut = laterStage("days", "out", "window: 1d")

// loading adds the pipelines of some specs to those that are loaded, as --only does with those that it does not select.
func loading(w *world.World, texts ...string) func(*kafka.Config) {
	var plans []*planner.Plan
	for _, text := range texts {
		plans = append(plans, testkit.Parsed(w.T, text))
	}
	return func(c *kafka.Config) { c.Writers = plans }
}

func growTo(w *world.World, topic string, partitions int) {
	w.T.Helper()
	if _, err := kadm.NewClient(w.Client).UpdatePartitions(w.T.Context(), partitions, topic); err != nil {
		w.T.Fatal(err)
	}
}

func TestWithdrawKeepsResultsOfRejectedRecords(t *testing.T) {
	const keptForRejections = "in windows with rejected records"
	byID, bySite := world.Grouped("id", "1h", ""), world.Grouped("site", "1h", "")
	within := strings.Replace(byID, "format: json", "format: json, within: p", 1)
	const readable = `{"id":"a","x":1,"p":{"id":"a","x":1}}`

	t.Run("no record of a window can be read", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.PutTexts("t1", 0, world.OnApril(1, 1), readable)
		program.MustRun(w, byID)
		_, log := backfillStages(w, withdrawing, within, daysOfOut)
		w.WantLog(log, keptForRejections)
		wantStanding(w, "out", "a 0-1", "a 1-2")
		wantSum(w, "days", 2)
		program.WantBackfill(w, within, withdrawing, 0, 0, completeFrom(world.OnApril(1, 0)))
	}))
	t.Run("a group cannot be read in a window with an old bad record", world.Virtually(func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 0), readable, `{"id":"b","x":1}`, `not JSON`)
		program.MustRun(w, byID)
		w.WantLog(program.WantBackfill(w, within, withdrawing, 1, 0), keptForRejections)
		w.WantLog(program.WantBackfill(w, within, withdrawing, 0, 0), keptForRejections)
	}))
	t.Run("a group exceeds max_groups", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","x":1}`)
		program.MustRun(w, byID)
		w.WantLog(program.WantBackfill(w, world.Grouped("id", "1h", ", max_groups: 1"), withdrawing, 1, 0), keptForRejections)
		w.WantLog(program.WantBackfill(w, world.Grouped("id", "1h", ", max_groups: 1, having: v > 1"), withdrawing, 0, 0), keptForRejections)
	}))
	t.Run("an old bad record does not keep leftovers", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","site":"s","x":1}`, `not JSON`)
		program.MustRun(w, byID)
		program.MustBackfill(w, laterStage("days", "out", "group_by: id, window: 1d"), overwriting)
		program.WantBackfill(w, bySite, overwriting, 1, 0)
		backfillStages(w, withdrawing, bySite, laterStage("days", "out", "group_by: site, window: 1d"))
		wantStanding(w, "out", "s 0-1")
		wantStanding(w, "days", "s 0-24")
	}))
	t.Run("--complete-from accepts a lower total beside an old bad record", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 1)
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","x":1}`, `not JSON`)
		program.MustRun(w, byID)
		onlyA := strings.Replace(byID, "format: json", `format: json, where: 'id == "a"'`, 1)
		program.WantBackfill(w, onlyA, withdrawing, 1, 0)
		program.WantBackfill(w, onlyA, withdrawing, 0, 1, completeFrom(world.OnApril(1, 0)))
	}))
}

func TestSecondStageAfterARename(t *testing.T) {
	renamed := strings.NewReplacer("{p:", "{hourly:").Replace
	byID := world.Grouped("id", "1h", "")
	twoTopics := strings.NewReplacer("group_by: id, ", "", "topics: t1", "topics: [t1, t2]").Replace(byID)
	for name, text := range map[string]string{"with groups": byID, "with the id as the key": twoTopics} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := hourlyWorld(t, 2)
			w.Create("t2", nil)
			program.MustRun(w, text)
			w.PutOne("t1", world.OnApril(1, 0))
			backfillStages(w, withdrawing, renamed(text), daysOfOut)
			wantSum(w, "days", 3)
			program.WantBackfill(w, daysOfOut, overwriting, 0, 0)
		}))
	}
	// The predecessor has a leftover in the first hour, beside a new result, or in the second, which has none.
	for name, hour := range map[string]int{"leftovers beside new results": 0, "leftovers without new results": 1} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := hourlyWorld(t, 1)
			w.PutTexts("t1", 0, world.OnApril(1, hour), `{"id":"b","x":1}`)
			program.MustRun(w, byID)
			onlyA := strings.Replace(byID, "format: json", `format: json, where: 'id == "a"'`, 1)
			_, log := backfillStages(w, withdrawing, renamed(onlyA), daysOfOut)
			w.WantLog(log, leftAsTheyAre, "`id: p`")
			wantStanding(w, "days")

			backfillStages(w, withdrawing, onlyA, daysOfOut)
			wantSum(w, "days", 1)
			backfillStages(w, withdrawing, renamed(onlyA), daysOfOut)
			wantSum(w, "days", 1)
		}))
	}
	t.Run("two pipelines share the sink", world.Virtually(func(t *testing.T) {
		other := strings.NewReplacer("{p:", "{other:", "t1", "t2").Replace(byID)
		w := hourlyWorld(t, 1)
		w.Create("t2", nil)
		w.PutOne("t2", world.OnApril(1, 0))
		program.MustRun(w, byID)
		program.MustRun(w, other)
		w.PutOne("t1", world.OnApril(1, 0))
		backfillStages(w, overwriting, byID, daysOfOut)
		w.WantWarnings("days", "1: 2 windows-uncertain")
	}))
	t.Run("a pipeline fills its gap in a shared sink that has lost records", world.Virtually(func(t *testing.T) {
		other := strings.NewReplacer("{p:", "{other:", "t1", "t2").Replace(byID)
		w := world.New(t, 1, map[string]int32{"t1": 1, "t2": 1})
		w.PutOne("t1", world.OnApril(1, 2))
		w.PutEvery("t2", world.OnApril(1, -72), 36*time.Hour, 3)
		w.PutOne("t2", world.OnApril(1, 2))
		program.MustRun(w, other)
		program.MustRun(w, byID)
		w.DeleteBefore("out", 1)
		w.PutOne("t1", world.OnApril(1, 0))
		program.MustBackfill(w, byID, overwriting)
		request := overwriting
		request.From = world.OnApril(1, 0)
		program.MustBackfill(w, daysOfOut, request, completeFrom(world.OnApril(1, 0)))
		wantSum(w, "days", 4)
	}))
}

// withoutTimeOfWriting makes a client write results as the releases before 0.6.0 do.
type withoutTimeOfWriting struct{}

func (withoutTimeOfWriting) OnProduceRecordBuffered(r *kgo.Record) {
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderWritten })
}

func TestSecondStageAfterTheSinkHasGrown(t *testing.T) {
	// As the sink grows from 3 partitions to 4, some of these six groups move to a lower one.
	putAll := func(w *world.World) {
		for _, id := range "ABCDEF" {
			w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"`+string(id)+`","x":1}`)
		}
	}
	single := strings.Replace(world.Grouped("id", "1h", ", updates: {every: 1m}"), "partitions: 1", "partitions: 3", 1)
	double := strings.Replace(single, "sum(x)", "2 * sum(x)", 1)
	grown := func(t *testing.T) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		putAll(w)
		program.MustBackfill(w, single, overwriting)
		growTo(w, "out", 4)
		growTo(w, "out-updates", 4)
		return w
	}
	t.Run("late records", world.Virtually(func(t *testing.T) {
		w := grown(t)
		putAll(w)
		program.MustBackfill(w, single, overwriting)
		growTo(w, "out", 5)
		backfillStages(w, overwriting, single, daysOfOut)
		wantSum(w, "days", 12)
		w.WantWarnings("days", "1: 6")
	}))
	t.Run("another spec, and back", world.Virtually(func(t *testing.T) {
		w := grown(t)
		backfillStages(w, overwriting, double, daysOfOut)
		wantSum(w, "days", 12)
		program.WantBackfill(w, double, overwriting, 0, 0)
		if report, _, _ := program.Backfill(w, single, overwriting); report.Written != 6 || report.Revised != 6 {
			t.Errorf("got %+v, want 6 results in each topic", report)
		}
		program.MustBackfill(w, daysOfOut, overwriting)
		wantSum(w, "days", 6)
	}))
	grownTwice := func(t *testing.T, flags ...func(*kafka.Config)) *world.World {
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"A","x":6}`)
		program.MustBackfill(w, single, overwriting, flags...)
		growTo(w, "out", 4)
		program.MustBackfill(w, double, overwriting, flags...)
		growTo(w, "out", 23)
		program.MustBackfill(w, daysOfOut, overwriting, completeFrom(world.OnApril(1, 0)))
		return w
	}
	t.Run("only the time of writing shows which version is the last", world.Virtually(func(t *testing.T) {
		w := grownTwice(t)
		wantSum(w, "days", 12)
		w.WantWarnings("days", "1: 1")
	}))
	t.Run("nothing shows which version is the last", world.Virtually(func(t *testing.T) {
		w := grownTwice(t, func(cfg *kafka.Config) { cfg.Options = append(cfg.Options, kgo.WithHooks(withoutTimeOfWriting{})) })
		w.WantWarnings("days", "1: 1 windows-uncertain")
		backfillStages(w, overwriting, double, daysOfOut)
		wantSum(w, "days", 12)
		w.WantWarnings("days", "1: 1")
	}))
}

func TestRevisionLeavesAWindowThatHasLostAGroup(t *testing.T) {
	const advice = "--overwrite --withdraw"
	byID := world.Grouped("id", "1h", "")
	revised := laterStage("days", "out", "group_by: id, window: 1d, updates: {revise: 90d}")
	byPartition := laterStage("days", "out", "group_by: [id, $partition], shard: partition, window: 1d, updates: {revise: 90d}")
	for name, days := range map[string]string{"one shard": revised, "a shard for each partition": byPartition} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := hourlyWorld(t, 1)
			w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","x":1}`)
			program.MustRun(w, byID)
			program.MustRun(w, days)
			merged := strings.NewReplacer("sum(x)", "2 * sum(x)", "format: json", `format: json, where: 'id == "a"'`)
			program.MustBackfill(w, merged.Replace(byID), withdrawing)
			w.WantLog(program.MustRun(w, days), "not revised", advice)
			wantSum(w, "days-updates", 2)

			program.WantBackfill(w, days, withdrawing, 1, 1)
			wantSum(w, "days-updates", 2)
		}))
	}
	t.Run("no group is left", world.Virtually(func(t *testing.T) {
		days := strings.Replace(revised, "format: json", "format: json, where: v < 2", 1)
		w := hourlyWorld(t, 1)
		program.MustRun(w, byID)
		program.MustRun(w, days)
		program.MustBackfill(w, world.Grouped("id", "1h", ", having: v > 1"), withdrawing)
		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","x":5}`)
		program.MustBackfill(w, world.Grouped("id", "1h", ", having: v > 1"), withdrawing)
		w.WantLog(program.MustRun(w, days), "not revised", advice)
	}))
}

// The key of a result without groups is the name of its topic, until a second topic shares the sink.
func TestResultWithAFormerKeyIsALeftover(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		ungrouped := strings.Replace(world.Grouped("id", "1h", ", updates: {every: 1m}"), "group_by: id, ", "", 1)
		w := hourlyWorld(t, 1)
		w.Create("t2", nil)
		w.PutOne("t2", world.OnApril(1, 0))
		program.MustRun(w, strings.Replace(ungrouped, "topic: out", `topic: "{topic}-out"`, 1))
		wantStanding(w, "t1-out", "t1 0-1")

		both := strings.NewReplacer("topics: t1", "topics: [t1, t2]", "topic: out", "topic: t1-out").Replace(ungrouped)
		days := laterStage("days", "t1-out", "window: 1d")
		backfillStages(w, withdrawing, both, days)
		wantStanding(w, "t1-out", "p 0-1")
		wantStanding(w, "t1-out-updates", "p 0-1")
		wantSum(w, "days", 2)
		if written, log := backfillStages(w, withdrawing, both, days); written > 0 {
			t.Errorf("a second backfill has written %d records:\n%s", written, log)
		}
	})
}

func TestHeldWindowThatFailsHaving(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		days := laterStage("days", "out", "window: 1d, having: v < 3")
		third := laterStage("third", "days", "window: 1d")
		w := hourlyWorld(t, 2)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		program.MustBackfill(w, days, overwriting)
		program.MustBackfill(w, world.Grouped("site", "1h", ""), overwriting)

		report, log, _ := program.Backfill(w, days, overwriting)
		w.WantLog(log, leftAsTheyAre)
		if !strings.Contains(report.LeftOut, "leftover") {
			t.Errorf("the report says %q", report.LeftOut)
		}
		backfillStages(w, overwriting, days, third)
		wantStanding(w, "third")
	})
}

func TestCompleteFromClearsSkippedHoursOnlyWithTheirBackfill(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		hours := world.Grouped("id", "1h", ", start: "+world.OnApril(1, 12).Format(time.RFC3339))
		w := hourlyWorld(t, 2)
		w.PutOne("t1", world.OnApril(1, 12))
		w.PutOne("t1", world.OnApril(2, 1))
		program.MustRun(w, hours)
		vouched := completeFrom(world.OnApril(1, 0))
		request := overwriting
		request.To = world.OnApril(2, 0)
		program.MustBackfill(w, daysOfOut, request, vouched, loading(w, hours, daysOfOut))
		w.WantWarnings("days", "1: 1 windows-partial")

		cfg := program.Config(w, "")
		cfg.Registries = nil
		vouched(&cfg)
		plans := []*planner.Plan{testkit.Parsed(t, hours), testkit.Parsed(t, daysOfOut)}
		if _, err := supervisor.Backfill(t.Context(), cfg, plans, request); err != nil {
			t.Fatal(err)
		}
		w.WantWarnings("days", "1: 3")
	})
}

func TestMessagesOfBackfilledStages(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		hours := world.Grouped("id", "1h", "")
		w := world.New(t, 1, map[string]int32{"t1": 1})
		w.PutOne("t1", world.OnApril(1, 12))
		log := program.MustBackfill(w, hours, overwriting, loading(w, hours, daysOfOut))
		w.WantLog(log, "Backfill that pipeline with --overwrite")

		log = program.MustBackfill(w, daysOfOut, overwriting)
		w.WantLog(log, "start-estimated", "where an earlier stage began")
		w.WantNoLog(log, "The source has lost records")

		w.PutOne("t1", world.OnApril(1, 12))
		_, log = backfillStages(w, overwriting, hours, daysOfOut)
		w.WantLog(log, "This command backfills that pipeline too")
	})
}
