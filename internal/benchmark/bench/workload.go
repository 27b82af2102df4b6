package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/benchmark/compression"
	"github.com/aggrun/aggrun/spec"
)

// Load describes the records that are read in every turn.
type Load struct {
	Records     int64       `json:"records"`             // of all topics together
	Fields      int         `json:"fields"`              // not counting time and the key's number
	Plain       bool        `json:"plain_json"`          // instead of Avro
	Format      spec.Format `json:"format,omitempty"`    // "" is Avro, or plain JSON if Plain
	Mixed       bool        `json:"mixed"`               // fields of nine types in turn, instead of doubles
	Partitions  int         `json:"partitions"`          // of each topic
	Topics      int         `json:"topics"`              //
	Rate        float64     `json:"rate"`                // records a second of event time in each topic
	Keys        int         `json:"keys"`                // distinct record keys, which choose the partition; 0: records have no keys
	Disorder    float64     `json:"disorder"`            // share of records, 0 to 1, with an earlier event time
	DisorderBy  float64     `json:"disorder_by_seconds"` // the most by which it is earlier
	Batch       int         `json:"batch"`               // about so many records in a batch; 0: as the client chooses
	Compression string      `json:"compression"`         // a codec's name; "" and none: none

	// The rest is for records that the settings above cannot describe.
	Values func(*Encoder) Writer `json:"-"` // returns the writer of one topic's values; nil: that of the format
	What   string                `json:"-"` // what a record has, for the report; "": its number of fields
	Daily  bool                  `json:"-"` // start at midnight, and write the windows that are open at the end
}

// Standard returns the load that the flags of `aggrun bench` change.
func Standard() Load {
	return Load{Records: 3_000_000, Fields: 10, Partitions: 4, Topics: 1, Rate: 1000}
}

// format returns the format of the records.
func (l Load) format() spec.Format {
	if l.Plain {
		return spec.FormatJSON
	}
	return l.Format
}

// longest bounds the event time of a load, since Kafka has no timestamps before 1970.
const longest = 55 * 365 * 24 * time.Hour

// seconds returns the event time that the records of a topic cover.
func (l Load) seconds() float64 { return float64(l.Records/int64(l.Topics)) / l.Rate }

// Check returns an error if the settings do not go together. The flags have checked the range of each.
func (l Load) Check() error {
	_, known := compression.Codecs()[l.Compression]
	switch {
	case l.Records < int64(l.Topics):
		return fmt.Errorf("--records is %d, but must be at least the number of topics", l.Records)
	case l.seconds() > longest.Seconds():
		return fmt.Errorf("%d records at a rate of %v would begin before 1970. Increase --rate", l.Records, l.Rate)
	case l.Disorder > 0 && l.DisorderBy <= 0:
		return errors.New("--disorder-by must be a positive duration, such as 400ms")
	case !known:
		return fmt.Errorf("compression %q: expected none, gzip, snappy, lz4 or zstd", l.Compression)
	}
	return nil
}

// Filled describes what was written.
type Filled struct {
	Bytes   int64   `json:"bytes"` // of keys and values
	Batches int64   `json:"batches"`
	Seconds float64 `json:"seconds"`
}

// old is the age of the last event time. It keeps all records in the past on every
// machine's clock.
const old = time.Hour

// filler writes a load. Record i of each topic has event time i/rate seconds after
// the first. Topics take turns, so event time advances in all of them alike.
type filler struct {
	load    Load
	topics  []string
	writers []Writer // by topic
	keys    []key
	start   int64 // ms since the epoch
	random  *rand.Rand
	room    []byte // memory for the next values
	bytes   int64
	batches atomic.Int64
	failed  atomic.Pointer[error]
}

// key is a record key and the partition that Kafka's own producer gives it.
type key struct {
	bytes     []byte
	partition int32
}

func newFiller(load Load, topics []string, schemas []int32, now time.Time) *filler {
	span := time.Duration(load.seconds() * 1e9)
	f := &filler{
		load: load, topics: topics, random: rand.New(rand.NewPCG(1, 1)),
		start: now.Add(-old - span).Truncate(time.Second).UnixMilli(),
	}
	if load.Daily {
		// Starting at midnight keeps the number of daily windows independent of the time of the measurement.
		f.start -= f.start % (24 * time.Hour).Milliseconds()
	}
	for i := range topics {
		f.writers = append(f.writers, load.writer(schemas[i], rand.New(rand.NewPCG(1, uint64(2+i)))))
	}
	hash := kgo.StickyKeyPartitioner(nil).ForTopic("")
	for k := range min(int64(load.Keys), load.Records) {
		text := fmt.Appendf(nil, "key-%d", k)
		f.keys = append(f.keys, key{text, int32(hash.Partition(&kgo.Record{Key: text}, load.Partitions))})
	}
	return f
}

// fill writes everything, and waits until the brokers have it.
func (f *filler) fill(ctx context.Context, c Cluster) (Filled, error) {
	client, err := c.client(f.options()...)
	if err != nil {
		return Filled{}, err
	}
	began := time.Now()
	err = f.write(ctx, client)
	took := time.Since(began)
	client.Close() // also waits until the last batches are counted
	if failed := f.failed.Load(); failed != nil {
		err = *failed
	}
	return Filled{f.bytes, f.batches.Load(), took.Seconds()}, err
}

// write produces the records. It waits for the first one, because the client sizes
// batches for the oldest format until a broker has answered.
func (f *filler) write(ctx context.Context, client *kgo.Client) error {
	topics := int64(f.load.Topics)
	for n := int64(0); n < f.load.Records && ctx.Err() == nil && f.failed.Load() == nil; n++ {
		client.Produce(ctx, f.record(int(n%topics), n/topics), f.acknowledged)
		if n > 0 {
			continue
		}
		if err := client.Flush(ctx); err != nil {
			return err
		}
	}
	return client.Flush(ctx)
}

// record makes record i of a topic.
func (f *filler) record(topic int, i int64) *kgo.Record {
	r := &kgo.Record{Topic: f.topics[topic], Partition: int32(i % int64(f.load.Partitions))}
	chosen := int64(0)
	if len(f.keys) > 0 {
		chosen = i % int64(len(f.keys))
		r.Key, r.Partition = f.keys[chosen].bytes, f.keys[chosen].partition
	}
	ms := f.start + int64(math.Round(float64(i)/f.load.Rate*1e3))
	if f.load.Disorder > 0 && f.random.Float64() < f.load.Disorder {
		ms -= int64(f.random.Float64() * f.load.DisorderBy * 1e3)
	}
	r.Timestamp = time.UnixMilli(ms)
	const chunk = 1 << 20
	if cap(f.room)-len(f.room) < chunk/16 {
		f.room = make([]byte, 0, chunk)
	}
	at := len(f.room)
	f.room = f.writers[topic](f.room, ms, chosen)
	r.Value = slices.Clip(f.room[at:])
	f.bytes += int64(len(r.Key) + len(r.Value))
	return r
}

func (f *filler) acknowledged(r *kgo.Record, err error) {
	if err != nil {
		err = fmt.Errorf("cannot write to topic %s, partition %d: %w", r.Topic, r.Partition, err)
		f.failed.CompareAndSwap(nil, &err)
	}
}

// OnProduceBatchWritten implements a kgo hook. It counts batches.
func (f *filler) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	f.batches.Add(1)
}

// options make batches as full as possible. Memory is cheap here, and a batch that
// a timer cuts short would be a different load.
func (f *filler) options() []kgo.Opt {
	opts := []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(compression.Codecs()[f.load.Compression]),
		kgo.ProducerLinger(time.Second),
		kgo.MaxBufferedRecords(1 << 19),
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.WithHooks(f),
	}
	if f.load.Batch > 0 {
		limit := f.batchBytes()
		opts = append(opts, kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
			if topic == "" {
				return largest
			}
			return limit
		}))
	}
	return opts
}

// largest is the largest batch that brokers accept by default, in bytes.
const largest = 1_000_000

// batchBytes returns the size of a batch with exactly the wanted number of records,
// because a client bounds batches only by bytes. In Kafka's format a header comes
// first. Each record then has its length, attributes, differences of time and
// offset from the first record, key, value and headers.
func (f *filler) batchBytes() int32 {
	const batch, attributes, headers = 65, 1, 1
	length := func(x int) int { return len(binary.AppendVarint(nil, int64(x))) }
	write := f.load.writer(0, f.random)
	value := len(write(nil, f.start, int64(f.load.Keys)))
	key := 0
	if n := len(f.keys); n > 0 {
		key = len(f.keys[n-1].bytes)
	}
	apart := float64(f.load.Partitions) / f.load.Rate * 1e3 // ms
	size := batch
	for i := 0; i < f.load.Batch && size < largest; i++ {
		record := attributes + length(int(float64(i)*apart)) + length(i) + length(key) + key + length(value) + value + headers
		size += length(record) + record
	}
	return int32(min(size, largest))
}
