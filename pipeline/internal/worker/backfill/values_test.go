package backfill

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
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
	f(provenance{Version: cluster.Version{SpecVersion: 1, Count: 60}}, 0, false)
	f(provenance{Version: cluster.Version{SpecVersion: 1, Count: 61}}, 0, true)
	f(provenance{Version: cluster.Version{Count: 61}}, 0, false)
	f(provenance{Version: cluster.Version{SpecVersion: 1, Count: 60}}, stream.RepeatsMissed, true)
	f(provenance{Version: cluster.Version{SpecVersion: 1, Count: 60}, warnings: stream.RepeatsMissed}, stream.RepeatsMissed, false)
}
