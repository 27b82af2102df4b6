package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file lists the results of a shard's closed windows for a commit.
//
// A shard is the set of partitions whose records are aggregated together. Its windows are final up to the event time
// committed-through. Those that end after it and by closed-through, the watermark minus grace, are closed.
// Committing-through is what committed-through will be if the commit succeeds. Times are in ns.

// emit lists the results of the closed windows in the order of their ends, and returns the committing-through of a
// commit that holds them. Once it has maxResults, it begins no further window, and the rest waits for the next commit.
// A window is never divided between commits, so there may be more results than maxResults.
func (s *shard) emit(maxResults int) (results []stream.Result, committingThrough int64) {
	// A commit of these results makes the windows final up to listedThrough. Windows that close together are listed
	// together. Nothing is dropped yet, because the commit may be aborted.
	results, listedThrough, listedAll := s.kind.emit(s.emission(), maxResults)
	s.addWarnings(results)
	s.labelRewrites(results)
	if listedAll {
		// The closed windows after the last result have no records, and become final too.
		return results, s.committableThrough()
	}
	return results, listedThrough
}

// emission returns what all results of the shard have in common: the sink topic, the record key of results without a
// group, and the fields that each source has had so far.
func (s *shard) emission() windows.Emission {
	e := windows.Emission{Sink: s.sink, Key: s.resultKey(), Fields: s.fields, LeadInThrough: s.leadInThrough}
	if s.plan.ByPartition() { // Under shard: partition, each result names the one partition that it comes from.
		e.Shard = s.partitions[0].ID.ShardName()
	}
	if s.plan.FollowsAcross {
		e.Warned = s.warnedRanges()
	}
	return e
}

// committableThrough returns the committing-through of a commit that holds all closed windows. It is never less than
// committed-through. It can be less than closed-through, because the kind of windows rounds that down, usually to the
// end of a window.
func (s *shard) committableThrough() int64 {
	if s.closedThrough == stream.None { // No window is closed or final yet.
		return s.committedThrough
	}
	return max(s.committedThrough, s.kind.committableThrough())
}

// resultKey returns the Kafka record key of results that have no group. It is the name of their source topic, or the id
// of the pipeline if several topics may share the sink.
func (s *shard) resultKey() string {
	if s.plan.OneSink() { // sink.topic has no {topic} in it.
		return s.plan.Spec.Identity()
	}
	return s.partitions[0].ID.Topic
}
