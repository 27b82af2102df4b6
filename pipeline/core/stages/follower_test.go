package stages

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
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

// chain has three hourly stages: a reads in-*, b reads a, and c reads b.
type chain struct {
	View
	plans map[string]*planner.Plan
}

// newChain returns a chain without commits, whose View has these sources of the first stage. All topics are empty.
func newChain(t *testing.T, sources ...string) *chain {
	c := &chain{
		plans: map[string]*planner.Plan{"a": hourly(t, "a", "in-*"), "b": hourly(t, "b", "a"), "c": hourly(t, "c", "b")},
		View: View{
			Now:        1e15,
			Commits:    map[string]map[stream.Partition]checkpoint.Committed{"a": {}, "b": {}},
			Partitions: map[string]int32{},
			Ends:       map[stream.Partition]int64{},
		},
	}
	for _, topic := range append(sources, "a", "b") {
		c.Partitions[topic] = 1
		c.Ends[stream.Partition{Topic: topic}] = 0
	}
	return c
}

// commit lets a stage commit its first hour for a topic.
func (c *chain) commit(stage, topic string, history checkpoint.SinkHistory) {
	plan := c.plans[stage]
	k := checkpoint.Checkpoint{
		Fingerprint: plan.Fingerprint, Settings: plan.Settings,
		Largest: stream.None, CommittedThrough: int64(time.Hour), Skipped: stream.None, Forgotten: stream.None,
	}
	k.Sections[checkpoint.SectionSink] = history.Section()
	c.Commits[stage][stream.Partition{Topic: topic}] = checkpoint.Committed{Metadata: k.Encode(0)}
}

func (c *chain) follower(stage string) *Follower {
	return NewFollower(c.plans[stage], []*planner.Plan{c.plans["a"], c.plans["b"], c.plans["c"]}, false)
}

// markFor returns the first mark that a stage gets for its source.
func (c *chain) markFor(stage string) Mark {
	marks, _ := c.follower(stage).Follow(c.View)
	return marks[0]
}

func TestThirdStageKnowsAGapBeforeTheSecondHasPassedItOn(t *testing.T) {
	c := newChain(t, "in-1")
	withGap := checkpoint.NoHistory()
	withGap.AddGap(int64(2*time.Hour), int64(3*time.Hour))
	c.commit("a", "in-1", withGap)
	c.commit("b", "a", checkpoint.NoHistory())
	if gaps := c.markFor("c").History.Gaps; len(gaps) != 1 {
		t.Errorf("the gaps are %v, want that of the first stage", gaps)
	}
}

// Under --close-open at 12:00, the next result of a is that of 13:30, and b writes empty windows up to there.
func TestLeadAllowsForEmptyWindows(t *testing.T) {
	c := newChain(t)
	c.plans["b"] = testkit.Parsed(t, "pipelines: {b: {source: a, window: {size: 1h, empty: true}, operations: sum, sink: b}}")
	if got := time.Duration(c.markFor("c").Lead); got != 2*time.Hour {
		t.Errorf("the lead is %v, want 2h", got)
	}
}

func TestNoiseIsRecognizedAtTheLongestCommitInterval(t *testing.T) {
	c := newChain(t)
	r := reading{Follower: c.follower("b")}
	key := noiseKey{input{c.plans["b"], "a"}, stream.Partition{Topic: "in-1"}}
	for committed := range int64(20) {
		r.View = View{Now: committed * int64(10*time.Second), Ends: map[stream.Partition]int64{key.id: committed + 1}}
		if _, ok := r.onlyNoise(key, committed, stream.None); ok {
			return
		}
	}
	t.Error("a partition that gets only tombstones is still waited for after three minutes")
}
