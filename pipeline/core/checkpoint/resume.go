package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file turns the group's commits into positions, and refuses those that cannot be continued.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time (Checkpoint.CommittedThrough) says
// that all windows which end by then are final, and later windows are open. A replay rebuilds the open windows by
// reading the records from Checkpoint.Replay to the committed offset again. A snapshot in the state topic holds these
// windows up to some offset, so that the replay can begin there.
//
// A negative committed offset stands for no commit. Bounds.Start is the oldest offset that a log still has. A Stop is
// an error on which an operator has to act.

// resumeCommitted returns the positions of those asked partitions that have a commit. uncommitted lists the others by
// shard, including those whose commit is for an earlier topic with the same name.
//
// They are listed by shard because Locate places those of one shard together: after the shard's other commits, or else
// after the last result in its sink, or else at the spec's start. A commit is known to be for an earlier topic if the
// mark of the topic in its checkpoint differs from that of the present one.
func (r Rules) resumeCommitted(
	asked []stream.Partition, committed map[stream.Partition]Committed, bounds map[stream.Partition]Bounds, o Origin,
) (positions []Position, uncommitted map[string][]stream.Partition, err error) {
	uncommitted = map[string][]stream.Partition{}
	for _, p := range asked {
		shard := r.Shard(p)
		c, ok := committed[p]
		if !ok || c.Offset < 0 || c.ofEarlierTopic() {
			uncommitted[shard] = append(uncommitted[shard], p)
			continue
		}
		pos, err := r.resume(p, c, bounds[p], o)
		if err != nil {
			return nil, nil, err
		}
		positions = append(positions, pos)
	}
	return positions, uncommitted, nil
}

// checkReplay returns a Stop if the positions of a shard together would replay more than max_replay records. AnyReplay
// lifts the limit, as the way out if a snapshot is lost.
func (r Rules) checkReplay(positions []Position) error {
	replayed := map[string]int64{} // the number of records, by shard
	for _, pos := range positions {
		shard := r.Shard(pos.Partition)
		replayed[shard] += pos.Offset - pos.Checkpoint.Replay
		if replayed[shard] > r.MaxReplay && !r.AnyReplay {
			return stream.Stopf("to rebuild the open windows of %s, %d records would have to be read again, more "+
				"than max_replay (%d). Raise max_replay, or use a smaller %s", shard, replayed[shard], r.MaxReplay, r.kind().limitSetting())
		}
	}
	return nil
}

// committedThroughByShard returns the committed-through time of each shard that has commits, which can be None. The
// offsets of a shard can be split over several transactions, so the latest time in its commits counts. Commits for an
// earlier topic count too, because the windows that they have written stay written.
//
// It returns a Stop for a commit that decodeCommit refuses.
func (r Rules) committedThroughByShard(
	committed map[stream.Partition]Committed, acceptOffsets bool,
) (map[string]int64, error) {
	committedThrough := map[string]int64{}
	// The partitions are sorted so that an error names the same one each time.
	for _, p := range slices.SortedFunc(maps.Keys(committed), stream.Partition.Compare) {
		c := committed[p]
		if c.Offset < 0 {
			continue
		}
		k, err := r.decodeCommit(p, c, acceptOffsets)
		if err != nil {
			return nil, err
		}
		shard := r.Shard(p)
		if latest, ok := committedThrough[shard]; !ok || k.CommittedThrough > latest {
			committedThrough[shard] = k.CommittedThrough
		}
	}
	return committedThrough, nil
}

// decodeCommit returns the checkpoint of a commit. It returns a Stop if the commit is from a version of the pipeline
// with other shards, or from another program. Under --accept-offsets, the commit of another program gets a checkpoint
// in which no window is final and nothing is replayed.
func (r Rules) decodeCommit(p stream.Partition, c Committed, acceptOffsets bool) (Checkpoint, error) {
	k, err := DecodeCheckpoint(c.Metadata, c.Offset)
	if err == nil {
		if r.Carry.LeadIn.Least == 0 { // Without counters and gauges, the windows of a lead-in are of no use.
			k.CommittedThrough = k.WritesAfter()
		}
		return k, r.mayTakeOver(k.Fingerprint)
	}
	if !acceptOffsets {
		return k, stream.StopIn(p, "the group's offset %d was not committed by aggrun "+
			"(metadata %.40q). Either use --accept-offsets to continue from that offset with the next complete "+
			"window, or use another --group. Windows that are already in the sink are not written again, unless "+
			"you run the backfill command with --overwrite", c.Offset, c.Metadata)
	}
	return Checkpoint{
		Fingerprint:      r.Fingerprint,
		Replay:           c.Offset,
		Largest:          stream.None,
		CommittedThrough: stream.None,
		Skipped:          stream.None,
		Forgotten:        stream.None,
	}, nil
}

// resume returns the position at which a commit has left a partition, whose log has the bounds b. It returns a Stop if
// the log ends before the commit, or if records that the open windows need are gone. Under --accept-offsets, the
// position then begins with the first record that is left, and skipIncomplete later skips these windows. The
// windows of a lead-in need no flag for that.
func (r Rules) resume(p stream.Partition, c Committed, b Bounds, o Origin) (Position, error) {
	k, err := r.decodeCommit(p, c, o.AcceptOffsets)
	if err != nil {
		return Position{}, err
	}
	// Locate has loaded the snapshots. These are nil and "" if the commit has none, and only the reason is set if its
	// snapshot cannot be used.
	snapshot := r.snapshots.usable[p]
	whyNoSnapshot := r.snapshots.unusable[p]
	change := r.changeFrom(p, &k)
	replayWithoutSnapshot := k.Replay
	if snapshot != nil {
		k.Replay = snapshot.Offset
	}

	if c.Offset > b.End.High {
		return Position{}, stream.StopIn(p, "the log ends at %d, before the committed offset "+
			"%d, so the topic was truncated or recreated. Use another --group to start with the records that it "+
			"has now", b.End.High, c.Offset)
	}
	neededRecordsGone := k.Replay < b.Start
	if neededRecordsGone && !o.AcceptOffsets && !r.losesOnlyLeadIn(c, b) {
		switch {
		case whyNoSnapshot != "": // The commit has a snapshot that should have replaced them.
			changed := r.changesSinceSnapshot(p, &k, o.KeepOpen)
			advice := r.reorderedKeys(k.Fingerprint) + change.advice()
			return Position{}, lostWithSnapshot(p, k.Replay, b.Start, changed, advice, whyNoSnapshot)
		case b.Compaction.Cleaned && k.Replay < b.Oldest(): // Compaction is known to have removed some of them.
			return Position{}, Cleaned(p, Range{From: k.Replay, To: b.Oldest()})
		case b.Since != 0: // They are old enough to be compacted, but may all be there.
			return Position{}, Compacted(p, Range{From: k.Replay, To: b.Start})
		default:
			return Position{}, lostToRetention(p, k.Replay, b.Start)
		}
	}

	pos := Position{
		Partition:             p,
		Offset:                max(c.Offset, b.Start),
		Checkpoint:            k,
		Committed:             true,
		Metadata:              c.Metadata,
		Epoch:                 c.Epoch,
		change:                change,
		EditedTables:          r.editedTables(p.Topic, &k),
		Incomplete:            stream.None,
		Snapshot:              snapshot,
		NoSnapshot:            whyNoSnapshot,
		replayWithoutSnapshot: replayWithoutSnapshot,
	}
	if snapshot != nil {
		pos.Lacks = snapshot.lacks // the results whose accumulators the snapshot does not have
	}
	// The commit of another program does not say which earlier records the open windows need.
	ofOtherProgram := c.IsForeign()
	if !ofOtherProgram {
		// Later steps change the checkpoint, and use this copy to tell which windows may have lost records.
		pos.commit = &foundCommit{Checkpoint: k, offset: c.Offset}
		pos.commit.Replay = replayWithoutSnapshot
		// What the commit knows about event times still holds if only the time of another source has changed.
		pos.commit.Fingerprint = r.fingerprintFor(p, &k)
	}
	pos.missesRecords = ofOtherProgram || neededRecordsGone
	pos.Checkpoint.Replay = max(k.Replay, b.Start)
	return pos, nil
}

// lostToRetention returns the Stop for a partition whose log begins after the first offset that open windows need.
func lostToRetention(p stream.Partition, neededOffset, logStart int64) error {
	return stream.StopIn(p, "retention has removed the records from offset %d to %d, which "+
		"open windows need. Use --accept-offsets once to skip the affected windows and continue with the next "+
		"complete one, and then raise the topic's retention", neededOffset, logStart)
}
