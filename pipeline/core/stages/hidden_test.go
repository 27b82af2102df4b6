package stages

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// In these tests, the pattern of a first stage may match topics that a later stage is not permitted to describe.

func TestPatternWithoutCommitsIsWaitedFor(t *testing.T) {
	c := newChain(t, "in-1")
	if c.markFor("b").Idle() {
		t.Error("the first stage seems idle, although no commit says that the empty topic is its only one")
	}
}

func TestResultsWithoutCommitsMayComeFromHiddenTopics(t *testing.T) {
	c := newChain(t, "in-1")
	c.Ends[stream.Partition{Topic: "a"}] = 5
	follower := c.follower("b")
	follower.Follow(c.View) // The first view cannot show that commits are missing.
	marks, standings := follower.Follow(c.View)
	if standings[0].Fallback != NoCommits || !marks[0].MissesShards {
		t.Errorf("the fallback is %v, and the mark %+v", standings[0].Fallback, marks[0])
	}
}

func TestThirdStageKnowsThatTheTopicsOfTheFirstAreHidden(t *testing.T) {
	c := newChain(t)
	c.commit("b", "a", checkpoint.NoHistory())
	if !c.markFor("c").MissesShards {
		t.Error("the mark does not say that shards are missing")
	}
}

func TestNewTopicDoesNotMakeUpForAHiddenOne(t *testing.T) {
	for name, want := range map[string]struct {
		counts map[string]int // By topic, how many topics its commit says that the stage reads.
		idle   bool
	}{
		"nothing is hidden":                 {map[string]int{"in-1": 1}, true},
		"the new topic has no commit":       {map[string]int{"in-1": 2}, false},
		"only its commit has the new count": {map[string]int{"in-1": 2, "in-new": 3}, false},
	} {
		c := newChain(t, "in-1", "in-new")
		for topic, count := range want.counts {
			history := checkpoint.NoHistory()
			history.Topics = count
			c.commit("a", topic, history)
		}
		if got := c.markFor("b").Idle(); got != want.idle {
			t.Errorf("%s: idle is %t", name, got)
		}
	}
}

func TestWatermarkGoesBackOnlyIfItHadMissedShards(t *testing.T) {
	for missed, want := range map[bool]int64{true: 30, false: 60} {
		var track Track
		track.Add(Mark{At: 1, Progress: Busy(60), MissesShards: missed})
		track.Add(Mark{At: 2, Progress: Busy(30)})
		track.Advance(0)
		if got := track.Progress(0).Reached; got != want {
			t.Errorf("missed shards: %t; the watermark is %d, want %d", missed, got, want)
		}
	}
}
