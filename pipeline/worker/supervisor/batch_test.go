package supervisor_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const tooLargeText = "a batch of records is larger than 32 MiB once it is decompressed"

// zeroBatch returns a batch with one record of size zeros. It compresses to a thousandth
// of that.
func zeroBatch(size int) []byte {
	inner := kmsg.Record{Value: make([]byte, size)}
	inner.Length = int32(len(inner.AppendTo(nil)) - 1) // without the length field, which takes one byte while it is 0
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write(inner.AppendTo(nil)) // writes to memory
	_ = z.Close()
	return gzipBatch(packed.Bytes())
}

// gzipBatch returns a batch that claims to have one record, compressed with gzip.
func gzipBatch(packed []byte) []byte {
	const gzipped = 1
	return sealed(kmsg.RecordBatch{Attributes: gzipped, FirstTimestamp: world.EpochMS, MaxTimestamp: world.EpochMS, NumRecords: 1, Records: packed})
}

// sealed completes the header of a batch, and encodes it.
func sealed(batch kmsg.RecordBatch) []byte {
	const lengthEnd, crcEnd = 8 + 4, 8 + 4 + 4 + 1 + 4
	batch.Magic = 2
	batch.PartitionLeaderEpoch, batch.ProducerID, batch.ProducerEpoch, batch.FirstSequence = -1, -1, -1, -1
	batch.LastOffsetDelta = batch.NumRecords - 1
	batch.Length = int32(len(batch.AppendTo(nil)) - lengthEnd)
	batch.CRC = int32(crc32.Checksum(batch.AppendTo(nil)[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return batch.AppendTo(nil)
}

// appendBatch appends a batch to a partition.
func appendBatch(w *world.World, id stream.Partition, batch []byte) {
	w.T.Helper()
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 10_000
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: id.Topic, TopicID: w.Fake.TopicInfo(id.Topic).TopicID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: id.ID, Records: batch}},
	}}
	resp, err := req.RequestWith(context.Background(), w.Client.Broker(int(w.Fake.LeaderFor(id.Topic, id.ID))))
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		w.T.Fatal(err)
	}
}

// A batch that is over the limit once it is decompressed ends the run, and the error
// says where it lies. A batch below the limit is read like any other, even if its
// record is too large.
func TestRunBatchBombs(t *testing.T) {
	w := world.New(t, 11, world.TwoTopics())
	w.FeedAll(20, world.Sources...)
	appendBatch(w, world.Sources[0], zeroBatch(8<<20))
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
	appendBatch(w, world.Sources[1], zeroBatch(cluster.MaxBatch+1))
	_, err := program.UntilEnd(w, nil)
	want := "topic src-a, partition 1, offset 20: " + tooLargeText
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want ...%s...", err, want)
	}
}

// A poll returns a bounded amount, however many batches grow large when they are
// decompressed. The next polls return the rest.
func TestPollBombs(t *testing.T) {
	w := world.New(t, 12, world.TwoTopics())
	const size = 24 << 20
	batches := testsize.Rounds(6, 12) // far more than a poll may bring
	zeros := zeroBatch(size)
	for range batches {
		appendBatch(w, world.Sources[0], zeros)
	}
	batch, err := cluster.NewDecompressor()
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(w.Fake.ListenAddrs()...), kgo.ConsumeTopics("src-a", "src-b"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.WithDecompressor(batch))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for n := 0; n < batches; {
		brought := int64(0)
		fetches := client.PollFetches(context.Background())
		batch.Release()
		for _, fe := range fetches.Errors() {
			if !errors.Is(fe.Err, cluster.ErrEnough) {
				t.Fatal(fe)
			}
		}
		fetches.EachRecord(func(r *kgo.Record) { n, brought = n+1, brought+int64(len(r.Value)) })
		// A fetch may have begun before the count was reset.
		if most := int64(2*memory.LargestShare + cluster.MaxBatch); brought > most {
			t.Errorf("a poll brings %d bytes, over %d", brought, most)
		}
	}
	w.FeedAll(20, world.Sources...)
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// kgo takes a batch that is left for the next fetch for a failure, and would wait longer before each such fetch.
func TestCompressibleBacklogIsReadWithoutPauses(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 12, world.TwoTopics())
		const size = 16 << 20
		const batches = 4 * memory.LargestShare / size
		zeros := zeroBatch(size)
		source := world.Sources[0]
		for range batches {
			appendBatch(w, source, zeros)
		}
		consumer := consumerOf(t, w, source)

		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond) // kgo's first pause is about that long.
		defer cancel()
		for read := 0; read < batches; {
			fetches := consumer.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatalf("after %d of %d batches: %v", read, batches, err)
			}
			read += fetches.NumRecords()
		}
	})
}

// A reader whose range ends before a bad batch must get its records, even if one fetch brings both.
func TestRecordsBeforeABadBatchAreRead(t *testing.T) {
	for name, bad := range badBatches() {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 12, world.TwoTopics())
			source := world.Sources[0]
			appendBatch(w, source, zeroBatch(1))
			appendBatch(w, source, bad)
			consumer := consumerOf(t, w, source)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()

			first := consumer.PollFetches(ctx)
			if first.NumRecords() != 1 || first.Err() != nil {
				t.Fatalf("the first poll has %d records and the error %v", first.NumRecords(), first.Err())
			}
			second := consumer.PollFetches(ctx)
			if second.NumRecords() != 0 || second.Err() == nil || ctx.Err() != nil {
				t.Errorf("the second poll has %d records and the error %v", second.NumRecords(), second.Err())
			}
		}))
	}
}

// consumerOf returns a consumer that reads a partition from its first record.
func consumerOf(t *testing.T, w *world.World, id stream.Partition) *cluster.Consumer {
	t.Helper()
	start := map[string]map[int32]kgo.Offset{id.Topic: {id.ID: kgo.NewOffset().At(0)}}
	options := append(world.NetworkOf(t).ClientOptions(), kgo.SeedBrokers(w.Fake.ListenAddrs()...), kgo.ConsumePartitions(start))
	consumer, err := cluster.NewConsumer(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(consumer.Close)
	return consumer
}

// A live worker only pauses the shard of a batch that cannot be decompressed, but nobody watches a batch run.
func TestBatchRunFailsAtACorruptBatch(t *testing.T) {
	w := world.New(t, 13, world.TwoTopics())
	w.FeedAll(20, world.Sources...)
	appendBatch(w, world.Sources[0], gzipBatch([]byte("this is not gzip")))
	if _, err := program.UntilEnd(w, nil); err == nil || !strings.Contains(err.Error(), "partition 0, offset 20: a batch of records is damaged (unable to decompress batch") {
		t.Errorf("got %v", err)
	}
}

// badBatches returns a corrupt batch and one that is too large, each under a part of its error's text.
func badBatches() map[string][]byte {
	return map[string][]byte{
		"unable to decompress batch": gzipBatch([]byte("this is not gzip")),
		tooLargeText:                 zeroBatch(cluster.MaxBatch + 1),
	}
}

// backfillAround backfills the minutes of a topic that has a record for each second from an hour ago, and a bad batch
// after some of them. It fails the test if the backfill does not end by itself.
func backfillAround(t *testing.T, recordsBefore int, bad []byte, request backfill.Request) ([]backfill.Report, error) {
	t.Helper()
	w := world.New(t, 14, map[string]int32{"a": 1})
	w.PutEvery("a", time.Now().Add(-time.Hour), time.Second, recordsBefore)
	appendBatch(w, stream.Partition{Topic: "a"}, bad)
	w.PutEvery("a", time.Now().Add(-30*time.Minute), time.Second, 500) // The checks at the start read only the last ones.
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: a, format: json}, window: 1m, aggregates: {n: count()}}}")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	request.Mode = backfill.Overwrite
	reports, err := supervisor.Backfill(ctx, program.Config(w, ""), []*planner.Plan{plan}, request)
	if ctx.Err() != nil {
		t.Fatalf("the backfill has not ended by itself: %v", err)
	}
	return reports, err
}

func TestBackfillFailsAtABadBatch(t *testing.T) {
	for want, bad := range badBatches() {
		for _, offset := range []int{20, 1700} {
			t.Run(fmt.Sprint(want, " at ", offset), world.Virtually(func(t *testing.T) {
				_, err := backfillAround(t, offset, bad, backfill.Request{To: time.Now()})
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v", err)
				}
			}))
		}
	}
}

// The scan ends at offset 360, and then looks at 1,024 further offsets.
func TestBackfillEndsBeforeABadBatch(t *testing.T) {
	for name, bad := range badBatches() {
		t.Run(name, world.Virtually(func(t *testing.T) {
			request := backfill.Request{To: time.Now().Add(-55 * time.Minute), Lateness: time.Minute}
			reports, err := backfillAround(t, 1700, bad, request)
			if err != nil || reports[0].Written != 5 {
				t.Errorf("got %+v and %v, want 5 results", reports, err)
			}
		}))
	}
}

// The reports of spans have a reader of their own, which cannot get past such a batch either.
func TestWorkerStopsAtALargeBatchOfReports(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 17, map[string]int32{"a": 1, "reports": 1})
		w.PutEvery("a", time.Now().Add(-time.Minute), time.Second, 20)
		p := program.LaunchSpec(w, `pipelines: {p: {source: {topics: a, format: json}, aggregates: {n: count()},
  window: {from: reports, start: from, end: to}}}`)
		time.Sleep(time.Minute)
		appendBatch(w, stream.Partition{Topic: "reports"}, zeroBatch(cluster.MaxBatch+1))
		time.Sleep(time.Minute)
		hasEnded := p.HasEnded()
		if err := p.Stop(); !hasEnded || err == nil || !strings.Contains(err.Error(), tooLargeText) {
			t.Errorf("the worker has ended by itself: %t, with %v", hasEnded, err)
		}
	})
}

// Each attempt of a backfill scans the source again, so it can take minutes to reach the same batch.
func TestBatchRunFailsAtACorruptBatchFarIntoItsTopic(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 15, map[string]int32{"a": 1})
		w.PutEvery("a", time.Now().Add(-time.Hour), time.Second, 20)
		plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: a, format: json}, window: 1m, aggregates: {n: count()}}}")
		cfg := program.Config(w, "w")
		cfg.Timing = supervisor.WithDefaultTiming(cfg.Timing)
		cfg.Writers = []*planner.Plan{plan}
		cfg.UntilEnd = true
		r, err := newRun(cfg, plan)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		membership := func(context.Context) (bool, error) {
			time.Sleep(2 * time.Minute)
			return false, retry.ErrCorrupt
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		if err := r.AttemptsWith(ctx, membership); ctx.Err() != nil || !errors.Is(err, retry.ErrCorrupt) {
			t.Errorf("got %v, and the context has %v", err, ctx.Err())
		}
	})
}
