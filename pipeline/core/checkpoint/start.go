package checkpoint

import (
	"maps"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the positions of partitions that have no commit.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time says that all windows
// which end by then are final, and later windows are open. A window that may lack records is incomplete. Times are in
// nanoseconds, and None is less than every real time.
//
// A gap is the part of a partition's history that will not be read. From the gaps of a shard, incompleteThrough
// estimates the end of its last incomplete window, which is None if there is no such window.

// locateUncommitted returns the positions of those partitions of a shard that have no commit. What the other partitions
// of the shard have committed counts first, then what its sink has, and then the start that the spec asks for.
// committedThrough has an entry for each shard with commits.
func (r Rules) locateUncommitted(
	shard string, partitions []stream.Partition, committedThrough map[string]int64,
	bounds map[stream.Partition]Bounds, o Origin, log Log,
) ([]Position, error) {
	through, shardHasCommits := committedThrough[shard]
	if shardHasCommits {
		return r.join(partitions, through, bounds, o, log)
	}
	writtenThrough := r.writtenThrough(o, partitions[0]) // the end of the shard's last window in its sink
	if writtenThrough != stream.None {
		return r.resumeFromSink(partitions, writtenThrough, bounds, o, log)
	}
	return r.startNewShard(partitions, bounds, o, log)
}

// join returns the positions of partitions without a commit in a shard that has commits.
//
// If retention has removed records of these partitions, no window is skipped for that, because records of the other
// partitions have been counted in it already. Position.Partial names these windows instead.
func (r Rules) join(
	partitions []stream.Partition, committedThrough int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) ([]Position, error) {
	positions, err := r.joiningPositions(partitions, committedThrough, bounds, log)
	if err != nil {
		return nil, err
	}
	offsets := map[stream.Partition]int64{}
	for _, pos := range positions {
		offsets[pos.Partition] = pos.Offset
	}
	gaps := r.gapsBefore(partitions, offsets, stream.None, o)
	incompleteThrough, err := r.incompleteThrough(gaps, bounds, o, log)
	if incompleteThrough > committedThrough {
		for i := range positions {
			positions[i].Partial = incompleteThrough
		}
	}
	return positions, err
}

// joiningPositions chooses where partitions begin that join a shard with commits.
//
// They usually begin with their oldest record, so that each record is counted, as late if its windows are final. But a
// topic with a long history can have more than max_replay of these late records. Then the partitions begin with the
// first record that an open window needs, and Position.Unread says how many records that leaves out.
func (r Rules) joiningPositions(
	partitions []stream.Partition, committedThrough int64, bounds map[stream.Partition]Bounds, log Log,
) ([]Position, error) {
	oldest := startOffsets(partitions, bounds)
	if committedThrough == stream.None { // No window is final, so no record is late.
		return r.newPositions(partitions, oldest, committedThrough, stream.None), nil
	}
	firstOpenTime := r.EarliestOpenStart(committedThrough)
	firstNeeded, err := r.searchEventTime(partitions, firstOpenTime, bounds, log)
	if err != nil {
		return nil, err
	}

	lateRecords := int64(0)
	for _, p := range partitions {
		// If a field holds the event time, the timestamps that the search went by may say nothing. So the partition
		// reads at least its share of max_replay.
		if r.hasTimeField(p) {
			shareBegins := bounds[p].End.High - r.MaxReplay/int64(len(partitions))
			firstNeeded[p] = max(oldest[p], min(firstNeeded[p], shareBegins))
		}
		lateRecords += firstNeeded[p] - oldest[p]
	}
	if lateRecords <= r.MaxReplay {
		return r.newPositions(partitions, oldest, committedThrough, stream.None), nil
	}

	positions := r.newPositions(partitions, firstNeeded, committedThrough, stream.None)
	for i, p := range partitions {
		positions[i].Unread = firstNeeded[p] - oldest[p]
	}
	return positions, nil
}

// startNewShard returns the positions of a shard that has neither commits nor results. The partitions that were there
// when the pipeline first started begin where the spec's start says, and later ones begin with their first record.
// The shard skips all windows that may lack records because of that, or because retention has removed some.
func (r Rules) startNewShard(
	partitions []stream.Partition, bounds map[stream.Partition]Bounds, o Origin, log Log,
) ([]Position, error) {
	var present, addedLater []stream.Partition
	for _, p := range partitions {
		if o.Present[p] {
			present = append(present, p)
		} else {
			addedLater = append(addedLater, p)
		}
	}
	offsets, skippedThrough, err := r.offsetsAtStart(present, o.Start, bounds, o, log)
	if err != nil {
		return nil, err
	}
	maps.Copy(offsets, startOffsets(addedLater, bounds))

	// Both times stay None unless the start is a time, and applies to some partition.
	startsAt := int64(stream.None)
	wantedTime := int64(stream.None)
	if t, hasTime := startTime(o.Start, o.Now); hasTime && len(present) > 0 {
		startsAt = t
		wantedTime = r.kind().firstNeeded(t) // This is t, or for sessions an earlier time.
	}
	startsAtLatest := o.Start.Kind == spec.StartLatest && len(present) > 0

	gaps := r.gapsBefore(partitions, offsets, wantedTime, o)
	for i := range gaps {
		// Unlike the other starts, latest passes over records of open windows that are still in the log.
		gaps[i].unsearched = startsAtLatest
	}
	// If the sinks show that the topics were recreated, the records of the old ones count as missing too.
	if err := r.noteRecreated(gaps, bounds, o, log); err != nil {
		return nil, err
	}
	incompleteThrough, err := r.incompleteThrough(gaps, bounds, o, log)
	if err != nil {
		return nil, err
	}

	// Position.Incomplete leads to a warning, so it is set only for windows that the start itself would not leave out.
	skipsMoreThanAsked := incompleteThrough > skippedThrough && !startsAtLatest
	skippedThrough = max(skippedThrough, incompleteThrough)
	positions := r.newPositions(partitions, offsets, skippedThrough, skippedThrough)
	if skipsMoreThanAsked {
		for i := range positions {
			positions[i].Incomplete = incompleteThrough
		}
	}
	r.kind().start(positions, startsAt, incompleteThrough) // Only sessions have something to add.
	return positions, r.addLeadIn(positions, bounds, o, log)
}

// startTime returns the time that a start asks for. hasTime is false for earliest and latest, and t then means nothing.
func startTime(start spec.Start, now int64) (t int64, hasTime bool) {
	if start.Kind == spec.StartAgo {
		return now - int64(start.Ago), true
	}
	return start.Time.UnixNano(), start.Kind == spec.StartTime
}

// newPositions returns positions for partitions without a commit, which begin at the given offsets with nothing to
// replay. The two times become CommittedThrough and Skipped of their checkpoints. The windows that end by
// skippedThrough are not written from the records of these partitions.
func (r Rules) newPositions(
	partitions []stream.Partition, offsets map[stream.Partition]int64, committedThrough, skippedThrough int64,
) []Position {
	positions := make([]Position, len(partitions))
	for i, p := range partitions {
		positions[i] = Position{
			Partition:  p,
			Offset:     offsets[p],
			Epoch:      -1,
			Incomplete: stream.None,
			Checkpoint: Checkpoint{
				Fingerprint:      r.Fingerprint,
				Replay:           offsets[p],
				Largest:          stream.None,
				CommittedThrough: committedThrough,
				Skipped:          skippedThrough,
				Forgotten:        stream.None,
			},
		}
	}
	return positions
}

// offsetsAtStart returns the offsets at which a start makes partitions begin. If the start is a time, skippedThrough is
// the end of the last window that begins before that time, and so would lack records. Otherwise it is None.
func (r Rules) offsetsAtStart(
	partitions []stream.Partition, start spec.Start, bounds map[stream.Partition]Bounds, o Origin, log Log,
) (offsets map[stream.Partition]int64, skippedThrough int64, err error) {
	if t, hasTime := startTime(start, o.Now); hasTime && len(partitions) > 0 {
		offsets, err = r.searchStart(partitions, r.kind().firstNeeded(t), bounds, log)
		return offsets, r.EndOfLastStartedBefore(t), err
	}
	offsets = startOffsets(partitions, bounds)
	if start.Kind == spec.StartLatest {
		for _, p := range partitions {
			offsets[p] = bounds[p].End.High
		}
	}
	return offsets, stream.None, nil
}
