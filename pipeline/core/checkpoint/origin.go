package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file defines what Locate knows about the process that calls it. A shard is the set of partitions that are
// aggregated together, and its committed-through time says that all windows which end by then are final. Times and
// durations are in nanoseconds.

// Origin is what a process knows when it starts reading: its clock, its flags, and what the checks before the start
// have found in the cluster.
type Origin struct {
	// Start says where the partitions in Present begin, if their shard has neither commits nor results.
	Start spec.Start
	// Now is the clock time at which reading was prepared.
	Now int64
	// Present has the partitions that existed at a first start, when the group had no commits. Any other partition
	// without a commit is new, and is read from its first record. Present is nil if the group had commits.
	Present map[stream.Partition]bool
	// AcceptOffsets is --accept-offsets: continue from commits that aggrun did not make, and from those whose records
	// or state are gone.
	AcceptOffsets bool
	// KeepOpen is --keep-open-windows: continue open windows across a change of which rows or fields count.
	KeepOpen bool
	// StartGiven says that it is no accident if the group has no offsets. Usually the operator has shown that with
	// --start or --resume-from-sink.
	StartGiven bool
	// Recreated has the topics that are known to have been deleted and created again. The value is a clock time by
	// which the old topic was gone.
	Recreated map[string]int64
	// Written has the end of the last written window, by the name of a sink or by ShardInSink. A shard without commits
	// takes the later of its two entries for its committed-through time.
	Written map[string]int64
	// StartsOver has the end of the last window in each sink whose shards begin at --start although it has their results.
	StartsOver map[string]int64
	// Stops has the last stable offset that each partition had at the start, for UntilEnd.
	Stops map[stream.Partition]int64
	// UntilEnd is --until-end: read only the records before Stops.
	UntilEnd bool
	// FollowedSinks has the source topics whose watermarks come from the commits of a first stage. Only Reached uses it.
	FollowedSinks []string

	// FirstResults has, by source topic, the earliest window that one of its sinks has. It is needed only for the sinks
	// in Written, in order to notice topics that were recreated (recreated.go).
	FirstResults map[string]ResultWindow
	// RecreatedEarlier has the topics that Rules.FindRecreated has found, with the event time at which their logs begin.
	// It is needed if a rollup is added, and for the warnings of a first start under --start.
	RecreatedEarlier map[string]int64
	// Checked has the logs that existed when RecreatedEarlier was found. If it is nil, all logs count as that old.
	Checked map[stream.Partition]Bounds
	// CompleteFrom is --complete-from: no record with this event time or a later one was removed. It is nil without
	// that flag, and points to None if no removed record matters. It counts only for partitions without a commit, so
	// that a flag which stays in a deployment does no harm once retention has passed its time.
	CompleteFrom *int64

	// Retention returns how long a topic keeps its records if that is too short for a replay of the open windows or
	// for the default wait, and 0 otherwise. It may be nil.
	Retention func(topic string) int64
	// State has the offsets of the state topic, or is nil if they are not known.
	State *state.Extent

	// Unreadable has the last record of each partition that has lost its schema, if AcceptOffsets accepts that loss. Locate
	// then skips the windows that may need these records.
	Unreadable map[stream.Partition]*Unreadable
}

// isAddedSinceCheck reports whether a partition is younger than RecreatedEarlier, which a process keeps for as long as it
// runs. Such a partition has lost nothing. Under shard: partition, it has no commit in its shard that could show this.
func (o Origin) isAddedSinceCheck(p stream.Partition) bool {
	_, wasChecked := o.Checked[p]
	return o.Checked != nil && !wasChecked
}

// stopOffset returns the offset before which a position stops reading under --until-end, or None in other runs. A
// partition that did not exist at the start has nothing to read.
func (o Origin) stopOffset(pos *Position) int64 {
	if !o.UntilEnd {
		return stream.None
	}
	if stop, ok := o.Stops[pos.Partition]; ok {
		return max(stop, pos.Offset)
	}
	return pos.Offset
}
