package cluster

import (
	"context"
	"log/slog"
	"maps"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Sampler is Logs that can also decode a few records, for event times that a broker does not know.
type Sampler struct {
	Logs
	decoder func() *records.Decoder
}

// Decoding returns the logs as a Sampler. trial makes a serde that leaves no trace.
func (l Logs) Decoding(trial func(*slog.Logger) *records.Serde) Sampler {
	return Sampler{l, func() *records.Decoder {
		serde := trial(slog.New(slog.DiscardHandler))
		serde.Count = l.client.CountPartitions
		return serde.NewDecoder()
	}}
}

// EventTimes implements checkpoint.Sampler. A partition that cannot be read has no times: the worker
// meets that again, and reports it.
func (s Sampler) EventTimes(ranges map[stream.Partition]checkpoint.Range) (map[stream.Partition][]int64, error) {
	unread := maps.Clone(ranges)
	maps.DeleteFunc(unread, func(_ stream.Partition, r checkpoint.Range) bool { return r.From >= r.To })
	if len(unread) == 0 {
		return nil, nil
	}
	times, decoder := map[stream.Partition][]int64{}, s.decoder()
	_, err := s.client.Read(s.ctx, tailLimit, unread, func(rec *kgo.Record) {
		if b, ok := DecodeOne(s.ctx, decoder, rec); ok {
			times[b.Partition] = append(times[b.Partition], b.Times...)
		}
	})
	return times, err
}

// DecodeOne returns the batch of one record. ok is false after an error.
func DecodeOne(ctx context.Context, d *records.Decoder, rec *kgo.Record) (b stream.Batch, ok bool) {
	var rows records.Buffer
	rows.Reserve(1)
	if d.Decode(ctx, stream.Partition{Topic: rec.Topic, ID: rec.Partition}, []*kgo.Record{rec}, &rows) != nil {
		return b, false
	}
	return rows.Batches[0], true
}
