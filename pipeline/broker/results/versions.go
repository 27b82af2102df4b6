package results

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// Versions finds the results that later ones of the same window and group replace: those of a backfill,
// or the next version in an updates topic. The tombstone that withdraws a result counts as a version of it.
// Other records have no versions. The zero value is empty.
type Versions struct {
	last map[stream.ResultID]cluster.LastVersions
}

func versionOf(r *kgo.Record) (stream.ResultID, cluster.ShardVersion) {
	return cluster.ResultIDOf(r), cluster.ShardVersionOf(r, partitionsOf(r))
}

// Add notes records, in any order.
func (all *Versions) Add(polled []*kgo.Record) {
	if all.last == nil {
		all.last = map[stream.ResultID]cluster.LastVersions{}
	}
	for _, r := range polled {
		if !cluster.IsResult(r) {
			continue
		}
		id, v := versionOf(r)
		last := all.last[id]
		last.Add(v)
		all.last[id] = last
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
	return all.last[id].Supersede(v)
}

// Replaces reports whether a result is later than its last version that was added.
func (all *Versions) Replaces(r *kgo.Record) bool {
	if !cluster.IsResult(r) {
		return false
	}
	id, v := versionOf(r)
	last := all.last[id]
	isSameRecord := func(other cluster.ShardVersion) bool {
		return other.Partition == v.Partition && other.Offset == v.Offset
	}
	wasAdded := slices.ContainsFunc(last, isSameRecord) || last.Supersede(v)
	return !wasAdded && slices.ContainsFunc(last, v.Supersedes)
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
	all := slices.Concat(inSinks, inUpdates)
	places := map[stream.ResultID][]int{}
	for i := range all {
		next := &all[i]
		id := next.id()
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

// id returns the id of a decoded result. The record in Kafka does not serve, because it may be in an updates topic.
func (r *Record) id() stream.ResultID {
	end := r.Middle().Add(r.Size() / 2)
	return stream.NewResultID(r.Topic, r.Key, end.UnixNano(), r.Number(WindowSize))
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
