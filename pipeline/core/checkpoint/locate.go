package checkpoint

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the steps by which one window size finds where it continues reading. The package comment lists them,
// with the file that has each.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time says that all windows
// which end by then are final, and later windows are open. A replay reads records below the committed offset again, in
// order to rebuild the open windows. The carry is the last sample of each series.

// Locate returns the positions of the asked partitions: first those with commits, and then the others, by shard.
// committed must have the group's commits for all partitions of their shards, whether they are asked for or not. The
// error is a Stop if an operator has to act.
func (r Rules) Locate(
	asked []stream.Partition, committed map[stream.Partition]Committed, origin Origin, log Log,
) ([]Position, error) {
	// This stops a group that has state but no offsets. Under shard: partition, the message does not advise
	// --resume-from-sink.
	canResumeFromSink := !r.ByPartition
	if err := CheckOffsetsLost(origin, canResumeFromSink); err != nil && !anyCommit(committed) {
		return nil, err
	}

	// Continue the commits as they are.
	committedThrough, err := r.committedThroughByShard(committed, origin.AcceptOffsets)
	if err != nil {
		return nil, err
	}
	bounds, err := log.Bounds(asked)
	if err != nil {
		return nil, err
	}
	useMargins(bounds, committed)
	r.snapshots, err = r.loadSnapshots(asked, committed, bounds, origin, log)
	if err != nil {
		return nil, err
	}
	positions, uncommitted, err := r.resumeCommitted(asked, committed, bounds, origin)
	if err != nil {
		return nil, err
	}

	// Prepare what the next steps need in order to tell which windows may lack records.
	r = r.withHeads()
	if origin.FirstResults != nil { // The first results in the sinks can show that topics were recreated.
		r.shards = r.partitionsByShard(asked, committed)
	}
	r.sampled.unread, err = r.sampleAhead(positions, uncommitted, bounds, origin, log)
	if err != nil {
		return nil, err
	}

	// Adjust the commits of other versions, and those that miss records. Only then is the length of the replay known.
	if err := r.takeOver(positions, committedThrough, bounds, origin, log); err != nil {
		return nil, err
	}
	if err := r.skipIncomplete(positions, bounds, origin, log); err != nil {
		return nil, err
	}
	r.skipUnreadable(positions, bounds, origin)
	if err := r.checkReplay(positions); err != nil {
		return nil, err
	}

	// Place the partitions without commits.
	for _, shard := range slices.Sorted(maps.Keys(uncommitted)) {
		placed, err := r.locateUncommitted(shard, uncommitted[shard], committedThrough, bounds, origin, log)
		if err != nil {
			return nil, err
		}
		if err := r.checkRecreated(placed, committed, bounds, origin, log); err != nil {
			return nil, err
		}
		positions = append(positions, placed...)
	}

	// Complete all positions.
	for i := range positions {
		pos := &positions[i]
		r.describeLog(pos, committedThrough, bounds[pos.Partition], origin)
		r.adoptTopic(pos, committed[pos.Partition])
	}
	if err := r.noteYoungTopics(positions, committedThrough, bounds, origin, log); err != nil {
		return nil, err
	}
	r.locateWritten(positions, committed, committedThrough, origin)
	r.locateSinkHistory(positions, committed, committedThrough, origin)
	r.locateBases(positions, committed, committedThrough)
	r.locateEdits(positions, committed, committedThrough)
	r.locateUnchanged(positions, committedThrough, origin)
	if err := r.locateDedupStarts(positions, committedThrough, bounds, log); err != nil {
		return nil, err
	}
	if err := r.locateCarry(positions, committed, origin, log); err != nil {
		return positions, err
	}
	err = r.locateWarnings(positions, committedThrough, bounds, origin, log)
	return positions, err
}

// describeLog tells a position where its log ends, and what it has to know about retention and compaction. b has the
// bounds of that log, and committedThrough has an entry for each shard with commits.
func (r Rules) describeLog(pos *Position, committedThrough map[string]int64, b Bounds, o Origin) {
	pos.End = b.End
	pos.Stop = o.stopOffset(pos)
	if pos.Stop != stream.None { // Under --until-end, later records are for the next run.
		pos.End = stream.End{Stable: pos.Stop, High: pos.Stop, Asked: o.Now}
	}
	pos.Retention = r.shortRetention(o, pos.Topic) // It is 0 unless the retention is too short for a replay.
	pos.WaitsLeast = r.cutsWaitShort(o, pos.Topic)
	// Emptied tells the user that the log has lost all its records, whose times had to be guessed. With
	// --complete-from, the user has said how recent they are, so that needs no guess.
	pos.Emptied = b.Emptied() && o.CompleteFrom == nil
	pos.Compacted = r.compactionCutOf(pos, committedThrough, b, o) // It is nil unless compaction explains a skip.
}

// adoptTopic marks the checkpoint of a position as one for the topic that has its name today. c is the group's entry
// for the partition. If that is a commit for an earlier topic, its offsets are useless, but the position keeps what it
// says about the windows of the shard, since no other commit may know that.
func (r Rules) adoptTopic(pos *Position, c Committed) {
	pos.Checkpoint.Topic = cmp.Or(c.Topic, pos.Checkpoint.Topic) // c.Topic is 0 if the topic's id is not known.

	// Anew says that the topic was recreated. The only commits that a position does not continue are those for an
	// earlier topic, and a negative offset stands for no commit.
	pos.Anew = !pos.Committed && c.Offset >= 0 && c.Topic != 0
	if !pos.Anew {
		return
	}
	old, _ := DecodeCheckpoint(c.Metadata, c.Offset) // It was decoded before, to find that the topic is another one.
	// Sessions and spans keep parts of their sections. Skipped is the end of the last window that was skipped.
	r.kind().inherit(&pos.Checkpoint, &old)
	pos.Checkpoint.Skipped = max(pos.Checkpoint.Skipped, old.Skipped)
	if pos.Checkpoint.IsInLeadIn() {
		r.markLeadIn(pos)
	}
	r.warnOfEarlierTopic(pos, &old)
}
