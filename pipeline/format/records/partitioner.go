package records

import (
	"hash/crc32"
	"sync/atomic"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// partitioner returns the function by which a producer chooses a record's partition
// from its key. Kafka's Java client and franz-go use murmur2. librdkafka uses CRC-32
// (its consistent partitioner). It returns nil if none is named.
func partitioner(name spec.Partitioner) func(r *kgo.Record, partitions int) int {
	switch name {
	case spec.Murmur2:
		return kgo.StickyKeyPartitioner(nil).ForTopic("").Partition
	case spec.CRC32:
		return func(r *kgo.Record, partitions int) int {
			return int(crc32.ChecksumIEEE(r.Key) % uint32(partitions))
		}
	}
	return nil
}

// partitions is how many partitions a topic has. Several goroutines use it.
type partitions struct {
	count atomic.Int32
	told  atomic.Bool // it was logged that the topic has more than before
}

// placed reports whether a record is in the partition that its producer's partitioner gives it, as far
// as the number of partitions is known. When a topic gets more partitions, keys move. So a record may
// also be where it belonged when there were fewer.
func (s *Serde) placed(t topicShard, r *kgo.Record) bool {
	had := t.partitions.known()
	switch {
	case s.keyless(r):
		return false
	case s.partition(r, had) == int(r.Partition):
		return true
	case !s.wasPlaced(r, had):
		return false
	}
	if !t.partitions.told.Swap(true) {
		f := finding.Problem(finding.KeysMoved, "Partitions were added to topic %s, which moved some keys to other partitions. "+
			"In the windows around that time, a group can have two results, one from each partition.", t.name).
			Do("Combine the two results when you read those windows. Later windows are not affected.")
		f.Severity = finding.Warning // The pipeline continues.
		s.Problems.Mention(s.atSource(t.source, f).On(t.name))
	}
	return true
}

// known is the number of partitions. Before it is noted, Count finds all but the first.
func (p *partitions) known() int { return max(int(p.count.Load()), 1) }

// keyless reports whether a record has no key. librdkafka takes an empty key for none.
func (s *Serde) keyless(r *kgo.Record) bool {
	return r.Key == nil || len(r.Key) == 0 && s.plan.Spec.Partitioner == spec.CRC32
}

// misplaced says what is wrong with the partition of a record. A record without a key could be in any
// partition, so its group would be in several: it is a bad record. If a key is in another partition than
// its own, the spec is wrong. That is an error, since somebody has to decide.
func (s *Serde) misplaced(t topicShard, r *kgo.Record) (reason string, err error) {
	had := t.partitions.known()
	switch {
	case s.keyless(r):
		return "the record has no key, but the pipeline relies on records being partitioned by key", nil
	case s.placed(t, r):
		return "", nil
	}
	if n := s.Count(t.name); n > had {
		if err := s.plan.CheckPartitions(t.name, int(t.partitions.count.Load()), n); err != nil {
			return "", err
		}
		t.partitions.count.Store(int32(n))
		return s.misplaced(t, r)
	}
	return "", stream.Stopf("topic %s, partition %d, offset %d: according to partitioner %s, the record's key belongs to partition %d of %d. "+
		"Set partitioner to the one that the producer uses, or remove `shard: partition`",
		r.Topic, r.Partition, r.Offset, s.plan.Spec.Partitioner, s.partition(r, had), had)
}

// wasPlaced reports whether a record is where it belonged when its topic had fewer partitions.
func (s *Serde) wasPlaced(r *kgo.Record, partitions int) bool {
	for n := int(r.Partition) + 1; n < partitions; n++ {
		if s.partition(r, n) == int(r.Partition) {
			return true
		}
	}
	return false
}
