package results

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// Cluster says where topics and their schemas are.
type Cluster struct {
	Options  []kgo.Opt        // of the Kafka client
	Registry *registry.Client // nil: none
}

// From says where a Reader begins in each partition.
type From struct {
	Last  int64     // so many records before the end
	Since time.Time // or, if it is not zero, the first record with this timestamp or a later one
}

// Reader reads the committed records of topics. Only one goroutine may use it.
type Reader struct {
	*decoder
	client *cluster.Consumer
	ends   map[string]map[int32]int64 // of partitions that are not read to where they ended at the start
	// counts has the partitions that Tail has found.
	counts cluster.PartitionCounts
}

// countsKey finds Reader.counts in the context of a record that Poll has returned.
type countsKey struct{}

// partitionsOf returns how many partitions the topic of a record has, or 0 if its reader does not know.
func partitionsOf(r *kgo.Record) int {
	if r.Context == nil {
		return 0
	}
	counts, _ := r.Context.Value(countsKey{}).(cluster.PartitionCounts)
	return counts[r.Topic]
}

// Follow reads topics from their beginning. Topics that do not exist yet join when they are
// created.
func (c Cluster) Follow(topics []string) (*Reader, error) {
	return c.open(kgo.ConsumeTopics(topics...), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(250*time.Millisecond))
}

// Tail reads the last records of topics, and then what is written to them. It fails if a
// topic does not exist.
func (c Cluster) Tail(ctx context.Context, topics []string, from From) (*Reader, error) {
	client, err := kgo.NewClient(c.Options...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	offsets, ends, err := from.locate(ctx, client, c.Options, topics)
	if err != nil {
		return nil, err
	}
	r, err := c.open(kgo.ConsumePartitions(offsets))
	if err != nil {
		return nil, err
	}
	r.ends = ends
	r.counts = cluster.PartitionCounts{}
	for topic, partitions := range offsets {
		r.counts[topic] = len(partitions)
	}
	return r, nil
}

func (c Cluster) open(more ...kgo.Opt) (*Reader, error) {
	client, err := cluster.NewConsumer(slices.Concat(c.Options, []kgo.Opt{
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.ConsumeResetOffset(kgo.RewindOffset(time.Minute)), // whoever only looks reads on when an offset is gone
	}, more)...)
	if err != nil {
		return nil, err
	}
	return &Reader{decoder: newDecoder(c.Registry), client: client}, nil
}

// locate returns where reading begins, and where the partitions end that have something to read.
func (f From) locate(ctx context.Context, client *kgo.Client, options []kgo.Opt, topics []string) (from map[string]map[int32]kgo.Offset, ends map[string]map[int32]int64, err error) {
	admin := kadm.NewClient(client)
	last, err := admin.ListCommittedOffsets(ctx, topics...)
	if err == nil {
		err = last.Error()
	}
	if err != nil {
		return nil, nil, err
	}
	first, err := admin.ListStartOffsets(ctx, topics...)
	if err == nil {
		err = first.Error()
	}
	var since map[stream.Partition]checkpoint.TimedOffset
	if err == nil && !f.Since.IsZero() {
		var ids []stream.Partition
		last.Each(func(end kadm.ListedOffset) { ids = append(ids, stream.Partition{Topic: end.Topic, ID: end.Partition}) })
		logs := cluster.New(client, cluster.Config{Options: options}).Logs(ctx, cluster.NewClock())
		since, err = logs.AtTime(ids, int64(f.Since.Truncate(time.Millisecond).Sub(time.Unix(0, 0)))) // Sub does not overflow
	}
	from, ends = map[string]map[int32]kgo.Offset{}, map[string]map[int32]int64{}
	last.Each(func(end kadm.ListedOffset) {
		start, _ := first.Lookup(end.Topic, end.Partition)
		at := max(start.Offset, end.Offset-f.Last)
		if !f.Since.IsZero() {
			at = since[stream.Partition{Topic: end.Topic, ID: end.Partition}].Offset
		}
		if from[end.Topic] == nil {
			from[end.Topic], ends[end.Topic] = map[int32]kgo.Offset{}, map[int32]int64{}
		}
		from[end.Topic][end.Partition] = kgo.NewOffset().At(at)
		if at < end.Offset {
			ends[end.Topic][end.Partition] = end.Offset
		}
	})
	return from, ends, err
}

// awaitGrowth returns when ctx ends, or a topic has got partitions that the reader does not read.
func (r *Reader) awaitGrowth(ctx context.Context) {
	const checkEvery = 15 * time.Second
	for cluster.Pause(ctx, checkEvery) == nil {
		// If the brokers do not answer, the next turn asks again.
		topics, _ := kadm.NewClient(r.client.Client).ListTopics(ctx, slices.Collect(maps.Keys(r.counts))...)
		for name, topic := range topics {
			if len(topic.Partitions) > r.counts[name] {
				return
			}
		}
	}
}

// Close ends the reader.
func (r *Reader) Close() { r.client.Close() }

// AtEnd reports whether everything was read that the topics had when Tail began.
func (r *Reader) AtEnd() bool {
	for _, partitions := range r.ends {
		if len(partitions) > 0 {
			return false
		}
	}
	return true
}

// Poll returns the next records, sorted by timestamp. There are none if ctx ends.
func (r *Reader) Poll(ctx context.Context) (records []*kgo.Record, err error) {
	fetches := r.client.PollFetches(ctx)
	if ctx.Err() != nil {
		return nil, nil //nolint:nilerr // the caller has ended the reading
	}
	for _, e := range fetches.Errors() {
		if cluster.IsStop(e.Err) { // The error says which batch is too large.
			return nil, e.Err
		}
		if !errors.Is(e.Err, kerr.UnknownTopicOrPartition) {
			return nil, fmt.Errorf("cannot read topic %s: %w", e.Topic, e.Err)
		}
	}
	withCounts := context.WithValue(context.Background(), countsKey{}, r.counts)
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		for _, rec := range p.Records {
			if !rec.Attrs.IsControl() {
				rec.Context = withCounts
				records = append(records, rec)
			}
		}
		if n := len(p.Records); n > 0 && p.Records[n-1].Offset+1 >= r.ends[p.Topic][p.Partition] {
			delete(r.ends[p.Topic], p.Partition)
		}
	})
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	return records, nil
}

// Decode returns a record as people read it. If the error is an [UnreadableError], the caller can continue with the
// next record.
func (r *Reader) Decode(ctx context.Context, rec *kgo.Record) (Record, error) {
	found, err := r.decode(ctx, rec)
	if err != nil {
		err = located(rec, err)
	}
	return found, err
}

// Topics returns the topics of a cluster, without Kafka's own.
func (c Cluster) Topics(ctx context.Context) (names []string, err error) {
	client, err := kgo.NewClient(c.Options...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	found, err := kadm.NewClient(client).ListTopics(ctx)
	for _, name := range found.Names() {
		if !strings.HasPrefix(name, "__") {
			names = append(names, name)
		}
	}
	return names, err
}
