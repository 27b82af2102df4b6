package months

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file divides the judge by shards. Usually all partitions form one. Under shard: partition, each partition writes
// and skips its own windows, so a warning about one of them must not excuse the others.

// shard is what the judge knows about the partitions that are aggregated together.
type shard struct {
	*judge
	name      string           // as in Result.Shard, so it is "" if the shard has all partitions
	partition stream.Partition // its only partition, if it has a name

	// These are by window size.
	named     [2]named
	written   [2][]written
	inherited [2]int64 // the end of the last window that was written before a change of shard, or 0
	audited   [2]int64 // the event time before which all records are accounted for
	partials  [2]map[partialKey]partial
	faults    [2]faults
}

// shardOf returns the shard of a partition.
func (j *judge) shardOf(id stream.Partition) *shard {
	for _, s := range j.shards {
		if s.has(id) {
			return s
		}
	}
	s := &shard{judge: j}
	if j.current().byPartition {
		s.name = id.ShardName()
		s.partition = id
	}
	for size := range sinks {
		s.named[size].lacks = map[string]int64{}
		s.inherited[size] = lastEnd(j.former, size)
		s.audited[size] = s.inherited[size]
		s.partials[size] = map[partialKey]partial{}
		s.faults[size] = faults{}
	}
	j.shards = append(j.shards, s)
	return s
}

const shardsReplaced = "a version with other shards starts"

// replaceShards notes that a version with other shards has started. These must not write any window again.
func (j *judge) replaceShards() {
	j.count(shardsReplaced)
	j.former = append(j.former, j.shards...)
	j.shards = nil
}

// lastEnd returns the end of the last window of one size that any of some shards has written, or 0.
func lastEnd(shards []*shard, size int) (end int64) {
	for _, s := range shards {
		end = max(end, s.writtenThrough(size))
	}
	return end
}

// runningShards returns the shards that the latest version reads.
func (j *judge) runningShards() []*shard {
	var all []*shard
	for _, id := range j.partitions(j.current().topics()...) {
		all = append(all, j.shardOf(id))
	}
	return slices.Compact(all)
}

// shardNamed returns the running shard that a result names, or nil if there is none.
func (j *judge) shardNamed(name string) *shard {
	for _, s := range j.runningShards() {
		if s.name == name {
			return s
		}
	}
	return nil
}

func (s *shard) has(id stream.Partition) bool { return s.name == "" || s.partition == id }

// between returns the shard's records with an event time in [start, end).
func (s *shard) between(start, end int64) []*record {
	all := s.judge.between(start, end)
	if s.name == "" {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(r *record) bool { return !s.has(r.partition) })
}

// own returns those of some positions that belong to the shard.
func (s *shard) own(positions []checkpoint.Position) []checkpoint.Position {
	return slices.DeleteFunc(slices.Clone(positions), func(pos checkpoint.Position) bool { return !s.has(pos.Partition) })
}

// writtenThrough returns the end of the shard's last window in a sink, or 0.
func (s *shard) writtenThrough(size int) int64 {
	all := s.written[size]
	if len(all) == 0 {
		return s.inherited[size]
	}
	return all[len(all)-1].end
}

// ends returns the end of the last window of each shard in each sink, as Origin.Written has them. After a change of
// shard, the earlier results count for all partitions.
func (o *operator) ends() map[string]int64 {
	ends := map[string]int64{}
	for _, s := range slices.Concat(o.judge.former, o.judge.shards) {
		for size, key := range sinks {
			if s.name != "" && o.wanted.byPartition && !slices.Contains(o.judge.former, s) {
				key = checkpoint.ShardInSink(key, s.name)
			}
			if end := s.writtenThrough(size); end != 0 {
				ends[key] = max(ends[key], end)
			}
		}
	}
	return ends
}

// endsBySink returns the end of the last window in each sink, as Origin.StartsOver has them.
func (o *operator) endsBySink() map[string]int64 {
	ends := map[string]int64{}
	for size, sink := range sinks {
		if end := lastEnd(slices.Concat(o.judge.former, o.judge.shards), size); end != 0 {
			ends[sink] = end
		}
	}
	return ends
}

// firstResult returns the earliest of the shorter windows in the sinks, or else the earliest month.
func (j *judge) firstResult() (first checkpoint.ResultWindow, found bool) {
	for size := range sinks {
		for _, s := range slices.Concat(j.former, j.shards) {
			all := s.written[size]
			if len(all) > 0 && (!found || all[0].end < first.End) {
				first = checkpoint.ResultWindow{Start: all[0].start, End: all[0].end}
				found = true
			}
		}
		if found {
			break
		}
	}
	return first, found
}
