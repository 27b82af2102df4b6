package backfill_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// These tests check that the backfill of a later stage counts neither the leftovers of an earlier one, nor the results
// that were withdrawn.

// laterStage returns a spec that adds up the results in a topic, and writes to a topic with the pipeline's name.
func laterStage(name, source, fields string) string {
	return fmt.Sprintf(`pipelines: {%[1]s: {source: {topics: %s, format: json}, %s,
  aggregates: {v: "sum(v)"}, sink: {topic: %[1]s, partitions: 1}}}`, name, source, fields)
}

// backfillStages backfills several specs with one call. It returns how many records it has written, and its log.
func backfillStages(w *world.World, request backfill.Request, texts ...string) (written int64, log string) {
	w.T.Helper()
	var plans []*planner.Plan
	for _, text := range texts {
		plans = append(plans, testkit.Parsed(w.T, text))
	}
	var logged bytes.Buffer
	cfg := program.Config(w, "")
	cfg.Registries = nil
	cfg.Log = slog.New(slog.NewTextHandler(&logged, nil))
	request.To = time.Now()
	reports, err := supervisor.Backfill(w.T.Context(), cfg, plans, request)
	if err != nil {
		w.T.Fatalf("%v\n%s", err, &logged)
	}
	for _, report := range reports {
		written += report.Written + report.Revised + report.Withdrawn
	}
	return written, logged.String()
}

const leftAsTheyAre = "an earlier stage has leftover results"

// Under top, a late record makes a leftover without any change of the spec, which the sink alone does not show.
func TestThreeStagesAfterANewWinner(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		stages := []string{
			world.Grouped("id", "1h", ", top: {n: 1, by: v}"),
			laterStage("halves", "out", "group_by: id, window: 12h"),
			laterStage("days", "halves", "window: 1d"),
		}
		w := hourlyWorld(t, 1)
		w.PutOne("t1", world.OnApril(1, 13))
		backfillStages(w, overwriting, stages...)
		wantSum(w, "days", 2)

		w.PutTexts("t1", 0, world.OnApril(1, 0), `{"id":"b","x":10}`)
		w.PutOne("t1", world.OnApril(1, 13))
		_, log := backfillStages(w, overwriting, stages...)
		w.WantLog(log, leftAsTheyAre, "--withdraw")
		wantStanding(w, "halves", "a 0-12", "a 12-24")
		wantSum(w, "halves", 3)
		wantSum(w, "days", 2)

		backfillStages(w, withdrawing, stages...)
		wantStanding(w, "halves", "a 12-24", "b 0-12")
		wantSum(w, "days", 12)
		if written, log := backfillStages(w, withdrawing, stages...); written > 0 {
			t.Errorf("a second backfill has written %d records:\n%s", written, log)
		}
	})
}

func TestSecondStageInALaterCommand(t *testing.T) {
	days := laterStage("days", "out", "window: 1d")
	changes := map[string]string{"other groups": world.Grouped("site", "1h", ""), "another size": world.Grouped("id", "6h", "")}
	for name, changed := range changes {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := hourlyWorld(t, 6)
			program.MustRun(w, world.Grouped("id", "1h", ""))
			program.WantBackfill(w, days, overwriting, 1, 0)

			w.PutOne("t1", world.OnApril(1, 0))
			program.MustBackfill(w, changed, overwriting)
			w.WantLog(program.WantBackfill(w, days, withdrawing, 0, 0), leftAsTheyAre)
			wantSum(w, "days", 6)

			program.WantBackfill(w, changed, withdrawing, 0, 6)
			program.WantBackfill(w, days, overwriting, 1, 0)
			wantSum(w, "days", 7)
			program.WantBackfill(w, days, overwriting, 0, 0)
		}))
	}
	t.Run("the filter leaves the leftovers out", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		program.MustBackfill(w, world.Grouped("site", "1h", ""), overwriting)
		program.WantBackfill(w, laterStage("days", `out, where: 'site == "s"'`, "window: 1d"), overwriting, 1, 0)
		wantSum(w, "days", 2)
	}))
	t.Run("all inputs of a window are withdrawn", world.Virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		backfillStages(w, overwriting, world.Grouped("id", "1h", ""), days)
		program.WantBackfill(w, world.Grouped("id", "1h", ", having: v > 1"), withdrawing, 0, 2)
		program.WantBackfill(w, days, withdrawing, 0, 1)
		wantStanding(w, "days")
	}))
	t.Run("a revision", world.Virtually(func(t *testing.T) {
		revised := laterStage("days", "out", "window: 1d, updates: {revise: 90d}")
		w := hourlyWorld(t, 2)
		program.MustRun(w, world.Grouped("id", "1h", ""))
		program.MustRun(w, revised)
		program.MustBackfill(w, world.Grouped("site", "1h", ""), overwriting)
		w.WantLog(program.MustRun(w, revised), leftAsTheyAre)
		wantSum(w, "days-updates", 2)

		w.PutOne("t1", world.OnApril(1, 0))
		program.MustBackfill(w, world.Grouped("site", "1h", ""), withdrawing)
		program.MustRun(w, revised)
		wantSum(w, "days-updates", 3)
	}))
}
