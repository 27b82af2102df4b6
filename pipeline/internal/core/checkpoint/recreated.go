package checkpoint

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file notices that the logs of a shard are not those from which its sink was written, although the group has no
// commit that could tell. The topics were recreated, or they are mirrors on another cluster. Such logs begin at
// offset 0, so they look complete.
//
// The sink gives them away. If it has a result of 1 April, and no log has a record from before 6 April, then the
// records of five days are gone, and April must not be written from the rest. If only some topics of a shared sink
// were recreated, nothing tells them from new or quiet ones. Their windows are written, and a warning names them.

// ResultWindow is the window [Start, End) of a result, ns.
type ResultWindow struct{ Start, End int64 }

func (w ResultWindow) holds(t int64) bool { return w.Start <= t && t < w.End }

// sinkCanShowRecreation reports whether the sinks of a partition's topic can show that its log was replaced. Only long windows
// are skipped for that, since short ones go on without the old topic.
func (p Rules) sinkCanShowRecreation(id stream.Partition, o Origin) bool {
	_, hasResults := o.FirstResults[id.Topic]
	return hasResults && p.Snapshots
}

// partitionsByShard returns the partitions that are asked for or have an entry in the group's commits, by shard.
func (p Rules) partitionsByShard(asked []stream.Partition, committed map[stream.Partition]Committed) map[string][]stream.Partition {
	all := slices.AppendSeq(slices.Clone(asked), maps.Keys(committed))
	slices.SortFunc(all, stream.Partition.Compare)
	byShard := map[string][]stream.Partition{}
	for _, id := range slices.Compact(all) {
		byShard[p.Shard(id)] = append(byShard[p.Shard(id)], id)
	}
	return byShard
}

// noteRecreated marks the gaps of a shard as replaced if its sinks have results from before all its records.
func (p Rules) noteRecreated(gaps []gap, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	if len(gaps) == 0 || !p.sinkCanShowRecreation(gaps[0].Partition, o) {
		return nil
	}
	// A worker may be assigned only a part of the shard, and the results may be of the other part.
	ids := p.shards[p.Shard(gaps[0].Partition)]
	if len(ids) > len(gaps) {
		var err error
		if bounds, err = log.Bounds(ids); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(ids, func(id stream.Partition) bool { return bounds[id].Start > 0 }) {
		return nil // retention explains the results
	}
	if err := p.sampleHeads(ids, bounds, log); err != nil {
		return err
	}
	if begin, young := p.beginAfter(o.FirstResults[gaps[0].Topic], ids, bounds, o); young {
		for i := range gaps {
			gaps[i].recreatedAt = begin
		}
	}
	return nil
}

// beginAfter returns the time at which the earliest of some logs begins, and whether that is after the window of a
// result. Their heads must have been sampled. An empty log begins now.
func (p Rules) beginAfter(result ResultWindow, ids []stream.Partition, bounds map[stream.Partition]Bounds, o Origin) (begin int64, after bool) {
	clock := o.latestClock(bounds[ids[0]])
	begin = clock
	for _, id := range ids {
		times := p.sampled.heads[id].Timestamps
		if p.hasTimeField(id) {
			times = p.sampled.heads[id].EventTimes
		}
		if len(times) == 0 && bounds[id].End.High > 0 { // its records cannot be read, and may be of any time
			return stream.None, false
		}
		if slices.ContainsFunc(times, result.holds) { // a record that came out of order may have been the first result
			return stream.None, false
		}
		if first := latestRemoved(times, clock, 0); first != stream.None {
			begin = min(begin, first)
		}
	}
	return begin, begin >= result.End
}

// noteYoungTopics sets Position.Young for the topics that a shard without commits reads from offset 0, and whose
// records are all later than the first result in their sinks. closed has the committed-through time of each shard.
func (p Rules) noteYoungTopics(positions []Position, closed map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	if o.CompleteFrom != nil {
		return nil
	}
	isOld := map[string]bool{}
	for _, pos := range positions {
		_, shardHasCommits := closed[p.Shard(pos.Partition)] // the partition is then new, or its commit tells
		if shardHasCommits || pos.Offset > 0 || o.Recreated[pos.Topic] != 0 || !p.sinkCanShowRecreation(pos.Partition, o) {
			isOld[pos.Topic] = true
		}
	}
	var ids []stream.Partition
	for _, pos := range positions {
		if !isOld[pos.Topic] {
			ids = append(ids, pos.Partition)
		}
	}
	if err := p.sampleHeads(ids, bounds, log); err != nil {
		return err
	}
	byTopic := map[string][]stream.Partition{}
	for _, id := range ids {
		byTopic[id.Topic] = append(byTopic[id.Topic], id)
	}
	through := map[string]int64{}
	for topic, partitions := range byTopic {
		if begin, young := p.beginAfter(o.FirstResults[topic], partitions, bounds, o); young {
			through[topic] = p.lastEndOf(begin)
		}
	}
	for i := range positions {
		positions[i].Young = through[positions[i].Topic]
	}
	return nil
}
