package cluster

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file decides which version of a result is the latest.
//
// A result goes to the murmur2 hash of its key, modulo the number of partitions. When a topic grows from 3 partitions to
// 4, a key with the hash 8 therefore moves from partition 2 down to partition 0. Offsets of different partitions cannot
// be compared, and the timestamp of a result is that of its window. So the first of these rules that applies decides:
//
//  1. In one partition, the higher offset is later.
//  2. The later time of writing is later. A version without one is a worker's first result, or is from a release before
//     0.6.0, and so it is earlier. Only a worker that has started over may have written it at any time.
//  3. A version that replaces others is later than a worker's first result.
//  4. Under the same spec and with the same replaced inputs, a count never falls. So the higher count is later.
//  5. The version in the home partition, to which the key hashes now, is later. This comes last because a topic that
//     grows twice can lead a key back to a partition that it had left.

// HomeOf returns the partition to which a result with the key of a record would be written now. It is -1 if
// the record has no key, or the number of partitions is given as 0.
func HomeOf(r *kgo.Record, partitions int) int32 {
	if partitions == 0 || r.Key == nil {
		return -1
	}
	return int32(byKey.Partition(r, partitions))
}

// PartitionCounts has the number of partitions of some topics.
type PartitionCounts map[string]int

// Add notes that some partitions exist, and therefore all lower ones of their topics.
func (counts PartitionCounts) Add(ids ...stream.Partition) {
	for _, id := range ids {
		counts[id.Topic] = max(counts[id.Topic], int(id.ID)+1)
	}
}

// byKey has no state for records with a key, so all goroutines can share it.
var byKey = kgo.StickyKeyPartitioner(nil).ForTopic("")

// Version is what a result or a tombstone says about its place among the versions of that result in its topic.
type Version struct {
	Offset int64
	// WrittenAt is the time on the writer's clock in ns, or 0 if the record does not have it.
	WrittenAt int64
	// Count is the number of records in the result.
	Count int64
	// SpecVersion is a hash of everything in the spec that changes a result. It is 0 if a worker has written the record.
	SpecVersion uint32
	// Changes stands for whatever else can change a result and leave its count the same. It is 0 for most pipelines.
	Changes   uint32
	Partition int32
	IsAtHome  bool
	// Replaces is true if the writer is a backfill, a revision run or a worker that has started over.
	Replaces bool
}

// VersionOf returns the version of a record in a topic with some partitions, whose number is 0 if it is not known.
//
// The header aggrun-backfill "5f3a09c1/60" means a spec with the hexadecimal hash 5f3a09c1, and 60 records. In
// "5f3a09c1/60/2", Changes is 2.
func VersionOf(r *kgo.Record, partitions int) Version {
	mark := records.BackfillMark(r)
	v := Version{
		Offset:    r.Offset,
		WrittenAt: records.WrittenAt(r),
		Partition: r.Partition,
		IsAtHome:  r.Partition == HomeOf(r, partitions),
		Replaces:  mark != nil || records.RewriteOf(r) == stream.RewritesWindow,
	}
	specText, rest, hasCount := strings.Cut(string(mark), "/")
	if !hasCount {
		v.Count = CountOf(r)
		return v
	}
	// A part that is missing or is no number gives 0. That is right for Changes, and a SpecVersion of 0 matches no spec.
	countText, changesText, _ := strings.Cut(rest, "/")
	specVersion, _ := strconv.ParseUint(specText, 16, 32)
	changes, _ := strconv.ParseUint(changesText, 10, 32)
	v.Count, _ = strconv.ParseInt(countText, 10, 64)
	v.SpecVersion = uint32(specVersion)
	v.Changes = uint32(changes)
	return v
}

// After reports whether v is later than another version in the same topic. If no rule applies, it prefers the one with
// a time of writing and then the higher count, so that all readers choose alike. isDecided is then false, unless the two
// must have the same values.
func (v Version) After(other Version) (isLater, isDecided bool) {
	isComparable := v.SpecVersion != 0 && v.SpecVersion == other.SpecVersion && v.Changes == other.Changes
	switch {
	case v.Partition == other.Partition:
		return v.Offset > other.Offset, true
	case v.WrittenAt != other.WrittenAt && !v.mayBeOfAnyTime() && !other.mayBeOfAnyTime():
		return v.WrittenAt > other.WrittenAt, true
	case v.Replaces != other.Replaces:
		return v.Replaces, true
	case isComparable && v.Count != other.Count:
		return v.Count > other.Count, true
	case v.IsAtHome != other.IsAtHome:
		return v.IsAtHome, true
	}
	order := cmp.Or(cmp.Compare(v.WrittenAt, other.WrittenAt), cmp.Compare(v.Count, other.Count), cmp.Compare(v.Partition, other.Partition))
	return order > 0, isComparable
}

// mayBeOfAnyTime reports whether a worker that has started over has written the version to a sink.
func (v Version) mayBeOfAnyTime() bool { return v.Replaces && v.SpecVersion == 0 && v.WrittenAt == 0 }

// ShardVersion is a version with the shard that its record names, or "".
type ShardVersion struct {
	Version
	Shard string
}

// ShardVersionOf is VersionOf with the shard.
func ShardVersionOf(r *kgo.Record, partitions int) ShardVersion {
	return ShardVersion{VersionOf(r, partitions), records.ShardOf(r)}
}

// Supersedes reports whether v replaces another record with the same id in its topic.
func (v ShardVersion) Supersedes(other ShardVersion) bool {
	isLater, _ := v.After(other.Version)
	return isLater && SharesShard(v.Shard, other.Shard)
}

// LastVersions has the last version from each shard, among the records with one id in one topic. Those that no other
// supersedes stand. The others are kept because they may still supersede a record of a partition that is read later.
type LastVersions []ShardVersion

// Add notes a version, in any order. It returns its index, or -1 if its shard has a later one.
func (last *LastVersions) Add(v ShardVersion) int {
	i := slices.IndexFunc(*last, func(other ShardVersion) bool { return other.Shard == v.Shard })
	switch {
	case i < 0:
		*last = append(*last, v)
		return len(*last) - 1
	case v.Supersedes((*last)[i]):
		(*last)[i] = v
		return i
	}
	return -1
}

// Supersede reports whether any of the versions supersedes v.
func (last LastVersions) Supersede(v ShardVersion) bool {
	return slices.ContainsFunc(last, func(other ShardVersion) bool { return other.Supersedes(v) })
}

// IsSinkAhead reports whether the latest version of a result in a sink is later than that in its updates topic. That is
// so only if a backfill has run without that topic, since otherwise it names the topic and keeps it up to date.
func IsSinkAhead(inSink, inUpdates *kgo.Record) bool {
	return records.WrittenAt(inSink) > records.WrittenAt(inUpdates) && records.UpdatesTopicOf(inSink) != inUpdates.Topic
}
