package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file keeps track of the basis of a shard's results: since when its windows have been written with the present
// topics, rows, groups and window size. A shard is the set of partitions whose records are aggregated together.
//
// Under updates.revise, a window that lacks late records is computed again from the source. That is only right for
// windows with the present basis. If a topic left the shard at 14:00, for example, a revision of the hour before would
// lack that topic's records.
//
// checkpoint/basis.go finds the changes of the spec. What is left for the engine is to notice that a topic has left the
// shard, because it was removed from the spec or deleted. Brokers forget the commits of a deleted topic. So each
// checkpoint, which is the metadata of a committed offset, says how many topics of the shard have commits, and the
// shard compares that number with its own count.

// basis is the part of checkpoint.Basis that all partitions of a shard share.
type basis struct {
	// since is an event time in ns. The windows that end at or before it have another basis. It is None if none has.
	since int64
	// editedThrough is the time of Checkpoint.EditedThrough, which the engine only hands on to its commits.
	editedThrough int64
	// topics is how many topics of the shard have commits. Until counted is set, it is the largest number that an
	// earlier count or a checkpoint has stated.
	topics int
	// counted is set if topics is up to date. It is cleared when a partition joins, leaves or gets its first commit.
	counted bool
}

// restore takes in the basis from the checkpoint of a partition that has just been assigned. The checkpoints of a shard
// need not be from the same commit, so the largest values count.
func (b *basis) restore(c *checkpoint.Checkpoint) {
	stored := c.Basis()
	b.editedThrough = max(b.editedThrough, c.EditedThrough())
	b.since = max(b.since, stored.Since)
	b.topics = max(b.topics, stored.Topics)
	b.counted = false
}

// checkTopics counts the topics that have commits. If there are fewer than before, a topic has left, and a new basis
// begins after the windows that are final by now. The shard must have all its partitions. It is called before windows
// are closed. now is the clock time.
func (s *shard) checkTopics(now int64) {
	if s.basis.counted {
		return
	}
	topics := checkpoint.CommittedTopics{}
	for _, p := range s.partitions {
		if p.lastCommit.offset != stream.None {
			topics[p.ID.Topic] = true
		}
	}
	if topics.HasLostOne(s.basis.topics) {
		// The time is later already if open windows continue with the rows of an old spec or table.
		s.basis.since = max(s.basis.since, s.committedThrough)
		// If the spec still names the topic, it was deleted, and may have had records until now.
		isDeleted := !slices.ContainsFunc(s.partitions, func(p *partition) bool { return p.warnings.hasOtherTopics })
		for _, p := range s.partitions {
			if isDeleted {
				s.warn(p, warned.Before(stream.WindowsPartial, now))
				p.warnings.deletedBefore = max(p.warnings.deletedBefore, now)
			}
			p.commitAgain() // Its checkpoint has to store the new basis, even if its offset stays the same.
		}
	}
	s.noteTopics(topics)
	s.basis.topics = len(topics)
	s.basis.counted = true
	for _, p := range s.partitions {
		p.warnings.hasOtherTopics = false
	}
}

// basisSection returns the encoded checkpoint.SectionBasis of a partition. Its hash covers the rows, groups and windows
// of the partition's source, so that a later start can tell whether the spec has changed them.
func (s *shard) basisSection(p *partition) string {
	return checkpoint.Basis{
		Hash:   s.plan.Sources[p.Source].Basis,
		Topics: s.basis.topics,
		Since:  s.basis.since,
	}.Section()
}
