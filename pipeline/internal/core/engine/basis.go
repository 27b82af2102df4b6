package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file follows the basis of a shard's results: since when its windows have been written with the present topics,
// rows, groups and window size. Only these windows may be revised. checkpoint/basis.go explains why, and finds the
// changes of a spec. What is left for the engine is to notice that a topic has left the shard, because it was removed
// from the spec or deleted. Brokers forget the commits of a deleted topic, so each checkpoint says how many topics
// have commits, and the shard compares that number with its own.

// basis is the part of checkpoint.Basis that all partitions of a shard share.
type basis struct {
	since   int64 // windows that end at or before this event time have another basis, ns; None if there are none
	topics  int   // how many topics have commits; unless counted is set, the most that a checkpoint has stated
	counted bool  // topics was counted after the last change of the partitions or their first commits
}

// restore takes in the basis of a partition that is assigned.
func (b *basis) restore(stored checkpoint.Basis) {
	b.since = max(b.since, stored.Since)
	b.topics = max(b.topics, stored.Topics)
	b.counted = false
}

// checkTopics ends the basis if a topic has left. The shard must have all its partitions.
func (s *shard) checkTopics() {
	if s.basis.counted {
		return
	}
	topics, last := 0, ""
	for _, p := range s.partitions { // they are sorted by topic
		if p.lastCommit.offset != stream.None && p.ID.Topic != last {
			topics++
			last = p.ID.Topic
		}
	}
	if topics < s.basis.topics {
		s.basis.since = s.committedThrough
		for _, p := range s.partitions {
			p.commitAgain()
		}
	}
	s.basis.topics = topics
	s.basis.counted = true
}

// basisSection returns the checkpoint.SectionBasis of a partition.
func (s *shard) basisSection(p *partition) string {
	return checkpoint.Basis{Hash: s.plan.Sources[p.Source].Basis, Topics: s.basis.topics, Since: s.basis.since}.Section()
}
