package stages

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// hourly returns a pipeline with windows of an hour, whose sink has its name.
func hourly(t *testing.T, name string, sources ...string) *planner.Plan {
	return testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Name = name
		p.Sources[0].Topics = sources
		p.Window.Size = time.Hour
		p.Sink.Topic = name
	})
}

func TestLeadIsThatOfTheLongestChain(t *testing.T) {
	plans := []*planner.Plan{hourly(t, "a", "raw"), hourly(t, "b", "raw"), hourly(t, "c", "a", "b"), hourly(t, "d", "a", "c")}
	marks, _ := NewFollower(plans[3], plans, false).Follow(View{Partitions: map[string]int32{"a": 1, "c": 1}})
	for i, want := range []time.Duration{30 * time.Minute, time.Hour} {
		if got := time.Duration(marks[i].Lead); got != want {
			t.Errorf("the lead of %v is %v, want %v", marks[i].Partition, got, want)
		}
	}
}

func TestResultsOfAShardThatHasNotStartedAreAwaited(t *testing.T) {
	plans := []*planner.Plan{hourly(t, "a", "raw"), hourly(t, "b", "a")}
	marks, _ := NewFollower(plans[1], plans, true).Follow(View{
		Commits:    map[string]map[stream.Partition]checkpoint.Committed{"a": {}},
		Partitions: map[string]int32{"raw": 1, "a": 1},
		Ends:       map[stream.Partition]int64{{Topic: "raw"}: 5, {Topic: "a"}: 0},
	})
	if !marks[0].HasOpenWindows {
		t.Error("--close-open would not wait for the shard")
	}
}

func TestResultsBeyondTheStopAreAwaited(t *testing.T) {
	var track Track
	track.Add(Mark{Offset: 10, Progress: Busy(60)})
	track.Advance(7)
	if !track.AwaitsResults() {
		t.Error("--close-open would not wait for the results from offset 7 on")
	}
}
