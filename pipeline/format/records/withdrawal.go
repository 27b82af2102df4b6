package records

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file makes the tombstones with which a backfill withdraws results.

// Withdrawal returns the tombstone for a result whose window goes from start to end, in ns since the epoch. It has the
// topic, partition, key and timestamp of the result, and shares no memory with it.
//
// It repeats the headers that say whose result of which window this is. Those that describe the value, such as the
// warnings and the digest, are left out.
func Withdrawal(result *kgo.Record, start, end int64) *kgo.Record {
	tombstone := &kgo.Record{
		Topic:     result.Topic,
		Partition: result.Partition,
		Key:       slices.Clone(result.Key),
		Timestamp: result.Timestamp,
	}
	for _, name := range []string{HeaderPipeline, HeaderWindowEnd, HeaderShard, HeaderMiddle, HeaderTime} {
		if value := headerOf(result, name); value != nil {
			tombstone.Headers = append(tombstone.Headers, kgo.RecordHeader{Key: name, Value: slices.Clone(value)})
		}
	}
	bounds := fmt.Appendf(nil, "%d/%d", start, end)
	tombstone.Headers = append(tombstone.Headers, kgo.RecordHeader{Key: HeaderWithdrawn, Value: bounds})
	return tombstone
}

// IsWithdrawal reports whether a record is a tombstone that withdraws a result.
func IsWithdrawal(r *kgo.Record) bool {
	_, _, ok := Withdrawn(r)
	return ok
}
