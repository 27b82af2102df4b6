package detect

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

func TestRejoins(t *testing.T) {
	joined := &engine.Status{Joined: true}
	for name, c := range map[string]struct {
		every    time.Duration
		recovers bool // each membership commits before it fails
		want     []Verdict
	}{
		"no membership works": {15 * time.Second, false, []Verdict{Harmless, Harmless, Blocking, Blocking}},
		"a short burst":       {15 * time.Second, true, slices.Repeat([]Verdict{Harmless}, 10)},
		"every two minutes":   {2 * time.Minute, true, []Verdict{Harmless, Harmless, Harmless, Harmless, Harmful, Harmful}},
		"now and then":        {problems.Linger, true, slices.Repeat([]Verdict{Harmless}, 10)},
	} {
		var r Rejoins
		var got []Verdict
		for i := range c.want {
			_, verdict := r.Failed(io.EOF, start.Add(time.Duration(i)*c.every))
			got = append(got, verdict)
			r.Check(joined, time.Second, c.recovers)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestMembershipWithNothingToCommitProvesItselfByLasting(t *testing.T) {
	var r Rejoins
	if r.Check(&engine.Status{}, time.Hour, false) != Undecided {
		t.Error("a worker that has not joined counts as healthy")
	}
	if r.Check(&engine.Status{Joined: true}, provenAfter, false) != Healthy {
		t.Error("a membership that lasts does not count as healthy")
	}
}
