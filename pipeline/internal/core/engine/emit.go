package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file gives the results of a shard's closed windows.

// emit lists the results of the closed windows, in order. It adds no further window once there
// are as many results as most says. through is the committing-through of the commit that
// holds them. The rest waits for the next commit.
func (s *shard) emit(most int) (results []stream.Result, through int64) {
	results, through, all := s.kind.emit(s.emission(), most)
	if all {
		through = s.committableThrough()
	}
	return results, through
}

// emission returns what all results of the shard have in common.
func (s *shard) emission() windows.Emission {
	e := windows.Emission{Sink: s.sink, Key: s.resultKey(), Fields: s.fields}
	if s.plan.ByPartition() {
		e.Shard = stream.ShardName(s.partitions[0].ID)
	}
	return e
}

// committableThrough is the committing-through of a commit that holds all closed windows.
func (s *shard) committableThrough() int64 {
	if s.closedThrough == stream.None {
		return s.committedThrough
	}
	return max(s.committedThrough, s.kind.committableThrough())
}

// resultKey is the record key of results without a group: the name of their source topic, or the
// id of the pipeline if several topics share the sink.
func (s *shard) resultKey() string {
	if s.plan.OneSink() {
		return s.plan.Spec.Identity()
	}
	return s.partitions[0].ID.Topic
}
