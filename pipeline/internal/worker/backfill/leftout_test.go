package backfill

import (
	"errors"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// A rollup that has no window to compute is only left out, so the error has to say that this is the case.
func TestNoWindowAfterRetention(t *testing.T) {
	for _, formula := range []string{"sum(a)", "increase(a)"} {
		j := Job{Source: Source{Plan: testkit.Parsed(t, "pipelines: {p: {source: {topics: [t], format: json}, window: 1d, aggregates: {x: '"+formula+"'}}}")}}
		if err := j.reportLeftOut(leftOut{shardsWithoutWindows: 1}, 1); !errors.As(err, new(NoWindow)) {
			t.Errorf("%s: got %v, which is no NoWindow", formula, err)
		}
	}
}
