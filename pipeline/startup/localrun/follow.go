package localrun

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file lets a second stage follow the commits of the first, as it does on a cluster.

// keepCommits remembers the offsets of a commit for the later stages.
func (s *Stage) keepCommits(offsets []engine.Offset) {
	for _, o := range offsets {
		s.commits[o.Partition] = checkpoint.Committed{Offset: o.At, Metadata: o.Metadata}
	}
}

// marks returns how far the stages before s have come. A first stage that does not run, because a test writes to its
// sink directly, has no commits in the view, and so is not followed.
func (s *Stage) marks() []stages.Mark {
	if len(s.follower.Links()) == 0 {
		return nil
	}
	view := stages.View{
		Now:        s.rig.now,
		Commits:    map[string]map[stream.Partition]checkpoint.Committed{},
		Partitions: map[string]int32{},
		Ends:       map[stream.Partition]int64{},
	}
	for _, other := range s.rig.Stages {
		if other.driver == nil {
			continue // It comes after s, and has not started yet.
		}
		view.Commits[other.Plan.Spec.Identity()] = other.commits
		for id, next := range other.driver.next {
			view.Partitions[id.Topic] = other.Topics[id.Topic]
			view.Ends[id] = max(view.Ends[id], next, s.rig.written[id])
		}
	}
	marks, _ := s.follower.Follow(view)
	for i := range marks {
		marks[i].MissesShards = false // A first stage that does not run has no shard that could be late.
		if s.rig.Backlog {            // The rest of the file is still to come, so no first stage is idle.
			marks[i].Progress = stages.Busy(marks[i].Reached)
		}
	}
	return marks
}
