package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// Commits are what a group has committed, by partition.
type Commits map[stream.Partition]checkpoint.Committed

// NoteTopicIDs adds to each commit the ID that its topic has today. A commit of an earlier topic of the same name can
// then be recognized.
func (all Commits) NoteTopicIDs(ids map[string]kadm.TopicID) {
	for id, commit := range all {
		commit.Topic = checkpoint.MarkOf(ids[id.Topic])
		all[id] = commit
	}
}

// Has reports whether the group has committed a partition.
func (all Commits) Has(id stream.Partition) bool {
	c, ok := all[id]
	return ok && c.Offset >= 0
}

// HasCheckpoint reports whether any of the commits has a checkpoint, which shows that the group is that of a pipeline.
func (all Commits) HasCheckpoint() bool {
	for _, commit := range all {
		if _, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset); err == nil {
			return true
		}
	}
	return false
}

// Add adds the commits in the answer to an OffsetFetch, and returns its errors. It keeps what is
// known about their topics.
func (all Commits) Add(resp *kmsg.OffsetFetchResponse) error {
	errs := []error{kerr.ErrorForCode(resp.ErrorCode)}
	for _, g := range resp.Groups {
		errs = append(errs, kerr.ErrorForCode(g.ErrorCode))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				errs = append(errs, kerr.ErrorForCode(p.ErrorCode))
				id := stream.Partition{Topic: t.Topic, ID: p.Partition}
				c := checkpoint.Committed{Offset: p.Offset, Epoch: p.LeaderEpoch, Topic: all[id].Topic}
				if p.Metadata != nil {
					c.Metadata = *p.Metadata
				}
				all[id] = c
			}
		}
	}
	return cmp.Or(errs...)
}

// Commits returns all commits of a group, whatever transactions are under way.
func (c *Client) Commits(ctx context.Context, group string) (Commits, error) {
	return c.fetchOffsets(ctx, group, nil, false)
}

// StableCommits returns the group's commits of some partitions, once none of them is pending
// in a transaction (KIP-447). It asks only for these partitions, so it does not wait
// for the transactions of other members.
func (c *Client) StableCommits(ctx context.Context, group string, ids []stream.Partition) (Commits, error) {
	list, err := c.described(ctx, TopicsOf(ids))
	if err != nil {
		return nil, err
	}
	var topics []kmsg.OffsetFetchRequestGroupTopic
	for topic, numbers := range ByTopic(ids) {
		t := kmsg.NewOffsetFetchRequestGroupTopic()
		t.Topic, t.TopicID, t.Partitions = topic, list[topic].ID, numbers
		topics = append(topics, t)
	}
	commits, err := c.fetchOffsets(ctx, group, topics, true)
	for _, id := range ids {
		commit, ok := commits[id]
		if !ok {
			commit.Offset = -1
		}
		commit.Topic = checkpoint.MarkOf(list[id.Topic].ID)
		commits[id] = commit
	}
	return commits, err
}

// OffsetsByName is an option for the client that New gets. Since version 10, brokers answer OffsetFetch
// with the ids of topics. kgo looks up their names in a cache that other requests prune, and then
// reports UNKNOWN_TOPIC_ID for topics that exist. CommitPlain names its topics too.
func OffsetsByName() kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	return kgo.MaxVersions(versions)
}

// fetchOffsets asks for some topics, or with nil for all, until the coordinator is ready to answer.
// It gives up if there is no coordinator for long. A group that does not exist has committed nothing.
func (c *Client) fetchOffsets(ctx context.Context, group string, topics []kmsg.OffsetFetchRequestGroupTopic, stable bool) (Commits, error) {
	of := kmsg.NewOffsetFetchRequestGroup()
	of.Group, of.Topics = group, topics
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable, req.Groups = stable, append(req.Groups, of)
	wait := connect.Backoff{Least: c.retry / 10, Most: c.retry}
	began := time.Now()
	for {
		commits := Commits{}
		resp, err := req.RequestWith(ctx, c.client)
		if err == nil {
			err = commits.Add(resp)
		}
		switch {
		case err == nil, errors.Is(err, kerr.GroupIDNotFound):
			return commits, nil
		case !retry.Loading.Has(err):
			return commits, Denied(err, "read the offsets of group "+group)
		case errors.Is(err, kerr.CoordinatorNotAvailable) && time.Since(began) > coordinatorPatience:
			return commits, Denied(ExplainNoCoordinator(err, offsetReplicas), "read the offsets of group "+group)
		}
		if wait.Sleep(ctx); ctx.Err() != nil {
			return commits, errors.Join(ctx.Err(), err)
		}
	}
}

// DescribeGroup returns the state and the members of a consumer group. A group that does not exist has no members.
func (c *Client) DescribeGroup(ctx context.Context, group string) (kadm.DescribedGroup, error) {
	described, err := c.admin.DescribeGroups(ctx, group)
	err = cmp.Or(err, described[group].Err)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return kadm.DescribedGroup{}, nil
	}
	return described[group], err
}

// HasMembers reports whether a consumer group has any members.
func (c *Client) HasMembers(ctx context.Context, group string) (bool, error) {
	g, err := c.DescribeGroup(ctx, group)
	return len(g.Members) > 0, err
}

// Members returns the members of a group. ok is false while brokers do not show what the members have
// sent, which they do only while the group is stable.
func (c *Client) Members(ctx context.Context, group string) (members []kadm.DescribedGroupMember, ok bool) {
	g, err := c.DescribeGroup(ctx, group)
	return g.Members, err == nil && (g.State == "Stable" || len(g.Members) == 0)
}

// RemoveMembers removes members from a group by their ids, and returns how many were still there.
func (c *Client) RemoveMembers(ctx context.Context, group string, ids []string) (removed int, err error) {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = group
	for _, id := range ids {
		req.Members = append(req.Members, kmsg.LeaveGroupRequestMember{MemberID: id, Reason: new("its instance has restarted")})
	}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return 0, err
	}
	err = kerr.ErrorForCode(resp.ErrorCode)
	for _, m := range resp.Members {
		if refusal := kerr.ErrorForCode(m.ErrorCode); refusal == nil {
			removed++
		} else if !errors.Is(refusal, kerr.UnknownMemberID) {
			err = refusal
		}
	}
	return removed, err
}

// Groups returns the names of the groups that we may describe, sorted.
func (c *Client) Groups(ctx context.Context) ([]string, error) {
	listed, err := c.admin.ListGroups(ctx)
	return listed.Groups(), err
}

// Reading reports whether a member of a group has a partition of one of the topics, or may have one
// after a rebalance that is under way. A group that cannot be described has no members.
func (c *Client) Reading(ctx context.Context, group string, topics []string) bool {
	members, stable := c.Members(ctx, group)
	return slices.ContainsFunc(members, func(m kadm.DescribedGroupMember) bool {
		assigned, ok := m.Assigned.AsConsumer()
		return !stable || ok && slices.ContainsFunc(assigned.Topics, func(t kmsg.ConsumerMemberAssignmentTopic) bool {
			return len(t.Partitions) > 0 && slices.Contains(topics, t.Topic)
		})
	})
}
