package supervisor_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

const (
	firstStage  = "pipelines: {seconds: {source: {topics: [wells], format: json}, window: 1s, operations: [max], min_sample_size: 1, sink: {topic: seconds, format: json}}}"
	secondStage = "pipelines: {tens: {source: {topics: [seconds], format: json, fields: [max_n]}, window: 10s, operations: [max], min_sample_size: 1, sink: {topic: tens, format: json}}}"
)

// Under --until-end, a pipeline begins when the one has ended whose results it reads. If these are
// not there yet, it has nothing to do.
func TestStagesUntilEnd(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"wells": 1})
	w.PutTexts("wells", 0, world.Epoch, `{"n":1}`, `{"n":7}`)
	first, second := testkit.Parsed(t, firstStage), testkit.Parsed(t, secondStage)
	run := func(plans ...*planner.Plan) error {
		ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
		defer cancel()
		cfg := program.Config(w, "w")
		cfg.UntilEnd, cfg.CloseOpen, cfg.Registries = true, true, nil
		cfg.Writers = []*planner.Plan{first, second}
		_, err := kafka.Run(ctx, cfg, plans)
		return err
	}
	if err := run(second); err != nil {
		t.Errorf("before the first stage: %v", err)
	}
	broken := testkit.Parsed(t, strings.Replace(firstStage, "wells", "nosuch", 1))
	if err := run(second, broken); err == nil || !strings.Contains(err.Error(), "pipeline tens: it was not started") {
		t.Errorf("after a stage that has failed: %v", err)
	}
	if err := run(second, first); err != nil {
		t.Errorf("both stages: %v", err)
	}
	if got := w.Texts("tens"); len(got) != 1 || !strings.Contains(got[0], `"max_max_n":7`) {
		t.Errorf("the second stage wrote %q", got)
	}
}

// The sink of the first stage begins with a recent result, and its history was backfilled after that. So the limit of
// --max-lateness lies at its very first offset.
func TestMaxLatenessCutsOffNoStage(t *testing.T) {
	world.RunBeside(t)
	w := world.New(t, 1, map[string]int32{"wells": 1})
	old := time.Now().Add(-5 * time.Hour).Truncate(time.Minute)
	recent := old.Add(3 * time.Hour)
	w.PutTexts("wells", 0, old, `{"n":7}`)
	w.PutTexts("wells", 0, recent, `{"n":1}`)
	backfillMinute := func(text string, from time.Time) {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
		defer cancel()
		request := backfill.Request{From: from, To: from.Add(time.Minute), Mode: backfill.OnlyMissing, Lateness: time.Hour}
		reports, err := supervisor.Backfill(ctx, program.Config(w, "w"), []*planner.Plan{testkit.Parsed(t, text)}, request)
		if err != nil || reports[0].Written != 1 {
			t.Fatalf("%+v, %v; want one result", reports, err)
		}
	}
	backfillMinute(firstStage, recent)
	backfillMinute(firstStage, old)
	backfillMinute(secondStage, old)
	if got := w.Texts("tens"); len(got) != 1 || !strings.Contains(got[0], `"max_max_n":7`) {
		t.Errorf("the second stage wrote %q", got)
	}
}
