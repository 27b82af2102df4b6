package backfill

import (
	"errors"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// A rollup that has no window to compute is only left out, so the error has to say that this is the case.
func TestNoWindowAfterRetention(t *testing.T) {
	for _, formula := range []string{"sum(a)", "increase(a)"} {
		plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: [t], format: json}, window: 1d, aggregates: {x: '"+formula+"'}}}")
		l := locator{task: &task{}, plan: plan, left: leftOut{shardsWithoutWindows: 1}}
		if err := l.reportLeftOut(1); !errors.As(err, new(NoWindow)) {
			t.Errorf("%s: got %v, which is no NoWindow", formula, err)
		}
	}
}
