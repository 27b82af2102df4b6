package kafka

import (
	"context"
	"log/slog"

	"github.com/aggrun/aggrun/pipeline/internal/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// sampler is logs that can also decode a few records, for event times that a broker does not know.
type sampler struct {
	logs
	run *run
}

// EventTimes implements checkpoint.Sampler. A partition that cannot be read has no times: the worker
// meets that again, and reports it.
func (s sampler) EventTimes(ranges map[stream.Partition]checkpoint.Range) (map[stream.Partition][]int64, error) {
	from, ends := map[string]map[int32]kgo.Offset{}, map[stream.Partition]int64{}
	for id, r := range ranges {
		if r.From >= r.To {
			continue
		}
		if from[id.Topic] == nil {
			from[id.Topic] = map[int32]kgo.Offset{}
		}
		from[id.Topic][id.ID], ends[id] = kgo.NewOffset().At(r.From), r.To
	}
	if len(ends) == 0 {
		return nil, nil
	}
	times, decoder := map[stream.Partition][]int64{}, s.run.trialDecoder(s.run.countPartitions)
	_, err := s.run.read(s.ctx, tailLimit, from, ends, func(rec *kgo.Record) {
		if b, ok := decodeOne(s.ctx, decoder, rec); ok {
			times[b.Partition] = append(times[b.Partition], b.Times...)
		}
	})
	return times, err
}

// trialDecoder returns a decoder that leaves no trace in the log or in the layouts of sinks. count
// returns how many partitions a topic has.
func (r *run) trialDecoder(count func(topic string) int) *records.Decoder {
	trial := records.New(r.plan, r.source, r.sink, slog.New(slog.DiscardHandler))
	trial.Count, trial.PlainKeys = count, r.keys
	return trial.NewDecoder()
}

// decodeOne returns the batch of one record. ok is false after an error.
func decodeOne(ctx context.Context, d *records.Decoder, rec *kgo.Record) (b stream.Batch, ok bool) {
	var rows records.Buffer
	rows.Reserve(1)
	if d.Decode(ctx, stream.Partition{Topic: rec.Topic, ID: rec.Partition}, []*kgo.Record{rec}, &rows) != nil {
		return b, false
	}
	return rows.Batches[0], true
}
