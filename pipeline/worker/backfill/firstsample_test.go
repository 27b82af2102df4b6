package backfill_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Under baseline: zero, the live pipeline counts a new counter from 0 unless it appears in the pipeline's first window.
func TestBackfillCountsNewCountersAsTheLivePipelineDid(t *testing.T) {
	dryCase(t, "baseline zero", 1, func(w dryWorld) {
		settings := []string{"aggregates: {v: increase(x)}", "baseline: zero", "max_gap: 1h"}
		reading := func(id string, hours float64, x int) { w.putText(0, hours, fmt.Sprintf(`{"id":%q,"x":%d}`, id, x)) }
		reading("old", 0.2, 100)
		reading("old", 0.4, 103)
		reading("new", 8.2, 20)
		reading("new", 8.4, 25)
		reading("new", 9.5, 26)
		w.runLive(hourlySums(settings...))
		for from, want := range map[float64]float64{0: 3, 8: 25} {
			var got []float64
			run := w.locate(hourlySums(settings...), hoursBetween(from, from+1)).compute()
			w.want("error", run.Repeat(w.T.Context(), nil, func(r *stream.Result) { got = append(got, r.Aggregates...) }), nil)
			w.want(fmt.Sprint("the increase from ", from), got, []float64{want})
		}
	})
}
