package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/benchmark/cleanup"
	"github.com/aggrun/aggrun/internal/benchmark/compression"
	"github.com/aggrun/aggrun/internal/tools/bench/nexmark"
)

const (
	partitions = 4
	patience   = 5 * time.Minute // for reading or deleting topics
)

// cluster manages the topics of one comparison. Their names all begin with the same random prefix.
type cluster struct {
	seeds   kgo.Opt
	client  *kgo.Client
	admin   *kadm.Client
	prefix  string
	created int
}

func connect(brokers, codecName string) (*cluster, error) {
	codec, ok := compression.Codecs()[codecName]
	if !ok || codecName == "" {
		return nil, fmt.Errorf("--compression: there is no codec %q; use none, %s", codecName, compression.Names)
	}
	seeds := kgo.SeedBrokers(strings.Split(brokers, ",")...)
	client, err := kgo.NewClient(seeds,
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(codec),
		kgo.ProducerLinger(time.Second),
		kgo.MaxBufferedRecords(1<<17),
		kgo.MetadataMinAge(100*time.Millisecond),
	)
	if err != nil {
		return nil, err
	}
	return &cluster{seeds: seeds, client: client, admin: kadm.NewClient(client), prefix: fmt.Sprintf("nexmark-%08x", rand.Uint32())}, nil
}

// close deletes the remaining topics, even after an interruption.
func (c *cluster) close() error {
	defer c.client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return c.deleteTopics(ctx, c.prefix)
}

// createTopic returns the name of a new topic, once all its partitions answer.
func (c *cluster) createTopic(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c.created++
	topic := fmt.Sprintf("%s-%06d", c.prefix, c.created)
	config := map[string]*string{"retention.ms": kadm.StringPtr("-1"), "file.delete.delay.ms": kadm.StringPtr("1000")}
	if _, err := c.admin.CreateTopic(ctx, partitions, -1, config, topic); err != nil {
		return "", fmt.Errorf("cannot create topic %s: %w", topic, err)
	}
	for {
		time.Sleep(100 * time.Millisecond)
		_, err := c.endOffsets(ctx, topic)
		if err == nil || ctx.Err() != nil {
			return topic, err
		}
	}
}

// deleteTopics deletes the topics whose names contain part, which includes the state topics of a group of that name.
func (c *cluster) deleteTopics(ctx context.Context, part string) error {
	_, err := cleanup.Topics(ctx, c.admin, func(name string) bool { return strings.Contains(name, part) })
	return err
}

// fill writes events to a new topic, and returns its name. They begin at midnight, so they fall into a single day.
func (c *cluster) fill(ctx context.Context, events int) (string, error) {
	topic, err := c.createTopic(ctx)
	if err != nil {
		return "", err
	}
	const day = 24 * time.Hour
	start := time.Now().Add(-day).Truncate(day)
	generator := nexmark.NewGenerator(rand.New(rand.NewPCG(1, 2)))
	written := kgo.AbortingFirstErrPromise(c.client)
	for i := 0; i < events && ctx.Err() == nil; i++ {
		at := start.Add(time.Duration(i) * time.Second / nexmark.Rate)
		r := &kgo.Record{Topic: topic, Partition: int32(i % partitions), Timestamp: at, Value: generator.Append(nil, at)}
		c.client.Produce(ctx, r, written.Promise())
	}
	if err := c.client.Flush(ctx); err != nil {
		return "", err
	}
	return topic, written.Err()
}

// endOffsets returns the end offsets of the partitions that are not empty.
func (c *cluster) endOffsets(ctx context.Context, topic string) (map[int32]int64, error) {
	listed, err := c.admin.ListEndOffsets(ctx, topic)
	ends := map[int32]int64{}
	for partition, end := range listed[topic] {
		if end.Offset > 0 {
			ends[partition] = end.Offset
		}
	}
	return ends, errors.Join(err, listed.Error())
}

// read returns the values of all committed records in a topic.
func (c *cluster) read(ctx context.Context, topic string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ends, err := c.endOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	// A partition ends with a transaction marker, so the reader has to see the markers to know that it is done.
	reader, err := kgo.NewClient(c.seeds, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	var values []string
	for len(ends) > 0 {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("cannot read topic %s: %w", topic, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				values = append(values, string(r.Value))
			}
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
		})
	}
	return values, nil
}
