package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file stops a start that would lose open windows because their state cannot be found: the group has lost the
// commits that point to it, or these are of another topic.

// CheckOffsetsLost returns a Stop if the group has no offsets, although the pipeline has run and left state. Only a
// commit says which state counts and up to which offset, so the state is of no use without it. resumable says that
// results tell where each shard continues.
func CheckOffsetsLost(o Origin, resumable bool) error {
	if o.Present == nil || o.State == nil || o.State.End <= o.State.Start || o.StartGiven || o.AcceptOffsets {
		return nil
	}
	ways := "--start, such as --start earliest if the sinks have no results yet"
	if resumable {
		ways = "--resume-from-sink to continue after the last results, or with --start"
	}
	return stream.Stopf("the group has no offsets, but its state topic has state: the group was deleted, or its offsets expired since no worker ran for the brokers' offsets.retention.minutes. "+
		"Snapshots and the last samples of series cannot be found without them. Start once with %s; open windows whose first records are gone from the source are then skipped", ways)
}

func anyCommit(committed map[stream.Partition]Committed) bool {
	for _, c := range committed {
		if c.Offset >= 0 {
			return true
		}
	}
	return false
}

// checkRecreated handles the positions of a shard whose commits are of earlier topics of their names: these were
// recreated, or the offsets were copied from another cluster. Offsets and snapshots say nothing about the logs that are
// there now. So long windows that were open are whole only if these logs reach back before them.
func (p Rules) checkRecreated(positions []Position, committed map[stream.Partition]Committed, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	var gaps []gap
	for _, pos := range positions {
		c := committed[pos.Partition]
		if k, _ := DecodeCheckpoint(c.Metadata, c.Offset); p.Snapshots && c.Offset >= 0 && c.ofEarlierTopic() && k.Replay < c.Offset {
			b := bounds[pos.Partition]
			gaps = append(gaps, gap{Partition: pos.Partition, endOffset: b.Start, wantedTime: stream.None, recreatedAt: o.latestClock(b)})
		}
	}
	lacking, err := p.incompleteThrough(gaps, bounds, o, log)
	if err != nil || lacking <= positions[0].Checkpoint.Closed {
		return err
	}
	if id := gaps[0].Partition; !o.AcceptOffsets && o.Recreated[id.Topic] == 0 {
		return stream.Stopf("topic %s, partition %d: the group's offset is of another topic with this name, as after a failover to another cluster, or if the topic was created again. "+
			"This one lacks the first records of the open windows, and their snapshots do not fit its offsets; "+
			"go back to the first cluster until these windows are written, or use --accept-offsets once to skip them", id.Topic, id.ID)
	}
	for i := range positions {
		positions[i].Partial = 0
		positions[i].skipThrough(lacking)
	}
	return nil
}
