package backfill_test

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

func TestRequestWithoutWindows(t *testing.T) {
	refusal := func(w dryWorld, text string, request backfill.DryRequest) string {
		w.T.Helper()
		_, err := backfill.Locate(w.T.Context(), w.drySource(text), request)
		return noWindowText(w.T, err)
	}
	dryCase(t, "in UTC", 1, func(w dryWorld) {
		w.put(0, "a", 0.5, 1.5)
		w.runLive(hourlySums())
		w.want("a short range", refusal(w, hourlySums(), hoursBetween(0.5, 1.9)),
			"no window of 1h lies entirely between --from and --to. The nearest window is from 2026-04-01T00:00:00Z to 2026-04-01T01:00:00Z")

		hour := time.Now().Truncate(time.Hour)
		request := backfill.DryRequest{From: hour, To: hour.Add(5 * time.Hour)}
		w.want("the present hour", refusal(w, hourlySums(), request),
			"no window between --from and --to has ended yet. The first one ends at 2026-06-01T01:00:00Z")
		request.WithOpen = true
		w.want("with open windows", w.locate(hourlySums(), request).Periods()["out"], engine.Gap{From: hour.UnixNano(), To: request.To.UnixNano()})
	})
	dryCase(t, "in a time zone", 1, func(w dryWorld) {
		text := hourlySums("window: {size: 1d, timezone: Europe/Berlin}")
		w.put(0, "a", 0.5, 50)
		w.runLive(text)
		w.WantLog(refusal(w, text, hoursBetween(0, 24)), "The nearest window is from 2026-03-31T22:00:00Z to 2026-04-01T22:00:00Z. Windows follow "+
			"the time zone Europe/Berlin, so use `--from 2026-04-01T00:00:00+02:00 --to 2026-04-03T00:00:00+02:00` to get all that overlap your range")
	})
}
