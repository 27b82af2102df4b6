package checkpoint

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/unique"
)

// This file finds where the deduplication of source.unique starts reading.
//
// A replay rebuilds the open windows by reading their records again, from Checkpoint.Replay on. To find the same
// duplicates as the first reading, it has to know the rows that were remembered at that offset. So deduplication starts
// earlier, unless a snapshot holds these rows. If unique.within is 10 minutes and the open windows begin at 12:00, a row
// of 12:01 can repeat one of 11:51, and the rows from 11:50 on are needed.
//
// All window sizes of a pipeline share the deduplication of a partition, but each stores a start for its own Replay.
// The start is stored with a label, which is a hash of what makes a row a duplicate, and holds only under the same
// label. A label of 0 stands for no start, or for a source without unique. Times are event times in nanoseconds.
//
// A unique.Start has an offset, and the time that deduplication had reached before it, which is None if it is not
// known.

// UniqueStart returns where deduplication has to start so that its verdicts are right from Replay on. If the checkpoint
// has no start, that is Replay itself.
func (c *Checkpoint) UniqueStart() unique.Start {
	if start, label := unique.StartOf(c.Sections[SectionUnique]); label != 0 {
		return start
	}
	return unique.Start{Offset: c.Replay, Time: stream.None}
}

// DedupSection returns the SectionUnique for deduplication that starts at an offset, and knows nothing of the records
// before it.
func DedupSection(rules unique.Rules, offset int64) string {
	return unique.Start{Offset: offset, Time: stream.None}.Section(rules.Label)
}

// HasUniqueState reports whether the snapshot of a position holds the deduplication state that the position needs.
// Snapshot.UniqueLabel is the label of that state, or 0 if the snapshot has none.
func (pos *Position) HasUniqueState() bool {
	_, label := unique.StartOf(pos.Checkpoint.Sections[SectionUnique])
	if label == 0 || pos.Snapshot == nil {
		return false
	}
	return unique.Opens(label, pos.Snapshot.UniqueLabel)
}

// firstOffset returns the first offset that one window size needs, for its windows or for deduplication.
func (pos *Position) firstOffset() int64 {
	if pos.HasUniqueState() || pos.Checkpoint.Sections[SectionUnique] == "" {
		return pos.Checkpoint.Replay
	}
	return min(pos.Checkpoint.UniqueStart().Offset, pos.Checkpoint.Replay)
}

// Earliest returns the position of the window size whose replay begins at the earliest offset. Its deduplication serves
// the other sizes too. Of several with the same Replay, it is the one that knows the most earlier rows.
func (pos *Position) Earliest() *Position {
	knowsRowsFrom := func(size *Position) int64 {
		if size.HasUniqueState() {
			return -1 // A snapshot has all rows that are needed, which is better than any offset.
		}
		return size.firstOffset()
	}
	return slices.MinFunc(pos.Sizes(), func(a, b *Position) int {
		return cmp.Or(
			cmp.Compare(a.Checkpoint.Replay, b.Checkpoint.Replay),
			cmp.Compare(knowsRowsFrom(a), knowsRowsFrom(b)),
		)
	})
}

// dedupRules returns the settings of unique for a topic. They are zero if it is not deduplicated.
func (r Rules) dedupRules(topic string) unique.Rules {
	if r.Unique == nil {
		return unique.Rules{}
	}
	return r.Unique(topic)
}

// locateDedupStarts gives each position with unique a start for its deduplication. The start in its commit holds, unless
// it has another label, or the windows may need earlier rows now. committedThrough has, for each shard with commits,
// the time up to which its windows are final.
func (r Rules) locateDedupStarts(
	positions []Position, committedThrough map[string]int64, bounds map[stream.Partition]Bounds, log Log,
) error {
	byFirstOpenTime := map[int64][]*Position{}
	for i := range positions {
		pos := &positions[i]
		c := &pos.Checkpoint
		rules := r.dedupRules(pos.Topic)

		_, storedLabel := unique.StartOf(c.Sections[SectionUnique])
		// replayWithoutSnapshot is the Replay in the commit, for which the start was stored. Recomputed says that the
		// open windows are computed again from the source, as after a change of the spec.
		replayMovedBack := c.Replay < pos.replayWithoutSnapshot
		recomputed := pos.Takeover != nil && pos.Takeover.Outcome == Recomputed
		if storedLabel != rules.Label || replayMovedBack || recomputed {
			c.Sections[SectionUnique] = ""
		}

		// The commit of one partition can be behind those of the others in its shard.
		finalThrough := c.CommittedThrough
		if ofShard, ok := committedThrough[r.Shard(pos.Partition)]; ok {
			finalThrough = max(finalThrough, ofShard)
		}
		firstOpenTime := int64(stream.None) // where the first open window begins
		if finalThrough != stream.None {
			firstOpenTime = r.EarliestOpenStart(finalThrough)
		}
		// Sessions that resume from their sink count all records from their horizon on. That is earlier than the open
		// sessions need if some sessions are skipped because of retention.
		if horizon := c.Sessions().Horizon; !pos.Committed && horizon != stream.None {
			firstOpenTime = min(firstOpenTime, horizon)
		}
		if rules.Label != 0 {
			byFirstOpenTime[firstOpenTime] = append(byFirstOpenTime[firstOpenTime], pos)
		}
	}
	for _, firstOpenTime := range slices.Sorted(maps.Keys(byFirstOpenTime)) {
		if err := r.searchDedupStarts(byFirstOpenTime[firstOpenTime], firstOpenTime, bounds, log); err != nil {
			return err
		}
	}
	return nil
}

// searchDedupStarts searches a start for those positions with unique that have none. It is early enough for the rows
// with an event time from firstOpenTime on, or for all rows if that is None: the records before the start are older than
// anything that these rows can repeat. Then it moves the starts of all positions into their logs.
func (r Rules) searchDedupStarts(
	positions []*Position, firstOpenTime int64, bounds map[stream.Partition]Bounds, log Log,
) error {
	byRules := map[unique.Rules][]*Position{}
	for _, pos := range positions {
		rules := r.dedupRules(pos.Topic)
		if rules.Label != 0 && pos.Checkpoint.Sections[SectionUnique] == "" {
			byRules[rules] = append(byRules[rules], pos)
		}
	}
	for rules, some := range byRules {
		neededTime := rules.Before(firstOpenTime) // earlier by unique.within
		offsets, err := r.searchEventTime(partitionsOf(some), max(neededTime, 0), bounds, log)
		if err != nil {
			return err
		}
		for _, pos := range some {
			c := &pos.Checkpoint
			// The search misses records whose event time is far ahead of their timestamp. Leads says where these are.
			startOffset := min(offsets[pos.Partition], c.Replay, c.Leads.firstOffset(neededTime))
			// A search cannot see removed records, so any of them may be needed too. clampDedupStarts looks into that.
			// Passing a few old records at the start of the log proves nothing, because these may be stragglers.
			logStart := bounds[pos.Partition].Start
			if logStart > 0 && startOffset <= logStart+mostStragglers {
				startOffset = 0
			}
			// Deduplication advances its time by whole blocks of offsets, so it starts at the beginning of one.
			c.Sections[SectionUnique] = DedupSection(rules, rules.Align(startOffset))
		}
	}
	return r.clampDedupStarts(positions, firstOpenTime, bounds, log)
}

// clampDedupStarts moves the starts of deduplication past the records that retention has removed. It sets
// Position.Forgot where a row from firstOpenTime on may repeat a removed row that has counted, and so count again.
func (r Rules) clampDedupStarts(
	positions []*Position, firstOpenTime int64, bounds map[stream.Partition]Bounds, log Log,
) error {
	var lostCountedRows []*Position
	for _, pos := range positions {
		c := &pos.Checkpoint
		logStart := bounds[pos.Partition].Start
		start, label := unique.StartOf(c.Sections[SectionUnique])
		startIsRemoved := label != 0 && start.Offset < logStart
		if !startIsRemoved || pos.HasUniqueState() { // A snapshot that holds the rows needs no earlier records.
			continue
		}
		start.Offset = logStart
		c.Sections[SectionUnique] = start.Section(label)
		if pos.Committed { // Without a commit, the removed rows are not known to have counted.
			lostCountedRows = append(lostCountedRows, pos)
		}
	}
	if lostCountedRows == nil {
		return nil
	}

	// The removed rows are taken to be no later than the first records that are left.
	partitions := partitionsOf(lostCountedRows)
	firstKept, err := log.AtTime(partitions, 0)
	if err != nil {
		return err
	}
	r = r.withHeads()
	if err := r.sampleHeads(partitions, bounds, log); err != nil {
		return err
	}
	for _, pos := range lostCountedRows {
		latestRemovedTime := firstKept[pos.Partition].Time
		nextRowTime := firstOpenTime
		if latestRemovedTime == stream.None {
			// The log is empty. So the latest row that was read is gone, and the next one is expected now.
			latestRemovedTime = pos.Checkpoint.Largest
			nextRowTime = bounds[pos.Partition].End.Asked // the clock time at which the bounds were read
		} else {
			// The very first record may be a straggler, and its timestamp need not be its event time.
			const cautious = false
			b := bounds[pos.Partition]
			byHead := r.removedThrough(pos.Partition, b, stream.None, b.End.Asked+clocksDiffer, cautious)
			latestRemovedTime = max(latestRemovedTime, byHead)
		}
		// Before subtracts unique.within.
		pos.Forgot = latestRemovedTime >= r.dedupRules(pos.Topic).Before(nextRowTime)
	}
	return nil
}

// partitionsOf returns the partition of each position.
func partitionsOf(positions []*Position) []stream.Partition {
	partitions := make([]stream.Partition, len(positions))
	for i, pos := range positions {
		partitions[i] = pos.Partition
	}
	return partitions
}
