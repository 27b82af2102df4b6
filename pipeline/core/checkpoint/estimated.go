package checkpoint

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file decides which windows carry the warning start-estimated, because they are computed from a log that has lost
// records, and nothing proves that none of these was theirs.
//
// completeness.go estimates how recent the lost records were, and skips the windows up to there. That estimate has to be
// tight, since a skipped window is lost too, and so it is sometimes wrong. The warning only has to be safe. A window
// carries it unless one of these holds:
//
//   - The window begins after the moment of the start.
//   - The user has vouched for it with --complete-from.
//   - A commit shows that the lost records were earlier.
//   - The log still has 1,000 records, the window begins after all of their event times, and retention by time cannot
//     have reached it yet.
//
// Take a pipeline that starts on 20 October, on a topic that keeps 7 days and begins with records of the 13th. If the
// topic is busy, its first 1,000 records are of that day too, and the windows from the 14th on are clean. If it has one
// record an hour, all windows up to the 20th carry the warning, because a few old records at the start of the log could
// hide any loss.
//
// A new shard with counters or gauges also looks back from its first window. leadin.go warns if those records are gone.
//
// Times are in nanoseconds, and None is less than every real time.

const (
	// convincingRecords is how many records at the start of a log are taken to show how far it reaches back.
	convincingRecords = 1000
	// mostOffsetsSampled limits the offsets that are read to find these records. Transaction markers and aborted records
	// have offsets too.
	mostOffsetsSampled = 8 * convincingRecords
)

// loss describes a partition whose log has lost records that some windows may need.
type loss struct {
	stream.Partition
	// before is a time that all lost records of these windows are known to be before.
	before int64
	// firstNeeded is an offset before which the log has no record of these windows, or 0 if that is not known.
	firstNeeded int64
}

// warnOfEstimates gives start-estimated to the positions that read their open windows from a log with lost records.
// committedThrough has an entry for each shard with commits.
func (r Rules) warnOfEstimates(
	positions []Position, committedThrough map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	recreated, err := r.mayBeRecreated(positions, committedThrough, bounds, o, log)
	if err != nil {
		return err
	}
	var losses []loss
	var all []*Position
	for i := range positions {
		pos := &positions[i]
		all = append(all, pos)
		b := bounds[pos.Partition]
		l, readsAfresh := r.lossOf(pos, b, o)
		if !readsAfresh {
			continue
		}
		r.warnBefore(pos, stream.StartEstimated, pos.Checkpoint.deletedBefore())
		if b.Start > 0 || recreated[pos.Partition] {
			losses = append(losses, l)
		}
	}
	if err := r.warnOfLosses(all, losses, bounds, o, log); err != nil {
		return err
	}
	for _, pos := range all {
		if recreated[pos.Partition] {
			pos.Checkpoint.noteRecreated()
		}
	}
	return nil
}

// deletedBefore returns the event time before which a deleted topic may have had records of a checkpoint's shard, or None.
func (c *Checkpoint) deletedBefore() int64 {
	stored, _ := warned.DecodeSection(c.Sections[SectionWarnings])
	return cmp.Or(stored.DeletedBefore, stream.None)
}

// noteRecreated makes the checkpoint of a recreated topic remember for good which times lack records. Its warnings are
// dropped with their windows, but a longer window that is added later can reach back to the same times.
func (c *Checkpoint) noteRecreated() {
	stored, _ := warned.DecodeSection(c.Sections[SectionWarnings])
	for _, r := range stored.Settled {
		if r.Warning.Has(stream.StartEstimated | stream.WindowsPartial) {
			stored.DeletedBefore = max(stored.DeletedBefore, r.To)
		}
	}
	c.Sections[SectionWarnings] = stored.Encode()
}

// warnOfLosses gives start-estimated to the windows of some positions that their losses leave in doubt.
func (r Rules) warnOfLosses(
	positions []*Position, losses []loss, bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	doubtfulBefore, err := r.doubtfulBefore(losses, bounds, o, log)
	for _, pos := range positions {
		if before, ok := doubtfulBefore[pos.Partition]; ok {
			r.warnBefore(pos, stream.StartEstimated, before)
		}
	}
	return err
}

// lossOf returns the loss of a position whose log has lost records. readsAfresh is false if the position simply
// continues its commit, whose warnings then still hold.
func (r Rules) lossOf(pos *Position, b Bounds, o Origin) (l loss, readsAfresh bool) {
	l = loss{Partition: pos.Partition, before: o.latestClock(b)}
	switch {
	case !pos.Committed:
		l.before = min(l.before, vouchedFrom(o.CompleteFrom))
		if !r.hasTimeField(pos.Partition) && r.kind().followsFromCommittedThrough() {
			l.firstNeeded = pos.Offset
		}
	case r.addedTo[pos.Partition] != nil:
		l.before = r.lostBefore(pos.Partition, r.addedTo[pos.Partition], b, l.before)
		l.firstNeeded = pos.Checkpoint.Replay
	case pos.readsAllAgain:
		l.before = r.lostBefore(pos.Partition, pos.commit, b, l.before)
		l.firstNeeded = pos.Checkpoint.Replay
	case pos.missesRecords:
		l.before = r.lostBefore(pos.Partition, pos.commit, b, l.before)
	default:
		return l, false
	}
	return l, true
}

// vouchedFrom returns the time of --complete-from, or one after all windows without that flag.
func vouchedFrom(completeFrom *int64) int64 {
	if completeFrom == nil {
		return warned.Farthest
	}
	return *completeFrom
}

// lostBefore returns a time that the commit k proves to be after all those lost records of a log which this version
// would count. k may be nil. clock is the latest time that a correct clock can show, which is the answer without proof.
func (r Rules) lostBefore(p stream.Partition, k *foundCommit, b Bounds, clock int64) int64 {
	if k == nil || !r.sameTimes(k) {
		return clock
	}
	afterLargest := warned.Later(k.Largest, 1) // A record that was ahead of the clock can be among the lost ones.
	stored, known := k.Warned()
	hasReadAllLost := b.Start > 0 && b.Start <= k.offset
	if !hasReadAllLost || !known {
		return max(clock, afterLargest)
	}

	// What the commit has never read is either in final windows, or among its own doubts. With hopping windows, the open
	// ones begin before the last final one ends.
	sameWindows, sameRows := r.compareWithCommit(p, &k.Checkpoint)
	neverRead := k.CommittedThrough
	if sameWindows {
		neverRead = r.firstOpenTime(k.CommittedThrough)
	}
	neverRead = min(neverRead, max(clock, afterLargest)) // Windows can be final ahead of their time.
	for _, doubt := range stored {
		if doubt.Warning.Has(stream.StartEstimated | stream.BegunByOlderRelease) {
			neverRead = max(neverRead, doubt.To)
		}
	}
	neededNoLostRecord := sameRows && b.Start <= k.Replay
	if neededNoLostRecord {
		return neverRead
	}
	return max(neverRead, afterLargest)
}

// mayBeRecreated returns the partitions of some positions whose logs may have replaced earlier ones, so that they have
// lost records although they begin at offset 0. Unlike the rules in recreated.go, it skips nothing, and so can afford
// to suspect short windows and single topics too.
func (r Rules) mayBeRecreated(
	positions []Position, committedThrough map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) (map[stream.Partition]bool, error) {
	recreated := map[stream.Partition]bool{}
	suspects := map[string][]stream.Partition{} // by topic: those that only the results in a sink can give away
	var allSuspects []stream.Partition
	for i := range positions {
		pos := &positions[i]
		isAdded := r.addedTo[pos.Partition] != nil
		_, hasResults := o.FirstResults[pos.Topic]
		_, shardHasCommits := committedThrough[r.Shard(pos.Partition)]
		switch {
		case pos.Anew:
			recreated[pos.Partition] = true
		case pos.commit != nil && !isAdded:
			// The commit is for this very log.
		case !pos.Committed && shardHasCommits:
			// The partition is new, so it is expected to begin after the results of its shard.
		case o.RecreatedEarlier[pos.Topic] != 0:
			recreated[pos.Partition] = !o.isAddedSinceCheck(pos.Partition)
		case hasResults && !isAdded && bounds[pos.Partition].Start == 0:
			suspects[pos.Topic] = append(suspects[pos.Topic], pos.Partition)
			allSuspects = append(allSuspects, pos.Partition)
		}
	}
	if err := r.sampleHeads(allSuspects, bounds, log); err != nil {
		return nil, err
	}
	for topic, partitions := range suspects {
		_, beginsAfterResults := r.logsBeginAfter(o.FirstResults[topic], partitions, bounds, o)
		for _, p := range partitions {
			recreated[p] = beginsAfterResults
		}
	}
	return recreated, nil
}

// Estimated says which windows of a backfill carry start-estimated: for each partition whose log or shard has lost
// records, those that begin before its time in the result. firstOffsets has the partitions of the backfill, each with the
// offset from History. live has the checkpoints of the live pipeline. They can show that a topic was deleted, but cannot
// lift any doubt, because they are about later windows.
func (r Rules) Estimated(
	firstOffsets map[stream.Partition]int64, completeFrom *int64,
	live map[stream.Partition]Checkpoint, bounds map[stream.Partition]Bounds, log Log,
) (map[stream.Partition]int64, error) {
	var losses []loss
	for p, firstNeeded := range firstOffsets {
		b := bounds[p]
		if b.Start == 0 && r.RecreatedEarlier[p.Topic] == 0 {
			continue
		}
		before := min(Origin{}.latestClock(b), vouchedFrom(completeFrom))
		losses = append(losses, loss{Partition: p, before: before, firstNeeded: firstNeeded})
	}
	estimatedBefore, err := r.doubtfulBefore(losses, bounds, Origin{}, log)
	deletedBefore := r.DeletedTopics(live, bounds)
	for p := range firstOffsets {
		if before, ok := deletedBefore[r.Shard(p)]; ok {
			raiseTime(estimatedBefore, p, min(before, vouchedFrom(completeFrom)))
		}
	}
	return estimatedBefore, err
}

// DeletedTopics returns the shards that have lost a topic, each with the event time before which it may have had records.
// live has the checkpoints of the topics that are left.
func (r Rules) DeletedTopics(live map[stream.Partition]Checkpoint, bounds map[stream.Partition]Bounds) map[string]int64 {
	topicsLeft := map[string]CommittedTopics{} // by shard
	for p := range live {
		if topicsLeft[r.Shard(p)] == nil {
			topicsLeft[r.Shard(p)] = CommittedTopics{}
		}
		topicsLeft[r.Shard(p)][p.Topic] = true
	}
	deletedBefore := map[string]int64{}
	for p, k := range live {
		shard := r.Shard(p)
		if before := k.deletedBefore(); before != stream.None {
			raiseTime(deletedBefore, shard, before)
		}
		// No worker may have run since the deletion. If the spec names other topics, it has left one out on purpose.
		namesSameTopics := k.Settings.topicsHash() == r.Settings.topicsHash()
		if namesSameTopics && topicsLeft[shard].HasLostOne(k.Basis().Topics) {
			raiseTime(deletedBefore, shard, Origin{}.latestClock(bounds[p]))
		}
	}
	return deletedBefore
}

// doubtfulBefore returns, for each of some losses, the time before which a window may lack lost records. That is the
// time of the loss, or an earlier one if the first records of the log are convincing.
func (r Rules) doubtfulBefore(
	losses []loss, bounds map[stream.Partition]Bounds, o Origin, log Log,
) (map[stream.Partition]int64, error) {
	e := evidence{Rules: r, bounds: bounds, origin: o, log: log, retentions: map[string]int64{}}
	doubtfulBefore := map[stream.Partition]int64{}
	expiredBefore := map[stream.Partition]int64{} // only of the logs whose first records have to be read
	var toSample []stream.Partition
	for _, l := range losses {
		p := l.Partition
		doubtfulBefore[p] = l.before
		if l.before == stream.None || bounds[p].End.Stable-bounds[p].Start < convincingRecords {
			continue
		}
		expired := e.expiredBefore(p)
		switch {
		case expired >= l.before:
			// The first records cannot lift any doubt.
		case l.firstNeeded >= bounds[p].Start+mostOffsetsSampled:
			doubtfulBefore[p] = expired // They are known to be earlier than the windows.
		default:
			expiredBefore[p] = expired
			toSample = append(toSample, p)
		}
	}

	latestTimes, err := r.latestOfFirstRecords(toSample, bounds, log)
	for p, latest := range latestTimes {
		doubtfulBefore[p] = min(doubtfulBefore[p], max(expiredBefore[p], warned.Later(latest, 1)))
	}
	return doubtfulBefore, err
}

// expiredBefore returns the event time before which records may have expired from a log, or None if they never do.
func (e *evidence) expiredBefore(p stream.Partition) int64 {
	latestExpired := e.byRetention(p)
	if e.retentions[p.Topic] == 0 {
		return stream.None
	}
	return latestExpired
}

// latestOfFirstRecords returns the latest event time among the first convincingRecords records of some logs. It leaves
// out the logs that have fewer records, or none whose time can be read.
func (r Rules) latestOfFirstRecords(
	partitions []stream.Partition, bounds map[stream.Partition]Bounds, log Log,
) (map[stream.Partition]int64, error) {
	ranges := map[stream.Partition]Range{}
	for _, p := range partitions {
		ranges[p] = Range{From: bounds[p].Start, To: bounds[p].Start + convincingRecords}
	}
	counts := map[stream.Partition]int64{}
	latestTimes := map[stream.Partition]int64{}
	for len(ranges) > 0 {
		samples, err := r.readSamples(ranges, log)
		if err != nil {
			return nil, err
		}
		for p, read := range ranges {
			times := r.eventTimesOf(p, samples[p])
			times = times[:min(int64(len(times)), convincingRecords-counts[p])] // The range may hold more than are missing.
			if len(times) > 0 {
				raiseTime(latestTimes, p, slices.Max(times))
			}
			counts[p] += int64(len(samples[p].Timestamps))
			// With a transaction for each record, only every other offset has one.
			missing := convincingRecords - counts[p]
			lastOffset := min(bounds[p].Start+mostOffsetsSampled, bounds[p].End.Stable)
			ranges[p] = Range{From: read.To, To: min(read.To+max(2*missing, convincingRecords/4), lastOffset)}
			if missing <= 0 || read.To >= lastOffset {
				delete(ranges, p)
			}
		}
	}
	for p, count := range counts {
		if count < convincingRecords {
			delete(latestTimes, p)
		}
	}
	return latestTimes, nil
}

// eventTimesOf returns the event times in a sample of a partition.
func (r Rules) eventTimesOf(p stream.Partition, s Sample) []int64 {
	if r.hasTimeField(p) {
		return s.EventTimes
	}
	return s.Timestamps
}
