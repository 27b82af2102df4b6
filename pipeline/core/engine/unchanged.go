package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file keeps the checkpoint.Unchanged of a shard, which tells an audit whether a window can safely be computed
// again. The positions bring the changes of the spec. The engine adds those of the shard's topics, and the rows that
// max_future rejects.

// unchanged is what all partitions of a shard store in checkpoint.SectionUnchanged.
type unchanged struct {
	checkpoint.Unchanged
	section string // its encoding
}

// restore takes in the checkpoint of a partition that has just been assigned.
func (u *unchanged) restore(c *checkpoint.Checkpoint) {
	stored, _ := c.Unchanged()
	u.Merge(stored)
	u.section = u.Section()
}

// noteTopics is called with the topics of the shard that have commits.
func (s *shard) noteTopics(topics checkpoint.CommittedTopics) {
	u := &s.unchanged
	hash := topics.Hash()
	if hash == 0 || hash == u.Topics {
		return
	}
	if u.Topics != 0 {
		u.ChangeThrough(s.committedThrough)
		for _, p := range s.partitions {
			p.commitAgain()
		}
	}
	u.Topics = hash
	u.section = u.Section()
}

// noteAhead is called with the event time of each row that max_future rejects.
func (s *shard) noteAhead(eventTime int64) {
	u := &s.unchanged
	if eventTime >= warned.Farthest || u.Ahead.Overlap(stream.FutureRecords, eventTime, eventTime+1) {
		return
	}
	u.AddAhead(warned.Range{From: eventTime, To: eventTime + 1}.OnPanes(s.plan.Windows))
	u.section = u.Section()
}
