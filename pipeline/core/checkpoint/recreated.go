package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file notices that the logs of a shard are not those from which its sink was written, although the group has no
// commit that could tell. The topics were recreated, or they are mirrors on another cluster. Such logs begin at
// offset 0, so they look complete.
//
// The sink gives them away. If it has a result of 1 April, and no log has a record from before 6 April, then the
// records of five days are gone, and April must not be written from the rest. If only some topics of a shared sink
// were recreated, nothing tells them from new or quiet ones. Their windows are written, and a warning names them.
//
// A shard is the set of partitions that are aggregated together. A gap is the part of a partition's history that will
// not be read, and the head of a log is its first few records, whose times sampleHeads reads into r.sampled.heads.
// Origin.FirstResults has, by source topic, the earliest window in its sinks. Times are in nanoseconds.

// ResultWindow is the window [Start, End) of a result, in event time.
type ResultWindow struct{ Start, End int64 }

func (w ResultWindow) holds(eventTime int64) bool { return w.Start <= eventTime && eventTime < w.End }

// sinkCanShowRecreation reports whether it is worth comparing a partition's log with the first result in its sinks.
// There has to be such a result, and the windows have to be long, which are those with snapshots. Short windows go on
// without the records of the old topic.
func (r Rules) sinkCanShowRecreation(p stream.Partition, o Origin) bool {
	_, hasResults := o.FirstResults[p.Topic]
	return hasResults && r.Snapshots
}

// partitionsByShard returns the partitions that are asked for or have an entry in the group's commits, by shard. Each
// list is sorted, and has no partition twice. Locate keeps the result in r.shards, for noteRecreated.
func (r Rules) partitionsByShard(
	asked []stream.Partition, committed map[stream.Partition]Committed,
) map[string][]stream.Partition {
	all := slices.AppendSeq(slices.Clone(asked), maps.Keys(committed))
	slices.SortFunc(all, stream.Partition.Compare)
	byShard := map[string][]stream.Partition{}
	for _, p := range slices.Compact(all) {
		shard := r.Shard(p)
		byShard[shard] = append(byShard[shard], p)
	}
	return byShard
}

// noteRecreated sets recreatedAt in the gaps of one shard, if its sinks have a result from before all its records. The
// windows that may have had records in the old topics then count as incomplete.
func (r Rules) noteRecreated(gaps []gap, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	if len(gaps) == 0 || !r.sinkCanShowRecreation(gaps[0].Partition, o) {
		return nil
	}
	// A worker may be assigned only a part of the shard, and the results may be of the other part. So all partitions of
	// the shard count, and the bounds of some may not be known yet.
	partitions := r.shards[r.Shard(gaps[0].Partition)]
	if len(partitions) > len(gaps) {
		var err error
		bounds, err = log.Bounds(partitions)
		if err != nil {
			return err
		}
	}
	isTruncated := func(p stream.Partition) bool { return bounds[p].Start > 0 }
	if slices.ContainsFunc(partitions, isTruncated) {
		return nil // Retention explains why the results are older than the records.
	}
	if err := r.sampleHeads(partitions, bounds, log); err != nil {
		return err
	}
	beginTime, afterResult := r.logsBeginAfter(o.FirstResults[gaps[0].Topic], partitions, bounds, o)
	if afterResult {
		for i := range gaps {
			gaps[i].recreatedAt = beginTime
		}
	}
	return nil
}

// FindRecreated applies the same evidence to a pipeline that has long continued on the new logs. It returns the topics
// whose sinks have a result from before all records, each with the event time at which these begin. firstResults is
// like Origin.FirstResults, but only for sinks of which no source log is truncated. bounds has all source partitions.
//
// All partitions of a sink are judged together, even if each is a shard, because the first result may be of any of them.
func (r Rules) FindRecreated(
	firstResults map[string]ResultWindow, bounds map[stream.Partition]Bounds, log Log,
) (map[string]int64, error) {
	bySink := map[string][]stream.Partition{}
	for _, p := range slices.SortedFunc(maps.Keys(bounds), stream.Partition.Compare) {
		if _, hasResults := firstResults[p.Topic]; hasResults {
			sink := r.Sink(p.Topic)
			bySink[sink] = append(bySink[sink], p)
		}
	}

	r = r.withHeads()
	if err := r.sampleHeads(slices.Concat(slices.Collect(maps.Values(bySink))...), bounds, log); err != nil {
		return nil, err
	}
	beginTimes := map[string]int64{}
	for _, partitions := range bySink {
		// A record that follows the head can be older than the head by the grace period, and still have made a result.
		// The default allows for more than is likely, and would hide a copy that begins within its first minutes.
		result := firstResults[partitions[0].Topic]
		result.End = stream.Plus(result.End, r.LeastGrace)
		beginTime, afterResult := r.logsBeginAfter(result, partitions, bounds, Origin{})
		if !afterResult {
			continue
		}
		for _, p := range partitions {
			beginTimes[p.Topic] = beginTime
		}
	}
	return beginTimes, nil
}

// logsBeginAfter reports whether some logs all begin after the window of a result, so that they cannot have produced
// it. If so, beginTime is the event time at which the earliest of them begins. An empty log begins now. The heads of
// the logs must have been sampled, and there must be at least one log.
func (r Rules) logsBeginAfter(
	result ResultWindow, partitions []stream.Partition, bounds map[stream.Partition]Bounds, o Origin,
) (beginTime int64, afterResult bool) {
	clock := o.latestClock(bounds[partitions[0]])
	beginTime = clock
	for _, p := range partitions {
		headTimes := r.sampled.heads[p].Timestamps
		if r.hasTimeField(p) {
			headTimes = r.sampled.heads[p].EventTimes
		}
		// Records that cannot be read may be of any time.
		hasUnreadableRecords := len(headTimes) == 0 && bounds[p].End.High > 0
		if hasUnreadableRecords {
			return stream.None, false
		}
		// A record that came out of order does not show where the log begins, but it may have made the first result.
		if slices.ContainsFunc(headTimes, result.holds) {
			return stream.None, false
		}
		// The result may be of an earlier version of the spec, which had no time field and went by the timestamps.
		if slices.ContainsFunc(r.sampled.heads[p].Timestamps, result.holds) {
			return stream.None, false
		}
		// If all but a few records are older, the log begins before the result, even if its first record is from a clock
		// that was ahead. A smaller share proves nothing, since it may be from devices whose clocks were never set.
		older := slices.DeleteFunc(slices.Clone(headTimes), func(t int64) bool { return t >= result.End })
		newer := len(headTimes) - len(older)
		if len(older) > mostStragglers && newer <= mostStragglers {
			return stream.None, false
		}
		// latestRemoved returns the time of the first record that is no outlier. Without a grace period, it adds
		// nothing for records that are out of order.
		const noGrace = 0
		if firstTime := latestRemoved(headTimes, clock, noGrace); firstTime != stream.None {
			beginTime = min(beginTime, firstTime)
		}
	}
	return beginTime, beginTime >= result.End
}

// noteYoungTopics sets Position.Young, which leads to a warning that a topic may have been recreated. It does so for
// the topics that shards without commits read from offset 0, and whose records are all later than the first result in
// their sinks. committedThrough has an entry for each shard with commits.
func (r Rules) noteYoungTopics(
	positions []Position, committedThrough map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	if o.CompleteFrom != nil {
		return nil // The user has said from when on the source is complete.
	}
	ruledOut := map[string]bool{} // by topic
	for _, pos := range positions {
		// In a shard with commits, a partition is new, or its own commit tells whether the topic was recreated.
		_, shardHasCommits := committedThrough[r.Shard(pos.Partition)]
		knownRecreated := o.Recreated[pos.Topic] != 0
		if shardHasCommits || pos.Offset > 0 || knownRecreated || !r.sinkCanShowRecreation(pos.Partition, o) {
			ruledOut[pos.Topic] = true
		}
	}
	var suspects []stream.Partition
	for _, pos := range positions {
		if !ruledOut[pos.Topic] {
			suspects = append(suspects, pos.Partition)
		}
	}
	if err := r.sampleHeads(suspects, bounds, log); err != nil {
		return err
	}

	byTopic := map[string][]stream.Partition{}
	for _, p := range suspects {
		byTopic[p.Topic] = append(byTopic[p.Topic], p)
	}
	// This has, by topic, the end of the last window that lacks records if the topic was indeed recreated.
	incompleteThrough := map[string]int64{}
	for topic, partitions := range byTopic {
		beginTime, afterResult := r.logsBeginAfter(o.FirstResults[topic], partitions, bounds, o)
		if afterResult {
			incompleteThrough[topic] = r.lastEndOf(beginTime)
		}
	}
	for i := range positions {
		positions[i].Young = incompleteThrough[positions[i].Topic] // It is 0 for the other topics.
	}
	return nil
}
