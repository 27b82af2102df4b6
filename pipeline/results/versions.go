package results

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// Versions finds the results that later ones of the same window and group replace: those of a backfill,
// or the next version in an updates topic. The tombstone that withdraws a result counts as a version of it.
// Other records have no versions. The zero value is empty.
type Versions struct {
	// last has the last version from each shard. Only a key that has moved between shards has several that stand.
	last map[stream.ResultID][]version
}

type version struct {
	cluster.Version
	shard string
}

func versionOf(r *kgo.Record) (stream.ResultID, version) {
	return cluster.ResultIDOf(r), version{cluster.VersionOf(r, partitionsOf(r)), records.ShardOf(r)}
}

// isOwnResult reports whether aggrun has written a record as a result or as its tombstone.
func isOwnResult(r *kgo.Record) bool {
	_, hasWindow := records.WindowEnd(r, cluster.WriterOf(r))
	_, _, _, isDeadLetter := records.Origin(r) // A dead letter has the headers of its original.
	return hasWindow && !isDeadLetter
}

func (v version) replaces(other version) bool {
	isLater, _ := v.After(other.Version)
	return isLater && cluster.SharesShard(v.shard, other.shard)
}

// Add notes records, in any order.
func (all *Versions) Add(polled []*kgo.Record) {
	if all.last == nil {
		all.last = map[stream.ResultID][]version{}
	}
	for _, r := range polled {
		if !isOwnResult(r) {
			continue
		}
		id, v := versionOf(r)
		last := all.last[id]
		i := slices.IndexFunc(last, func(other version) bool { return other.shard == v.shard })
		if i < 0 {
			all.last[id] = append(last, v)
		} else if v.replaces(last[i]) {
			last[i] = v
		}
	}
}

// Empty reports whether none of the records was a result.
func (all *Versions) Empty() bool { return len(all.last) == 0 }

// Replaced reports whether a later version of a result was added. The result may also be that of another program,
// whose sink aggrun has taken over.
func (all *Versions) Replaced(r *kgo.Record) bool {
	if all.Empty() {
		return false
	}
	id, v := versionOf(r)
	return slices.ContainsFunc(all.last[id], func(last version) bool { return last.replaces(v) })
}

// Replaces reports whether a result is later than its last version that was added.
func (all *Versions) Replaces(r *kgo.Record) bool {
	if !isOwnResult(r) {
		return false
	}
	id, v := versionOf(r)
	wasAdded := slices.ContainsFunc(all.last[id], func(last version) bool {
		return last.Partition == v.Partition && last.Offset == v.Offset || last.replaces(v)
	})
	return !wasAdded && slices.ContainsFunc(all.last[id], v.replaces)
}

// withoutReplaced returns a new list of those records that none of the others replaces, including tombstones. The
// oldest window comes first.
func withoutReplaced(all []*kgo.Record) []*kgo.Record {
	var versions Versions
	versions.Add(all)
	latest := slices.DeleteFunc(slices.Clone(all), versions.Replaced)
	slices.SortStableFunc(latest, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	return latest
}

// WithUpdates combines what [Views.Last] has found in some sinks and in their updates topics. It returns the latest
// version of each result, the oldest window first. The records of an updates topic must name its sink as their Topic.
func WithUpdates(inSinks, inUpdates []Record) []Record {
	type window struct {
		Series
		middle int64
		size   time.Duration
	}
	all := slices.Concat(inSinks, inUpdates)
	places := map[window][]int{}
	for i := range all {
		next := &all[i]
		id := window{Series{next.Topic, next.Key}, next.Middle().UnixMicro(), next.Size()}
		for _, place := range places[id] {
			if outdated := outdatedOf(&all[place], next); outdated != nil {
				outdated.Replaced = true
			}
		}
		places[id] = append(places[id], i)
	}
	all = slices.DeleteFunc(all, func(r Record) bool { return r.Replaced })
	slices.SortStableFunc(all, func(a, b Record) int { return a.Middle().Compare(b.Middle()) })
	return all
}

// outdatedOf returns the one of two records with the same key and window that the other replaces, or nil if both stand.
func outdatedOf(inSink, inUpdates *Record) *Record {
	hasHeaders := inSink.stored != nil && inUpdates.stored != nil
	switch {
	case hasHeaders && !cluster.SharesShard(records.ShardOf(inSink.stored), records.ShardOf(inUpdates.stored)):
		return nil
	case hasHeaders && cluster.IsSinkAhead(inSink.stored, inUpdates.stored):
		return inUpdates
	case inUpdates.Status() == Partial && inSink.Status() != Partial: // The two topics are not read at the same moment.
		return inUpdates
	}
	return inSink
}
