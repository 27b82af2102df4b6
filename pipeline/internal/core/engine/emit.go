package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file gives the results of a shard's closed windows.

// emit lists the results of the closed windows, in order. It adds no further window once there
// are as many results as most says. The commit that holds them closes windows through
// s.committingThrough. The rest waits for the next commit.
func (s *shard) emit(most int) []stream.Result {
	found, through, all := s.kind.emit(windows.Emission{Sink: s.sink, Key: s.resultKey(), Fields: s.fields}, most)
	if s.committingThrough = s.committableThrough(); !all {
		s.committingThrough = through
	}
	return found
}

// committableThrough is the C of a commit that holds all closed windows, and at least the committed C.
func (s *shard) committableThrough() int64 {
	if s.closedThrough == stream.None {
		return s.committedThrough
	}
	return max(s.committedThrough, s.kind.committable())
}

// resultKey is the record key of results without a group: the name of their source topic, or the
// id of the pipeline if several topics share the sink.
func (s *shard) resultKey() string {
	if s.plan.OneSink() {
		return s.plan.Spec.Identity()
	}
	return s.partitions[0].ID.Topic
}
