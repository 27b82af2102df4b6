package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file stops a start that would lose open windows because their state cannot be found. Either the group has lost
// the commits that point to the state, or these commits are for another topic with the same name.
//
// The state is in the state topic: snapshots of long open windows, and the last sample of each series. A shard is the
// set of partitions that are aggregated together, and a gap is the part of a partition's history that will not be read.

// CheckOffsetsLost returns a Stop if the group has no offsets, although the pipeline has run and left state. Only a
// commit says which state counts and up to which offset, so the state is of no use without it. resumable says that the
// results in the sinks tell where each shard continues, which changes only the advice in the message.
func CheckOffsetsLost(o Origin, resumable bool) error {
	// Present lists the partitions only at a first start. State has the offsets of the state topic, if they are known.
	// StartGiven stands for --start or --resume-from-sink. It is also set if the state is explained otherwise: this
	// process has run the pipeline before, or the group has commits for topics that have left the spec.
	groupHasOffsets := o.Present == nil
	hasState := o.State != nil && o.State.End > o.State.Start
	lossIsAccepted := o.StartGiven || o.AcceptOffsets
	if groupHasOffsets || !hasState || lossIsAccepted {
		return nil
	}
	flags := "--start, such as `--start earliest` if the sinks have no results yet"
	if resumable {
		flags = "--resume-from-sink to continue after the last results, or with --start"
	}
	return stream.Stopf("the group has no offsets, but its state topic has state. Either the consumer group was "+
		"deleted, or its offsets expired because no worker ran for the brokers' offsets.retention.minutes. "+
		"Snapshots and the last samples of series cannot be found without the offsets. Start once with %s. "+
		"Open windows whose first records are gone from the source are then skipped", flags)
}

// anyCommit reports whether the group has an offset for at least one partition.
func anyCommit(committed map[stream.Partition]Committed) bool {
	for _, c := range committed {
		if c.Offset >= 0 {
			return true
		}
	}
	return false
}

// checkRecreated protects the long windows that were open in commits for earlier topics of the same names. Such topics
// were recreated, or the offsets were copied from another cluster. Offsets and snapshots say nothing about the logs
// that are there now, so these windows are complete only if the new logs reach back before them.
//
// If they do not, it returns a Stop. It skips the windows instead under --accept-offsets, or if the topic is known to
// be recreated, since there is no old one to go back to. positions are those of one shard that continue no commit, and
// there is at least one.
func (r Rules) checkRecreated(
	positions []Position, committed map[stream.Partition]Committed,
	bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	hasLongWindows := r.Snapshots // Short windows go on without the records of the old topic.
	var gaps []gap
	writesAfter := int64(stream.None)
	for _, pos := range positions {
		c := committed[pos.Partition]
		k, _ := DecodeCheckpoint(c.Metadata, c.Offset) // ofEarlierTopic is false if this fails.
		hadOpenWindows := k.Replay < c.Offset          // Replay is the first offset that an open window needs.
		if hasLongWindows && c.Offset >= 0 && c.ofEarlierTopic() && hadOpenWindows {
			writesAfter = max(writesAfter, k.WritesAfter())
			b := bounds[pos.Partition]
			gaps = append(gaps, gap{
				Partition:   pos.Partition,
				endOffset:   b.Start,
				wantedTime:  stream.None,
				recreatedAt: o.latestClock(b), // The old topic may have had records until now.
			})
		}
	}
	// This is the end of the last window that may have had records in the old topics. It is None without gaps.
	incompleteThrough, err := r.incompleteThrough(gaps, bounds, o, log)
	if err != nil {
		return err
	}
	committedThrough := positions[0].Checkpoint.CommittedThrough // The windows that end by then are final anyway.
	if incompleteThrough <= committedThrough {
		return nil
	}

	p := gaps[0].Partition
	knownRecreated := o.Recreated[p.Topic] != 0
	costsOnlyLeadIn := incompleteThrough <= writesAfter
	if !o.AcceptOffsets && !knownRecreated && !costsOnlyLeadIn {
		return stream.StopIn(p, "the group's offset belongs to another topic with this name, "+
			"which happens after a failover to another cluster or when a topic is recreated. The current topic "+
			"lacks the first records of the open windows, and their snapshots do not match its offsets. Either go "+
			"back to the first cluster until these windows are written, or use --accept-offsets once to skip them")
	}
	for i := range positions {
		positions[i].Partial = 0 // The incomplete windows are skipped, instead of being written with a warning.
		positions[i].skipThrough(incompleteThrough)
	}
	return nil
}
