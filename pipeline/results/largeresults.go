package results

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps a view quick if its results are large, as those with arrays are. A view holds only 33 results of
// 500 kB, so it must not read 5,000 of them first, nor decode all 16 MB again each time the page refreshes.

// largeResult is the size in bytes from which a view remembers what it has decoded. That takes up to four times the
// memory of the record.
const largeResult = 16 << 10

// skipAhead moves the reader past results that a view would drop at once, because those after them fill it. polled is
// what the reader has just returned. It returns polled without the results of the partitions that have moved.
func (r *Reader) skipAhead(polled []*kgo.Record) []*kgo.Record {
	partitionOf := func(rec *kgo.Record) stream.Partition { return stream.Partition{Topic: rec.Topic, ID: rec.Partition} }
	byPartition := map[stream.Partition][]*kgo.Record{}
	for _, rec := range polled {
		byPartition[partitionOf(rec)] = append(byPartition[partitionOf(rec)], rec)
	}
	for id, all := range byPartition {
		size := sizeOf(all...) / len(all)
		if size < largeResult {
			continue
		}
		fitting := int64(2 * viewBytes / size) // offsets, of which every other may be the mark of a transaction
		end := r.ends[id.Topic][id.ID]         // 0 if the partition is read that far
		if end-all[len(all)-1].Offset > 2*fitting {
			r.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{id.Topic: {id.ID: {Epoch: -1, Offset: end - fitting}}})
			polled = slices.DeleteFunc(polled, func(rec *kgo.Record) bool { return partitionOf(rec) == id })
		}
	}
	return polled
}

// remembered is what a view has found out about a large result. In line protocol, even the id and the version take
// parsing the whole line.
type remembered struct {
	record  Record
	id      stream.ResultID
	version cluster.ShardVersion
}

// decode decodes a kept result, unless it is large and has been decoded before. The caller has the lock for decoding.
func (w *view) decode(ctx context.Context, r *kgo.Record) (Record, error) {
	if known, ok := w.large[r]; ok {
		return known.record, nil
	}
	record, err := w.decoder.decode(ctx, r)
	if err == nil && sizeOf(r) >= largeResult {
		id, version := new(Versions).versionOf(r)
		w.large[r] = remembered{record, id, version}
	}
	return record, err
}

// forgetDropped forgets the large results that are not among the kept ones. The caller has the lock for decoding.
func (w *view) forgetDropped(kept []*kgo.Record) {
	remaining := map[*kgo.Record]remembered{}
	for _, r := range kept {
		if known, ok := w.large[r]; ok {
			remaining[r] = known
		}
	}
	w.large = remaining
}
