package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// CommitPlain commits offsets without a transaction and without checkpoints, for a group whose real offsets are stored
// elsewhere. Without a member id and with the generation -1, brokers accept them only while the group is empty.
func (c *Client) CommitPlain(ctx context.Context, group, memberID string, generation int32, offsets map[stream.Partition]int64) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	req.MemberID = memberID
	req.Generation = generation
	for topic, ids := range ByTopic(slices.Collect(maps.Keys(offsets))) {
		t := kmsg.NewOffsetCommitRequestTopic()
		t.Topic = topic
		for _, id := range ids {
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition = id
			p.Offset = offsets[stream.Partition{Topic: topic, ID: id}]
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}

// PlainOffsets returns all offsets that a group has committed.
func (c *Client) PlainOffsets(ctx context.Context, group string) (map[stream.Partition]int64, error) {
	commits, err := c.fetchOffsets(ctx, group, nil, false)
	offsets := map[stream.Partition]int64{}
	for id, commit := range commits {
		if commits.Has(id) {
			offsets[id] = commit.Offset
		}
	}
	return offsets, err
}
