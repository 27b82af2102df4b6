package backfill

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

func TestWhichVersionsMayKnowBetter(t *testing.T) {
	f := func(existing provenance, computed stream.Warnings, want bool) {
		t.Helper()
		j := &Job{specVersion: 1}
		if got := j.mayKnowBetter(existing, &stream.Result{Count: 60, Warnings: computed}); got != want {
			t.Errorf("%+v beside a result with %q: got %v", existing, computed, got)
		}
	}
	f(provenance{specVersion: 1, count: 60}, 0, false)
	f(provenance{specVersion: 1, count: 61}, 0, true)
	f(provenance{count: 61}, 0, false)
	f(provenance{specVersion: 1, count: 60}, stream.RepeatsMissed, true)
	f(provenance{specVersion: 1, count: 60, warnings: stream.RepeatsMissed}, stream.RepeatsMissed, false)
}
