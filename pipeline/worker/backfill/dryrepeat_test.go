package backfill_test

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func (r *testedRun) repeated() (results []string) {
	r.w.T.Helper()
	if err := r.Repeat(r.w.T.Context(), nil, func(result *stream.Result) { results = append(results, resultText(result)) }); err != nil {
		r.w.T.Fatal(err)
	}
	slices.Sort(results)
	return results
}

// rowCounter counts the rows that it is shown.
type rowCounter struct{ rows int }

func (*rowCounter) Watches(*stream.Span) bool { return true }

func (c *rowCounter) See(d *engine.Decided) error {
	c.rows += len(d.Decisions)
	return nil
}

func TestDryRunRepeats(t *testing.T) {
	for _, selection := range []string{"having: v > 1", "top: {n: 1, by: v}"} {
		dryCase(t, selection, 1, func(w dryWorld) {
			text := hourlySums(selection)
			w.put(0, "a", 0.5, 1.1, 1.2)
			w.put(0, "b", 1.3, 2.5)
			w.runLive(text)
			run := w.dry(text, 1, 5)
			run.wantResults("a 1-2 n=2")
			w.want("HasLeftOutResults", run.HasLeftOutResults(), true)
			w.want("HasLostRecords", run.HasLostRecords(), false)
			w.put(0, "c", 1.4)
			w.want("repeated", run.repeated(), "[a 1-2 n=2 b 1-2 n=1]")

			var witness rowCounter
			w.want("error", run.Repeat(w.T.Context(), &witness, func(*stream.Result) {}), nil)
			w.want("the witness has seen the rows of the window", witness.rows >= 3, true)
		})
	}
}
