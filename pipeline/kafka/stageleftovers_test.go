package kafka

import (
	"bytes"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// These tests check that the backfill of a later stage counts neither the leftovers of an earlier one, nor the results
// that were withdrawn.

// laterStage returns a spec that adds up the results in a topic, and writes to a topic with the pipeline's name.
func laterStage(name, source, fields string) string {
	return fmt.Sprintf(`pipelines: {%[1]s: {source: {topics: %s, format: json}, %s,
  aggregates: {v: "sum(v)"}, sink: {topic: %[1]s, partitions: 1}}}`, name, source, fields)
}

// backfillStages backfills several specs with one call. It returns how many records it has written, and its log.
func (w *world) backfillStages(request BackfillRequest, texts ...string) (written int64, log string) {
	w.t.Helper()
	var plans []*planner.Plan
	for _, text := range texts {
		plans = append(plans, testkit.Parsed(w.t, text))
	}
	var logged bytes.Buffer
	cfg := w.config("")
	cfg.Registries = nil
	cfg.Log = slog.New(slog.NewTextHandler(&logged, nil))
	request.To = time.Now()
	reports, err := Backfill(w.t.Context(), cfg, plans, request)
	if err != nil {
		w.t.Fatalf("%v\n%s", err, &logged)
	}
	for _, report := range reports {
		written += report.Written + report.Revised + report.Withdrawn
	}
	return written, logged.String()
}

const leftAsTheyAre = "an earlier stage has leftover results"

// Under top, a late record makes a leftover without any change of the spec, which the sink alone does not show.
func TestThreeStagesAfterANewWinner(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stages := []string{
			grouped("id", "1h", ", top: {n: 1, by: v}"),
			laterStage("halves", "out", "group_by: id, window: 12h"),
			laterStage("days", "halves", "window: 1d"),
		}
		w := hourlyWorld(t, 1)
		w.putOne("t1", onApril(1, 13))
		w.backfillStages(overwriting, stages...)
		w.wantSum("days", 2)

		w.putTexts("t1", 0, onApril(1, 0), `{"id":"b","x":10}`)
		w.putOne("t1", onApril(1, 13))
		_, log := w.backfillStages(overwriting, stages...)
		w.wantLog(log, leftAsTheyAre, "--withdraw")
		w.wantStanding("halves", "a 0-12", "a 12-24")
		w.wantSum("halves", 3)
		w.wantSum("days", 2)

		w.backfillStages(withdrawing, stages...)
		w.wantStanding("halves", "a 12-24", "b 0-12")
		w.wantSum("days", 12)
		if written, log := w.backfillStages(withdrawing, stages...); written > 0 {
			t.Errorf("a second backfill has written %d records:\n%s", written, log)
		}
	})
}

func TestSecondStageInALaterCommand(t *testing.T) {
	days := laterStage("days", "out", "window: 1d")
	changes := map[string]string{"other groups": grouped("site", "1h", ""), "another size": grouped("id", "6h", "")}
	for name, changed := range changes {
		t.Run(name, virtually(func(t *testing.T) {
			w := hourlyWorld(t, 6)
			w.mustRun(grouped("id", "1h", ""))
			w.wantBackfill(days, overwriting, 1, 0)

			w.putOne("t1", onApril(1, 0))
			w.mustBackfill(changed, overwriting)
			w.wantLog(w.wantBackfill(days, withdrawing, 0, 0), leftAsTheyAre)
			w.wantSum("days", 6)

			w.wantBackfill(changed, withdrawing, 0, 6)
			w.wantBackfill(days, overwriting, 1, 0)
			w.wantSum("days", 7)
			w.wantBackfill(days, overwriting, 0, 0)
		}))
	}
	t.Run("the filter leaves the leftovers out", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		w.mustRun(grouped("id", "1h", ""))
		w.mustBackfill(grouped("site", "1h", ""), overwriting)
		w.wantBackfill(laterStage("days", `out, where: 'site == "s"'`, "window: 1d"), overwriting, 1, 0)
		w.wantSum("days", 2)
	}))
	t.Run("all inputs of a window are withdrawn", virtually(func(t *testing.T) {
		w := hourlyWorld(t, 2)
		w.backfillStages(overwriting, grouped("id", "1h", ""), days)
		w.wantBackfill(grouped("id", "1h", ", having: v > 1"), withdrawing, 0, 2)
		w.wantBackfill(days, withdrawing, 0, 1)
		w.wantStanding("days")
	}))
	t.Run("a revision", virtually(func(t *testing.T) {
		revised := laterStage("days", "out", "window: 1d, updates: {revise: 90d}")
		w := hourlyWorld(t, 2)
		w.mustRun(grouped("id", "1h", ""))
		w.mustRun(revised)
		w.mustBackfill(grouped("site", "1h", ""), overwriting)
		w.wantLog(w.mustRun(revised), leftAsTheyAre)
		w.wantSum("days-updates", 2)

		w.putOne("t1", onApril(1, 0))
		w.mustBackfill(grouped("site", "1h", ""), withdrawing)
		w.mustRun(revised)
		w.wantSum("days-updates", 3)
	}))
}
