package records

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file lets a Kafka batch that cannot be read travel among the records of its partition. A single record stands in
// for it, so that each reader meets it in the order of offsets, and can decide what to do about it. The stand-in has the
// last offset of the batch, so reading continues after it as after any other record.

// UnreadableBatch is the error of a batch that is damaged, or too large once it is decompressed.
type UnreadableBatch struct {
	Partition   stream.Partition
	First, Last int64     // its first and its last offset
	Timestamp   time.Time // the largest of its records according to its header, or -1 ms if that is not known
	Began       time.Time // the timestamp of its first record, or -1 ms if that is not known
	Cause       error     // says where the batch is, and what is wrong with it
	// EndUnknown says that its header is unusable, so that the next batch cannot be found. First is then the offset at which
	// reading has failed, Last is the last one of the log, and Timestamp is the time of reading.
	EndUnknown bool
}

func (u *UnreadableBatch) Error() string { return u.Cause.Error() }

func (u *UnreadableBatch) Unwrap() error { return u.Cause }

type standInKey struct{}

// StandIn returns the record that stands in for the batch. It has no value.
func (u *UnreadableBatch) StandIn() *kgo.Record {
	return &kgo.Record{
		Topic: u.Partition.Topic, Partition: u.Partition.ID, Offset: u.Last, LeaderEpoch: -1, Timestamp: u.Timestamp,
		Context: context.WithValue(context.Background(), standInKey{}, u),
	}
}

// StandsFor returns the batch for which a record stands in, or nil if it is a real record.
func StandsFor(r *kgo.Record) *UnreadableBatch {
	if r.Value != nil || r.Context == nil {
		return nil
	}
	u, _ := r.Context.Value(standInKey{}).(*UnreadableBatch)
	return u
}

// addWithoutValue adds a tombstone, or a stand-in, which becomes a bad record of the kind BadBatch.
func (rs *rowDecoder) addWithoutValue(r *kgo.Record) {
	u := StandsFor(r)
	if u == nil {
		rs.batch.Tombstones = append(rs.batch.Tombstones, r.Offset)
		return
	}
	bad := rs.bad(r, u.Error())
	bad.Kind = stream.BadBatch
	bad.Preceding = u.Last - u.First
	bad.EndUnknown = u.EndUnknown
	bad.Began, _ = eventTime(&kgo.Record{Timestamp: u.Began}) // It is 0 if the time is not usable.
}
