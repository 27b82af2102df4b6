package cluster

import (
	"context"
	"fmt"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Values that ListOffsets takes in place of a time.
const (
	atEnd    = -1
	atStart  = -2
	atNewest = -3 // the record with the largest timestamp (KIP-734)
)

// newestSince is the first version of ListOffsets that knows atNewest. Brokers with older versions
// take it for a time, and answer with the oldest record.
const newestSince = 7

// The isolation levels of ListOffsets.
const (
	readUncommitted int8 = iota
	readCommitted
)

// listed is a broker's answer about a partition at some time. An offset or timestamp of
// -1 means that there is none.
type listed struct {
	offset, timestamp int64
	err               error
}

// offsets returns the first offset of each partition at or after its time, ms.
func (c *Client) offsets(ctx context.Context, isolation int8, at map[stream.Partition]int64) map[stream.Partition]listed {
	found := make(map[stream.Partition]listed, len(at))
	if len(at) == 0 {
		return found
	}
	for id := range at {
		found[id] = listed{err: errNoAnswer}
	}
	for _, shard := range c.client.RequestSharded(ctx, offsetsRequest(isolation, at)) {
		if shard.Err != nil {
			for _, t := range shard.Req.(*kmsg.ListOffsetsRequest).Topics {
				for _, p := range t.Partitions {
					found[stream.Partition{Topic: t.Topic, ID: p.Partition}] = listed{err: shard.Err}
				}
			}
			continue
		}
		resp := shard.Resp.(*kmsg.ListOffsetsResponse)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				id, err := stream.Partition{Topic: t.Topic, ID: p.Partition}, kerr.ErrorForCode(p.ErrorCode)
				if at[id] == atNewest && resp.Version < newestSince {
					err = kerr.UnsupportedVersion
				}
				found[id] = listed{p.Offset, p.Timestamp, err}
			}
		}
	}
	if failed(found) == nil {
		inquiry.Progress(ctx)
	}
	return found
}

func offsetsRequest(isolation int8, at map[stream.Partition]int64) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = isolation
	topics := map[string]int{}
	for id, t := range at {
		i, ok := topics[id.Topic]
		if !ok {
			i = len(req.Topics)
			topics[id.Topic] = i
			req.Topics = append(req.Topics, kmsg.NewListOffsetsRequestTopic())
			req.Topics[i].Topic = id.Topic
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = id.ID, t
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
	}
	return req
}

// failed returns the error of the first partition, by name, that has one.
func failed(found map[stream.Partition]listed) error {
	var first *stream.Partition
	for id, o := range found {
		if o.err != nil && (first == nil || id.Compare(*first) < 0) {
			first = &id
		}
	}
	if first == nil {
		return nil
	}
	return fmt.Errorf("cannot list offsets of topic %s, partition %d: %w", first.Topic, first.ID, found[*first].err)
}
