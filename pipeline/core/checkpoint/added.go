package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file begins a rollup, which is a further window size, that is added to a pipeline with commits. It makes up the
// commits that the rollup would have made had it been there, and Locate then continues them like any others.
//
// The rollup never writes a window that its sink has or one that lacks records, and a lack of records never stops the
// other sizes. It begins at the first of these points from which the source still has all records, and no more than
// max_replay of them have to be read again:
//
//  1. After the last result that its shard has in the sink, if that is only a few windows ago. The rollup was then
//     removed for a while, or was a pipeline of its own.
//  2. With the window that is open in the first size.
//  3. With the first window that has lost no records.
//  4. With the next window that has no records yet, which needs no replay. If the spec changes in other ways too,
//     records that are ahead of the clock may count only now, and these are read again.
//
// For example, a rollup of hours is added to a pipeline of minutes that has written its windows up to 14:20 and has
// read records up to 14:21. The rollup's sink ends at 11:00. So it continues from 11:00 if it can, else from 14:00, and
// else from 15:00.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time (Checkpoint.CommittedThrough) says
// that all windows which end by then are final. Times are in nanoseconds, and None is less than every real time.
//
// The effect of a change of the spec is on a scale. From specfields.Records on, windows may have other records, and
// from specfields.Times on, records may have other event times.

// mostMissed is how many windows a rollup catches up on. There is a limit because they are all open until the replay
// ends.
const mostMissed = 48

// addRollup makes up a commit of this window size for each commit in withoutSize, and adds it to own, which has the
// real commits of this size. The commits in withoutSize are those of the first size, whose rules are firstSize.
func (r Rules) addRollup(
	firstSize Rules, asked []stream.Partition, own, withoutSize map[stream.Partition]Committed, o Origin, log Log,
) error {
	if len(withoutSize) == 0 {
		return nil
	}
	r.RecreatedEarlier = o.RecreatedEarlier // The rollup must not begin with a window that had records in an old topic.

	// The offsets of a shard can be split over several transactions, so some of its commits may have the rollup.
	begunShards, err := r.committedThroughByShard(own, o.AcceptOffsets)
	if err != nil {
		return err
	}
	bounds, err := log.Bounds(asked)
	if err != nil {
		return err
	}

	checkpoints := map[string]map[stream.Partition]Checkpoint{} // of the first size, by shard
	sameRows := map[stream.Partition]bool{}
	for p, c := range withoutSize {
		shard := r.Shard(p)
		if checkpoints[shard] == nil {
			checkpoints[shard] = map[stream.Partition]Checkpoint{}
		}
		k, _ := DecodeCheckpoint(c.Metadata, c.Offset) // It was decoded before, to find that it lacks this size.
		sameRows[p] = firstSize.changeFrom(p, &k) == SameRows
		// What the commit knows about event times still holds if only the time of another source has changed.
		k.Fingerprint = firstSize.fingerprintFor(p, &k)
		checkpoints[shard][p] = k
	}

	for _, shard := range slices.Sorted(maps.Keys(checkpoints)) {
		a := addition{
			Rules:     r,
			firstSize: checkpoints[shard],
			commits:   withoutSize,
			bounds:    bounds,
			sameRows:  sameRows,

			missesBefore: stream.None,
		}
		candidates := a.candidates(o)
		if committedThrough, begun := begunShards[shard]; begun {
			// These partitions continue where the others are. But the commit that wrote the last result may be among
			// those that a spec without the rollup has replaced, so the sink can be further.
			candidates = []int64{max(committedThrough, a.lastWritten(o))}
		}
		if err := a.begin(candidates, o, log, own); err != nil {
			return err
		}
	}
	return nil
}

// commitsFound decodes commits that aggrun has made for this window size, and leaves out those of earlier topics.
func (r Rules) commitsFound(commits map[stream.Partition]Committed) map[stream.Partition]*foundCommit {
	found := map[stream.Partition]*foundCommit{}
	for p, c := range commits {
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if err == nil && !c.ofEarlierTopic() {
			k.Fingerprint = r.fingerprintFor(p, &k)
			found[p] = &foundCommit{Checkpoint: k, offset: c.Offset}
		}
	}
	return found
}

// addition is a rollup that begins in one shard.
type addition struct {
	Rules // of the rollup
	// firstSize has the checkpoint of the first window size for each partition of the shard whose commit lacks the
	// rollup.
	firstSize map[stream.Partition]Checkpoint
	// commits has the commits that these checkpoints are from, and those of other shards.
	commits map[stream.Partition]Committed
	// bounds has an entry only for the partitions whose positions are asked for.
	bounds map[stream.Partition]Bounds
	// sameRows says for each partition that no change of the spec since its commit concerns the rows of its source.
	sameRows map[stream.Partition]bool
	// missesBefore is the event time before which the rollup may miss records that were ahead of the clock, because it
	// cannot read them again. It is None if it misses none.
	missesBefore int64
}

// candidates returns the committed-through times with which the rollup may begin, the earliest first. They are points
// 1 and 2 at the top of this file. There is at least one, which is None if nothing is final or written yet.
func (a addition) candidates(o Origin) []int64 {
	writtenThrough := a.lastWritten(o)
	finalThrough := int64(stream.None) // the last boundary of the rollup that the first size has passed
	for _, k := range a.firstSize {
		finalThrough = max(finalThrough, k.WritesAfter())
	}
	if finalThrough != stream.None {
		finalThrough = a.Pane(finalThrough) // This rounds down.
	}

	sinkIsBehind := writtenThrough != stream.None && writtenThrough < finalThrough
	// MaxSpan is the length of the rollup's longest window.
	if sinkIsBehind && (finalThrough-writtenThrough)/a.MaxSpan() <= mostMissed {
		return []int64{writtenThrough, finalThrough}
	}
	return []int64{max(writtenThrough, finalThrough)}
}

// lastWritten returns the end of the last window that the shard has in the rollup's sink, or None.
func (a addition) lastWritten(o Origin) int64 {
	lastEnd := int64(stream.None)
	for p := range a.firstSize {
		lastEnd = max(lastEnd, a.writtenThrough(o, p))
	}
	return lastEnd
}

// begin adds the rollup's commits to into. Their committed-through time is the first of the candidates whose records
// can be replayed, or else the end of the last window that has lost records. If that fails too, the rollup skips all
// windows that may have records already.
func (a addition) begin(candidates []int64, o Origin, log Log, into map[stream.Partition]Committed) error {
	incompleteThrough := int64(stream.None)
	for _, committedThrough := range candidates {
		history, possible, err := a.replayAfter(committedThrough, log)
		if err != nil {
			return err
		}
		if possible {
			a.addCommits(committedThrough, history.First, into)
			return nil
		}
		incompleteThrough = history.IncompleteThrough
	}

	// Several windows can have records. Early on 1 November, October is still open and may have lost its first weeks,
	// while the source has all of November.
	lastCandidate := candidates[len(candidates)-1]
	begunThrough, mayHaveLaterRecords := a.begunThrough(o)
	skippedThrough := max(lastCandidate, begunThrough)
	if lastCandidate < incompleteThrough && incompleteThrough < skippedThrough {
		history, possible, err := a.replayAfter(incompleteThrough, log)
		if err != nil {
			return err
		}
		if possible {
			a.addCommits(incompleteThrough, history.First, into)
			return nil
		}
	}

	// A record that is ahead of the clock can be in a window that is not skipped, so the log is searched for it.
	var firstOffsets map[stream.Partition]int64
	if mayHaveLaterRecords {
		history, _, err := a.replayAfter(skippedThrough, log)
		if err != nil {
			return err
		}
		if a.withinMaxReplay(history.First) {
			firstOffsets = history.First
		} else {
			a.missesBefore = warned.Later(a.latestClock(o), a.MaxFuture)
		}
	}
	a.addCommits(skippedThrough, firstOffsets, into)
	return nil
}

// latestClock returns the latest time that a correct clock can have shown when the bounds of the logs were read.
func (a addition) latestClock(o Origin) int64 {
	latest := o.Now
	for p := range a.firstSize {
		latest = max(latest, o.latestClock(a.bounds[p]))
	}
	return latest
}

// begunThrough returns the end of the last window that may have records before the committed offsets, or None. If the
// spec has changed, it has to go by the clock, and mayHaveLaterRecords says that records can be ahead of that.
func (a addition) begunThrough(o Origin) (end int64, mayHaveLaterRecords bool) {
	end = stream.None
	window := aspectOf(specfields.HashWindow)
	for p, k := range a.firstSize {
		// The windows of two sizes always differ, which is no change of the spec. k is a copy.
		k.Fingerprint[window] = a.Fingerprint[window]
		// After a change of the spec, records may count that the commit has left out of its largest event time. Most
		// of these are before the time on the clock.
		otherRecordsCount := a.Fingerprint.effect(k.Fingerprint) >= specfields.Records && !a.sameRows[p]
		if otherRecordsCount {
			mayHaveLaterRecords = true
			k.Largest = max(k.Largest, o.latestClock(a.bounds[p]))
		}
		// Skip through the last window that holds the largest event time that the first size has read.
		end = max(end, a.lastEndOf(k.Largest))
		// A start such as latest leaves out records without reading them, so Largest does not cover them. They are
		// before the committed-through time, so every window that starts before that time is skipped.
		if k.CommittedThrough != stream.None {
			end = max(end, a.EndOfLastStartedBefore(k.CommittedThrough))
		}
	}
	return end, mayHaveLaterRecords
}

// replayAfter returns the history that the rollup needs for the windows that end after committedThrough. possible
// says that none of their records is gone, and that at most max_replay records have to be read again. It looks only at
// the partitions that are asked for, and whose commits are for the present topic.
func (a addition) replayAfter(committedThrough int64, log Log) (history History, possible bool, err error) {
	partitions := slices.SortedFunc(maps.Keys(a.firstSize), stream.Partition.Compare)
	partitions = slices.DeleteFunc(partitions, func(p stream.Partition) bool {
		_, asked := a.bounds[p]
		return !asked || a.commits[p].ofEarlierTopic()
	})
	firstOpenTime := int64(0) // If no window is final, all records are needed.
	if committedThrough != stream.None {
		firstOpenTime = a.EarliestOpenStart(committedThrough)
	}
	// history.First can be after the committed offset, and then the partition replays nothing.
	history, err = a.History(partitions, firstOpenTime, nil, a.firstSize, a.bounds, log)
	openWindowsComplete := history.IncompleteThrough <= committedThrough
	return history, openWindowsComplete && a.withinMaxReplay(history.First), err
}

// withinMaxReplay reports whether a replay from firstOffsets on reads at most max_replay records again.
func (a addition) withinMaxReplay(firstOffsets map[stream.Partition]int64) bool {
	replayed := int64(0)
	for p, first := range firstOffsets {
		replayed += max(0, a.commits[p].Offset-first)
	}
	return replayed <= a.MaxReplay
}

// addCommits adds to into the commits of a rollup that has skipped the windows up to skippedThrough, and that needs the
// records from firstOffsets on. A partition without such an offset replays nothing.
//
// Each checkpoint begins as a copy of that of the first size, because what that knows about the log holds for the
// rollup too.
func (a addition) addCommits(
	skippedThrough int64, firstOffsets map[stream.Partition]int64, into map[stream.Partition]Committed,
) {
	for p, k := range a.firstSize {
		c := a.commits[p]
		hasOtherEventTimes := a.Fingerprint.effect(k.Fingerprint) >= specfields.Times
		if hasOtherEventTimes { // What the commit knows about event times no longer holds.
			k.Largest = stream.None
			k.Delay = 0
			k.HistoryAge = 0
			k.Leads = nil
		}
		k.Fingerprint = a.Fingerprint
		k.Settings = a.Settings
		// The other sections describe the state of the first size, such as its snapshot.
		k.Sections = Sections{SectionWarnings: inheritedWarnings(&k)}
		k.Warn(warned.Before(stream.WindowsUncertain, a.missesBefore), a.Windows)
		k.CommittedThrough = skippedThrough
		k.Skipped = skippedThrough
		if first, ok := firstOffsets[p]; ok && first < c.Offset {
			// moveReplay needs the clock time in case the checkpoint has no reading of it for max_future.
			now := a.bounds[p].End.Asked
			k.moveReplay(first, now)
		} else {
			k.Replay = c.Offset
		}
		c.Metadata = k.Encode(c.Offset)
		into[p] = c
	}
}
