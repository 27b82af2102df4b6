package backfill_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

const metersSpec = `pipelines: {m: {source: {topics: meters, format: json, where: '%s'}, group_by: meter, window: 6h,
	aggregates: {used: increase(kwh), kw: rate(kwh)}, sink: {topic: %s, config: {retention.ms: -1}}}}`

// meterWorld has a record with the readings of each hour, for 20 days. The last two days are backfilled.
type meterWorld struct {
	*world.World
	first time.Time
}

const meterHours, meterRange = 20 * 24, 18 * 24

func newMeterWorld(t *testing.T) meterWorld {
	w := meterWorld{World: world.New(t, 1, map[string]int32{"meters": 1}), first: time.Now().Add(-21 * 24 * time.Hour).Truncate(24 * time.Hour)}
	for h := range meterHours {
		kwh := map[string]float64{"healthy": 1000 + float64(h)*0.3, "idle": 77, "offline": 2000 + float64(h), "stuck": 3000 + float64(h), "new": 500 + float64(h)}
		if h > 3*24 && h < meterRange+7 {
			delete(kwh, "offline")
		}
		if h > 15*24 && h < meterRange+14 {
			kwh["stuck"] = 0
		}
		if h < meterRange+20 {
			delete(kwh, "new")
		}
		var lines []string
		for meter, v := range kwh {
			lines = append(lines, fmt.Sprintf(`{"meter": %q, "kwh": %v}`, meter, v))
		}
		w.PutTexts("meters", 0, w.first.Add(time.Duration(h)*time.Hour), strings.Join(lines, "\n"))
	}
	return w
}

// backfill returns its report, its log, and how many offsets its longest scan had.
func (w meterWorld) backfill(where, sink string, mode backfill.Mode) (report backfill.Report, log string, scanned int64) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	cfg, said := program.Config(w.World, "w"), &world.Journal{}
	cfg.Log = slog.New(slog.NewTextHandler(said, nil))
	reports, err := supervisor.Backfill(ctx, cfg, []*planner.Plan{testkit.Parsed(w.T, fmt.Sprintf(metersSpec, where, sink))}, backfill.Request{
		From: w.first.Add(meterRange * time.Hour), To: w.first.Add(meterHours * time.Hour), Mode: mode,
		Progress: func(p backfill.Progress) {
			if strings.Contains(p.Step, "scanning") {
				scanned = max(scanned, p.Total)
			}
		},
	})
	if err != nil {
		w.T.Fatal(err)
	}
	return reports[0], said.String(), scanned
}

func TestBackfillLooksBackAsFarAsItHasTo(t *testing.T) {
	world.RunBeside(t)
	w := newMeterWorld(t)
	if _, err := program.RunPlain(w.World, fmt.Sprintf(metersSpec, "true", "live"), true); err != nil {
		t.Fatal(err)
	}
	live := w.Texts("live")
	for i, c := range []struct {
		where            string
		results, scanned int64
	}{
		{`meter in ["healthy", "idle"]`, 16, 3 * 24},
		{`meter == "stuck"`, 8, 10 * 24},
		{"true", 36, meterHours},
	} {
		sink := fmt.Sprint("trial-", i)
		report, log, scanned := w.backfill(c.where, sink, backfill.Elsewhere)
		if report.Written != c.results || scanned != c.scanned || strings.Contains(strings.ToLower(log), "retention") {
			t.Errorf("%s: %d results from %d offsets, want %d from %d\n%s", c.where, report.Written, scanned, c.results, c.scanned, log)
		}
		for _, result := range w.Texts(sink) {
			if !slices.Contains(live, result) {
				t.Errorf("%s: the live pipeline has not written %s", c.where, result)
			}
		}
	}

	// Now the last samples of offline, and the level of stuck, are gone. That new is new cannot be known either.
	if err := w.Fake.DeleteRecords("meters", 0, 16*24); err != nil {
		t.Fatal(err)
	}
	report, log, _ := w.backfill("true", "live", backfill.Overwrite)
	if report.Replaced != 33 || report.Present != 3 || report.Records != 4*48-7+28 || !strings.Contains(log, "the sink keeps what it has") {
		t.Errorf("%+v\n%s", report, log)
	}
	if all := slices.Compact(w.Texts("live")); !slices.Equal(all, live) {
		t.Errorf("the sink has %d different results, and had %d", len(all), len(live))
	}
}
