package published

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file holds the latest versions of a result. An updates topic is the companion of a sink that gets every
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
		switch {
		case cluster.IsSinkAhead(v.InSink, v.InUpdates):
			latest = latest[:1]
		case IsRewrite(v.InUpdates):
			latest = latest[1:]
		}
	}
	return slices.DeleteFunc(latest, func(r *kgo.Record) bool { return !IsStanding(r) })
}

// IsStanding reports whether there is a record, and it is no tombstone.
func IsStanding(r *kgo.Record) bool { return r != nil && len(r.Value) > 0 }

// IsRewrite reports whether there is a record, and a backfill or a revision run has written it.
func IsRewrite(r *kgo.Record) bool { return r != nil && records.BackfillMark(r) != nil }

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
