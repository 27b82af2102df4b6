package plan

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the results of recent records that are too large for their sinks.

// resultSizes has what a trial has shown about the results of each sink.
type resultSizes map[string]resultSize

type resultSize struct {
	largest     int64 // bytes of a record
	lacksArrays bool  // some result had no room for all its arrays
}

func (sizes resultSizes) add(r *stream.Result, record *kgo.Record) {
	size := sizes[r.Sink]
	size.largest = max(size.largest, cluster.RecordSize(record))
	size.lacksArrays = size.lacksArrays || slices.ContainsFunc(r.Arrays, func(a stream.ArrayResult) bool { return a.TooLarge })
	sizes[r.Sink] = size
}

// oversized warns of the sinks that would refuse a result, or get one without some of its arrays.
func (w *online) oversized(ctx context.Context, v *version, sizes resultSizes) (found []finding.Finding) {
	const smaller = "divide the operations or the fields among several pipelines"
	for _, sink := range sortedKeys(sizes) {
		size := sizes[sink]
		if size.lacksArrays {
			f := finding.New(finding.ListTooLarge, "A result of recent records for topic %s does not fit in the %s bytes that its "+
				"values may take, so its longest arrays would be left out. To keep them, %s. Of all formats, Avro needs the least room.",
				sink, words.Number(stream.MaxListBytes), smaller)
			found = append(found, f.On(sink).Keyed().At(v.Spec, "sink"))
		}
		if limit := w.sizeLimit(ctx, v, sink, size.largest); size.largest > limit {
			f := finding.New(finding.SinkBlocked, "A result of recent records has %s bytes, but topic %s accepts only %s, so it "+
				"would hold back all later results. Raise the topic's max.message.bytes, or %s. Whole arrays, as in \"*[:]\", need "+
				"less room than ranges of elements.", words.Number(size.largest), sink, words.Number(limit), smaller)
			found = append(found, as(finding.Warning, f).On(sink).Keyed().At(v.Spec, "sink"))
		}
	}
	return found
}

// sizeLimit returns the most bytes that a worker can write to a sink in one record. For a new sink, it asks for the
// brokers' default only if a record of the given size depends on that.
func (w *online) sizeLimit(ctx context.Context, v *version, sink string, size int64) int64 {
	if checked := v.checkedSinks[sink]; checked != nil && checked.Exists {
		return int64(cluster.BatchLimit(checked.Settings.Value[cluster.MaxMessage]))
	}
	s := v.Spec.Sink
	setting := s.Config[cluster.MaxMessage]
	if setting == "" && size > cluster.UsualBatch {
		defaults, _ := w.Cluster().ValidateCreation(ctx, sink, cluster.NewTopic(s.Partitions, s.Replication, s.Config))
		setting = defaults.Value[cluster.MaxMessage]
	}
	return int64(cluster.BatchLimit(setting))
}
