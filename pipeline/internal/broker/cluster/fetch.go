package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file sends single fetch requests, for a reader that decides anew each time which partitions come next. A Consumer
// would read ahead of such a reader, and would need connections of its own.

// Leaders describes a topic for Fetch.
type Leaders struct {
	Topic string
	ID    kadm.TopicID // zero if brokers have no ids
	Nodes []int32      // the leader of each partition
}

// LeadersOf asks the brokers about some topics. It leaves out those that do not exist, or may not be described.
func (c *Client) LeadersOf(ctx context.Context, topics []string) (map[string]Leaders, error) {
	resp, err := metadataRequest(topics).RequestWith(ctx, c.client)
	if err != nil {
		return nil, Denied(err, "list topics")
	}
	found := map[string]Leaders{}
	for _, t := range resp.Topics {
		err := kerr.ErrorForCode(t.ErrorCode)
		switch {
		case t.Topic == nil || errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.TopicAuthorizationFailed):
			continue
		case err != nil:
			return nil, Denied(err, "describe topic "+*t.Topic)
		case len(t.Partitions) == 0:
			continue
		}
		leaders := Leaders{Topic: *t.Topic, ID: t.TopicID, Nodes: make([]int32, len(t.Partitions))}
		for _, p := range t.Partitions {
			if int(p.Partition) < len(leaders.Nodes) {
				leaders.Nodes[p.Partition] = p.Leader
			}
		}
		found[*t.Topic] = leaders
	}
	return found, nil
}

// Fetched is what Fetch has brought from a partition. Next is the offset at which the next fetch begins.
type Fetched struct {
	Records []*kgo.Record
	Next    int64
}

// Fetch reads about the given number of bytes of committed records from partitions of one topic, and does not wait for
// new ones. It asks one leader after the other until one of them has records, so it may leave partitions out.
func (c *Client) Fetch(
	ctx context.Context, topic Leaders, from map[stream.Partition]int64, bytes int32, batches *Decompressor,
) (map[stream.Partition]Fetched, error) {
	byLeader := map[int32][]kmsg.FetchRequestTopicPartition{}
	for id, offset := range from {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = id.ID
		p.FetchOffset = offset
		p.PartitionMaxBytes = bytes
		byLeader[topic.Nodes[id.ID]] = append(byLeader[topic.Nodes[id.ID]], p)
	}

	found := map[stream.Partition]Fetched{}
	defer batches.Polled()
	for leader, partitions := range byLeader {
		req := kmsg.NewPtrFetchRequest()
		req.IsolationLevel = readCommitted
		req.MaxBytes = bytes
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic.Topic, TopicID: topic.ID, Partitions: partitions}}
		resp, err := req.RequestWith(ctx, c.client.Broker(int(leader)))
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return nil, Denied(err, "read topic "+topic.Topic)
		}
		received := 0
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				id := stream.Partition{Topic: topic.Topic, ID: t.Partitions[i].Partition}
				if found[id], err = recordsIn(&t.Partitions[i], id, from[id], batches); err != nil {
					return nil, Denied(err, fmt.Sprintf("read partition %d of topic %s", id.ID, id.Topic))
				}
				received += len(t.Partitions[i].RecordBatches)
			}
		}
		if received > int(bytes)/2 {
			break
		}
	}
	return found, nil
}

func recordsIn(p *kmsg.FetchResponseTopicPartition, id stream.Partition, from int64, batches *Decompressor) (Fetched, error) {
	options := kgo.ProcessFetchPartitionOpts{Topic: id.Topic, Partition: id.ID, Offset: from, IsolationLevel: kgo.ReadCommitted()}
	processed, next := kgo.ProcessFetchPartition(options, p, batches, nil)
	if errors.Is(processed.Err, ErrEnough) {
		processed.Err = nil // The next fetch brings what was left.
	}
	return Fetched{Records: processed.Records, Next: next}, processed.Err
}
