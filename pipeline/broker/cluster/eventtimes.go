package cluster

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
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

// Sample implements checkpoint.Sampler, but decodes nothing.
func (l Logs) Sample(ranges map[stream.Partition]checkpoint.Range, _ func(stream.Partition) bool) (map[stream.Partition]checkpoint.Sample, error) {
	return l.sample(ranges, func(stream.Partition, *kgo.Record) []int64 { return nil })
}

// Sample implements checkpoint.Sampler.
func (s Sampler) Sample(ranges map[stream.Partition]checkpoint.Range, decodes func(stream.Partition) bool) (map[stream.Partition]checkpoint.Sample, error) {
	decoder := sync.OnceValue(s.decoder)
	return s.sample(ranges, func(id stream.Partition, rec *kgo.Record) []int64 {
		if !decodes(id) {
			return nil
		}
		b, _ := DecodeOne(s.ctx, decoder(), rec) // after an error it has no rows
		return b.Times
	})
}

// EventTimes returns the event times of the usable records in a range of each partition, in offset order.
func (s Sampler) EventTimes(ranges map[stream.Partition]checkpoint.Range) (map[stream.Partition][]int64, error) {
	samples, err := s.Sample(ranges, func(stream.Partition) bool { return true })
	times := map[stream.Partition][]int64{}
	for id, sample := range samples {
		if len(sample.EventTimes) > 0 {
			times[id] = sample.EventTimes
		}
	}
	return times, err
}

// sample reads the ranges for as long as some of them get done. A partition that cannot be read has no times: the
// worker meets that again, and reports it.
func (l Logs) sample(ranges map[stream.Partition]checkpoint.Range, eventTimes func(stream.Partition, *kgo.Record) []int64) (map[stream.Partition]checkpoint.Sample, error) {
	unread := maps.Clone(ranges)
	maps.DeleteFunc(unread, func(_ stream.Partition, r checkpoint.Range) bool { return r.From >= r.To })
	samples := map[stream.Partition]checkpoint.Sample{}
	for before := len(unread) + 1; len(unread) > 0 && len(unread) < before; {
		before = len(unread)
		for id := range unread {
			delete(samples, id) // it is read from its beginning again
		}
		_, err := l.client.Read(l.ctx, tailLimit, unread, func(rec *kgo.Record) {
			id := stream.Partition{Topic: rec.Topic, ID: rec.Partition}
			sample := samples[id]
			if t := nanoseconds(rec.Timestamp.UnixMilli()); t != stream.None {
				sample.Timestamps = append(sample.Timestamps, t)
			}
			sample.EventTimes = append(sample.EventTimes, eventTimes(id, rec)...)
			samples[id] = sample
		})
		if err != nil {
			return nil, err
		}
	}
	return samples, nil
}

// DecodeEach calls use with the offset and the batch of each record in some ranges, which it consumes. It goes on for as
// long as it makes progress. It gives up on a partition that cannot be read, or whose record is not decoded within limit.
func (s Sampler) DecodeEach(unread Ranges, limit time.Duration, use func(offset int64, b stream.Batch)) {
	decoder := sync.OnceValue(s.decoder)
	for advanced := true; advanced; {
		advanced = false
		_, _ = s.client.Read(s.ctx, tailLimit, unread, func(rec *kgo.Record) {
			id := stream.Partition{Topic: rec.Topic, ID: rec.Partition}
			rest, wanted := unread[id]
			if !wanted {
				return
			}
			ctx, cancel := context.WithTimeout(s.ctx, limit)
			defer cancel()
			b, ok := DecodeOne(ctx, decoder(), rec)
			if !ok {
				delete(unread, id)
				return
			}
			use(rec.Offset, b)
			unread[id] = checkpoint.Range{From: rec.Offset + 1, To: rest.To}
			advanced = true
		})
	}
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
