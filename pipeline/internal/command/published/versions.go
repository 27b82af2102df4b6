package published

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file decides which version of a result is the latest. An updates topic is the companion of a sink that gets every
// version, whereas the sink gets only those of workers and backfills.

// Versions has the last record of a result in each of its topics. Either may be a tombstone, or nil if there is none.
// Partial results do not count.
type Versions struct {
	Sink              string
	InSink, InUpdates *kgo.Record
	IsOurs            bool // the pipeline has written the result under its present id
	// IsInherited says that it precedes the results of the pipeline's workers, and is from a writer of such results that has stopped.
	// That is probably the pipeline under a former id, whereas a writer that shares the sink would go on beside them.
	IsInherited bool
}

// Latest returns the records that claim to be the current version. There are none if the result is absent or withdrawn. There
// are two if it has never been revised, and both topics have it.
func (v Versions) Latest() []*kgo.Record {
	latest := []*kgo.Record{v.InSink, v.InUpdates}
	if v.InSink != nil && v.InUpdates != nil {
		// A backfill names the updates topic if it keeps that topic up to date. A worker's result in a sink has no time.
		isSinkNewer := records.WrittenAt(v.InSink) > records.WrittenAt(v.InUpdates)
		switch {
		case isSinkNewer && records.UpdatesTopicOf(v.InSink) != v.InUpdates.Topic:
			latest = latest[:1]
		case isRewrite(v.InUpdates):
			latest = latest[1:]
		}
	}
	return slices.DeleteFunc(latest, func(r *kgo.Record) bool { return !IsStanding(r) })
}

// IsStanding reports whether there is a record, and it is no tombstone.
func IsStanding(r *kgo.Record) bool { return r != nil && len(r.Value) > 0 }

// isRewrite reports whether a backfill or a revision run has written a record.
func isRewrite(r *kgo.Record) bool { return records.BackfillMark(r) != nil }

// isLater reports whether a record was written after another version in the same topic. They are in different partitions
// only if the topic has gained some. Releases before 0.6.0 do not say when they wrote a result, but late records only ever
// raise its count.
func isLater(r, other *kgo.Record) bool {
	switch {
	case r.Partition == other.Partition:
		return r.Offset > other.Offset
	case records.WrittenAt(r) != records.WrittenAt(other):
		return records.WrittenAt(r) > records.WrittenAt(other)
	case isRewrite(r) != isRewrite(other):
		return isRewrite(r)
	}
	return cluster.CountOf(r) > cluster.CountOf(other)
}

// ResultOf returns the window, key, shard and warnings of a record in one of the topics.
func (v Versions) ResultOf(r *kgo.Record) *stream.Result {
	start, end := cluster.BoundsOf(r)
	return &stream.Result{
		Sink:     v.Sink,
		Key:      string(r.Key),
		Shard:    records.ShardOf(r),
		Start:    start,
		End:      end,
		After:    cluster.RecordedWindowOf(r).Closes - end,
		Warnings: cluster.WarningsOf(r),
	}
}
