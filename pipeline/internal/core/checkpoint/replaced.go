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
// were recreated, nothing tells them from new or quiet ones.

// ResultWindow is the window [Start, End) of a result, ns.
type ResultWindow struct{ Start, End int64 }

func (w ResultWindow) holds(t int64) bool { return w.Start <= t && t < w.End }

// mayBeReplaced reports whether the sinks of a partition's topic can show that its log was replaced. Only long windows
// are skipped for that, since short ones go on without the old topic.
func (p Rules) mayBeReplaced(id stream.Partition, o Origin) bool {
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

// noteReplaced marks the gaps of a shard as replaced if its sinks have results from before all its records.
func (p Rules) noteReplaced(gaps []gap, bounds map[stream.Partition]Bounds, o Origin, log Log) error {
	if len(gaps) == 0 || !p.mayBeReplaced(gaps[0].Partition, o) {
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
	result := o.FirstResults[gaps[0].Topic]
	clock := o.latestClock(bounds[ids[0]])
	begin := clock // of the log that reaches back furthest
	for _, id := range ids {
		times := p.sampled.heads[id].Timestamps
		if p.timed(id) {
			times = p.sampled.heads[id].EventTimes
		}
		if len(times) == 0 && bounds[id].End.High > 0 { // its records cannot be read, and may be of any time
			return nil
		}
		if slices.ContainsFunc(times, result.holds) { // a record that came out of order may have been the first result
			return nil
		}
		if first := latestRemoved(times, clock, 0); first != stream.None {
			begin = min(begin, first)
		}
	}
	if begin < result.End {
		return nil
	}
	for i := range gaps {
		gaps[i].replaced = begin
	}
	return nil
}
