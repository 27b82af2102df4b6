package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// drain is the floor: a client that reads the topics, iterates over the records and
// only looks at their lengths. Like pipelines, it reads committed records.
func (j Job) drain(ctx context.Context, m *meter) (Sample, time.Time, error) {
	client, err := j.client(
		kgo.ConsumeTopics(j.Topics...),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxPartitionBytes(floorPartition),
		kgo.FetchMaxBytes(floorFetch),
		kgo.WithHooks(m),
	)
	if err != nil {
		return Sample{}, time.Time{}, err
	}
	defer client.Close()
	var s Sample
	var read int64
	for read < j.Records {
		fetches := client.PollFetches(ctx)
		if err := errors.Join(ctx.Err(), fetches.Err()); err != nil {
			return s, time.Time{}, err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			read++
			s.Bytes += int64(len(r.Key) + len(r.Value))
		})
	}
	last := time.Now()
	if read != j.Records {
		return s, last, fmt.Errorf("the read-only consumer read %d records instead of %d", read, j.Records)
	}
	return s, last, nil
}

// The largest fetches of the floor, for a partition and in total, in bytes. They
// were chosen on Kafka 4.2.1 with 3 million records of 93 bytes and 2 processors.
// The medians of nine runs, in millions of records/s, were 3.8 with the client's
// default of 1 MiB for a partition, 4.7 with 2 and 4, 4.7 to 5.1 from 6 to 16, and
// 5.4 with 8 for a partition and 16 in total. From 2 on the spreads overlap (4.2 to
// 6.1 for the last). So what matters is not to fetch less, and the last choice
// takes no more memory than 4.
const (
	floorPartition = 8 << 20
	floorFetch     = 16 << 20
)
