package backfill

import (
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file decides which version of a result is the last, if its versions are in several partitions of a topic.
//
// A result goes to the murmur2 hash of its key, modulo the number of partitions. When a topic grows from 3 partitions to
// 4, a key with the hash 8 therefore moves from partition 2 down to partition 0. Offsets of different partitions cannot
// be compared, and the timestamp of a result is that of its window, so the order has to be inferred:
//
//  1. Under the same spec and with the same replaced inputs, a count never falls. So the higher count is the later one.
//  2. Otherwise the later version is the one in the home partition, to which the key hashes now. This comes second
//     because a topic that grows twice can lead a key back to a partition that it had left.
//
// If neither decides, a later stage gives its window windows-uncertain (stages.go). A backfill with --overwrite of the
// topic's own pipeline writes the result again, into its home partition, which settles the question.

// noPartition is the partition of a version whose place is not known.
const noPartition = -1

// homeOf returns the partition to which a result with the key of a record would be written now, or noPartition.
func (j *Job) homeOf(r *kgo.Record) int32 {
	count := j.partitionCounts[r.Topic]
	if count == 0 || r.Key == nil {
		return noPartition
	}
	return int32(j.partitioner.Partition(r, count))
}

// countPartitions notes that a topic has a partition, and therefore all lower ones.
func (j *Job) countPartitions(topic string, partition int32) {
	j.partitionCounts[topic] = max(j.partitionCounts[topic], int(partition)+1)
}

// placedVersion is a version of a result, with what its partition says about it.
type placedVersion struct {
	provenance
	isAtHome bool
}

// isAsLateAs reports whether a version is known to be later than one in another partition, or to have the same values.
func (v placedVersion) isAsLateAs(other placedVersion) bool {
	isComparable := v.specVersion != 0 && v.specVersion == other.specVersion && v.changes == other.changes
	switch {
	case isComparable && v.count != other.count:
		return v.count > other.count
	case v.isAtHome != other.isAtHome:
		return v.isAtHome
	default:
		return isComparable
	}
}

// lastVersion returns the provenance of the last version of a result in a sink or an updates topic. previous is that of
// the last one so far, and next is that of the record which has just been read. isNext says that it is the latter.
func (j *Job) lastVersion(record *kgo.Record, previous, next provenance) (last provenance, isNext bool) {
	if previous.partition == next.partition {
		return next, true
	}
	home := j.homeOf(record)
	placedPrevious := placedVersion{provenance: previous, isAtHome: previous.partition == home}
	placedNext := placedVersion{provenance: next, isAtHome: next.partition == home}
	if placedNext.isAsLateAs(placedPrevious) {
		return next, true
	}
	if placedPrevious.isAsLateAs(placedNext) {
		return previous, false
	}

	// Nothing decides. The higher count keeps the protection against lost records, and a provenance without a version
	// of the spec makes --overwrite write the result again.
	isNext = next.count >= previous.count
	last = previous
	if isNext {
		last = next
	}
	last.specVersion = 0
	last.partition = noPartition
	return last, isNext
}
