package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file sends single fetch requests, for a reader that decides anew each time which partitions come next. A Consumer
// would read ahead of such a reader, and would need connections of its own.
//
// Every fetch goes to the leader first. If it names a rack, the leader may answer with a follower in that rack instead of
// records (KIP-392). Asking each time costs a small request, but only the leader knows which followers are still in sync.

// Leaders describes a topic for Fetch.
type Leaders struct {
	Topic string
	ID    kadm.TopicID // zero if brokers have no ids
	Nodes []int32      // the leader of each partition
	// Epochs has the leader epoch of each partition, or NoEpoch. A broker refuses a request with another epoch than its
	// own, so no election goes unnoticed (KIP-320).
	Epochs []int32
	Rack   string // of the client; if it is empty, the leaders send the records themselves
}

// NoEpoch stands for a leader epoch that is not known.
const NoEpoch = -1

func (l Leaders) epochOf(partition int32) int32 {
	if int(partition) >= len(l.Epochs) {
		return NoEpoch
	}
	return l.Epochs[partition]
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
		leaders.Epochs = make([]int32, len(t.Partitions))
		leaders.Rack, _ = c.client.OptValue(kgo.Rack).(string)
		for _, p := range t.Partitions {
			if int(p.Partition) < len(leaders.Nodes) {
				leaders.Nodes[p.Partition] = p.Leader
				leaders.Epochs[p.Partition] = p.LeaderEpoch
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
	// FellBack says that the leader has answered because the follower in the client's rack has failed or was behind.
	FellBack bool
}

const (
	// followerWait is how long a follower may wait for records that its leader already offers. It learns that they are
	// committed only from its own next fetch, which takes up to 500 ms by default (replica.fetch.wait.max.ms).
	followerWait = time.Second
	// followerLimit ends the request to a follower that does not answer.
	followerLimit = 3 * time.Second
)

// Fetch reads about the given number of bytes of committed records from partitions of one topic, and does not wait for
// new ones. It asks one broker after the other until one of them has records, so it may leave partitions out.
func (c *Client) Fetch(
	ctx context.Context, topic Leaders, from map[stream.Partition]int64, bytes int32, batches *Decompressor,
) (map[stream.Partition]Fetched, error) {
	defer batches.Release()
	f := fetcher{client: c.client, pauses: &c.pauses, topic: topic, from: from, bytes: bytes, batches: batches, found: map[stream.Partition]Fetched{}}
	byLeader := map[int32][]stream.Partition{}
	for id := range from {
		byLeader[topic.Nodes[id.ID]] = append(byLeader[topic.Nodes[id.ID]], id)
	}
	for leader, ids := range byLeader {
		answer, err := f.ask(ctx, leader, ids, topic.Rack, 0)
		if err != nil {
			return nil, err
		}
		f.keep(answer)
		for follower, referred := range answer.referred {
			if f.hasEnough() {
				break
			}
			if err := f.askFollower(ctx, follower, leader, referred); err != nil {
				return nil, err
			}
		}
		if f.hasEnough() {
			break
		}
	}
	return f.found, nil
}

// fetcher has the arguments of one call of Fetch, and what it has brought so far.
type fetcher struct {
	client  *kgo.Client
	pauses  *readPauses
	topic   Leaders
	from    map[stream.Partition]int64
	bytes   int32
	batches *Decompressor
	// keepsControl makes control records a part of the result.
	keepsControl bool

	found    map[stream.Partition]Fetched
	received int // in bytes
}

// fetchAnswer is the answer of one broker.
type fetchAnswer struct {
	found    map[stream.Partition]Fetched
	received int                          // in bytes
	referred map[int32][]stream.Partition // the partitions whose records are to be read from a follower, by follower
}

func (f *fetcher) keep(answer fetchAnswer) {
	maps.Copy(f.found, answer.found)
	f.received += answer.received
}

func (f *fetcher) hasEnough() bool { return f.received > int(f.bytes)/2 }

// askFollower reads partitions from a follower, or else from their leader. A follower's error says nothing about the
// partition. For example, an offset is out of its range if its own retention has run earlier than the leader's.
func (f *fetcher) askFollower(ctx context.Context, follower, leader int32, ids []stream.Partition) error {
	limited, cancel := context.WithTimeout(ctx, followerLimit)
	defer cancel()
	answer, err := f.ask(limited, follower, ids, f.topic.Rack, followerWait)
	if err == nil && answer.received > 0 {
		f.keep(answer)
		return nil
	}

	answer, err = f.ask(ctx, leader, ids, "", 0)
	if err != nil {
		return err
	}
	if len(answer.referred) > 0 {
		return fmt.Errorf("cannot read topic %s: broker %d does not send its records, and the leader insists on a follower", f.topic.Topic, follower)
	}
	for id, part := range answer.found {
		part.FellBack = true
		answer.found[id] = part
	}
	f.keep(answer)
	return nil
}

// ask sends one fetch request. The broker answers as soon as it has any records, or else after wait.
func (f *fetcher) ask(ctx context.Context, node int32, ids []stream.Partition, rack string, wait time.Duration) (fetchAnswer, error) {
	topic := kmsg.FetchRequestTopic{Topic: f.topic.Topic, TopicID: f.topic.ID}
	for _, id := range ids {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = id.ID
		p.CurrentLeaderEpoch = f.topic.epochOf(id.ID)
		p.FetchOffset = f.from[id]
		p.PartitionMaxBytes = f.bytes
		topic.Partitions = append(topic.Partitions, p)
	}
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel = readCommitted
	req.MinBytes = 1
	req.MaxBytes = f.bytes
	req.MaxWaitMillis = int32(wait.Milliseconds())
	req.Rack = rack
	req.Topics = []kmsg.FetchRequestTopic{topic}
	resp, err := req.RequestWith(ctx, f.client.Broker(int(node)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fetchAnswer{}, Denied(err, "read topic "+topic.Topic)
	}
	// A hook on the shared client would also see the pauses that follow other requests, such as CreateTopics.
	if resp.ThrottleMillis > 0 {
		f.pauses.OnBrokerThrottle(kgo.BrokerMetadata{}, time.Duration(resp.ThrottleMillis)*time.Millisecond, true)
	}

	answer := fetchAnswer{found: map[stream.Partition]Fetched{}, referred: map[int32][]stream.Partition{}}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			id := stream.Partition{Topic: topic.Topic, ID: p.Partition}
			part, err := f.recordsIn(&p, id)
			if err != nil {
				return fetchAnswer{}, Denied(err, fmt.Sprintf("read partition %d of topic %s", id.ID, id.Topic))
			}
			hasRecords := p.LastStableOffset > f.from[id]
			if p.PreferredReadReplica >= 0 && hasRecords && len(p.RecordBatches) == 0 {
				answer.referred[p.PreferredReadReplica] = append(answer.referred[p.PreferredReadReplica], id)
				continue
			}
			answer.found[id] = part
			answer.received += len(p.RecordBatches)
		}
	}
	return answer, nil
}

func (f *fetcher) recordsIn(p *kmsg.FetchResponseTopicPartition, id stream.Partition) (Fetched, error) {
	options := kgo.ProcessFetchPartitionOpts{
		Topic: id.Topic, Partition: id.ID, Offset: f.from[id], IsolationLevel: kgo.ReadCommitted(), KeepControlRecords: f.keepsControl,
	}
	processed, next := kgo.ProcessFetchPartition(options, p, f.batches, nil)
	return Fetched{Records: processed.Records, Next: next}, describeUnreadable(id, p, processed)
}

// EpochEnd says where the records of later leaders begin in a log. Epoch is that of the records before Offset, or NoEpoch
// if the broker cannot tell.
type EpochEnd struct {
	Epoch  int32
	Offset int64
}

// EndOfEpoch asks the leader of a partition where an earlier leader epoch ends in its log.
func EndOfEpoch(ctx context.Context, c *Client, topic Leaders, partition, epoch int32) (EpochEnd, error) {
	p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	p.Partition = partition
	p.CurrentLeaderEpoch = topic.epochOf(partition)
	p.LeaderEpoch = epoch
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1 // This marks the request of a consumer.
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: topic.Topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p}}}

	what := fmt.Sprintf("check partition %d of topic %s after a change of its leader", partition, topic.Topic)
	resp, err := req.RequestWith(ctx, c.client.Broker(int(topic.Nodes[partition])))
	if err != nil {
		return EpochEnd{}, Denied(err, what)
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return EpochEnd{}, Denied(errNoAnswer, what)
	}
	answer := resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return EpochEnd{}, Denied(err, what)
	}
	return EpochEnd{Epoch: answer.LeaderEpoch, Offset: answer.EndOffset}, nil
}
