package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file asks the brokers what a second stage has to know about the stages before it (see package stages).

// mostViews limits how often one look begins again because it has found a new topic.
const mostViews = 4

var errNewTopics = errors.New("new source topics of the first stage keep appearing")

// FollowStages asks the brokers about a follower's earlier stages, and returns what Follow makes of the answers. groupOf
// gives the consumer group of a pipeline. A topic that only a pattern names, and that has no commits yet, is found in a
// list of all topics. That list may be up to listAge old, unless the follower needs a newer one.
func (c *Client) FollowStages(
	ctx context.Context, f *stages.Follower, groupOf func(*planner.Plan) string, listAge time.Duration, clock Clock,
) ([]stages.Mark, []stages.Standing, error) {
	if len(f.Links()) == 0 {
		return nil, nil, nil
	}
	for range mostViews {
		view, err := c.viewStages(ctx, f, groupOf, listAge, clock.Now())
		if err != nil {
			return nil, nil, err
		}
		isConclusive := f.HasLooked()
		marks, standings := f.Follow(view)
		if !isConclusive {
			continue
		}
		if !f.NeedsNewList(standings) {
			return marks, standings, nil
		}
		topics, err := c.topicNames(ctx)
		if err != nil {
			return nil, nil, Denied(err, "list topics")
		}
		if f.Confirm(standings, topics) {
			return marks, standings, nil
		}
	}
	return nil, nil, errNewTopics
}

// topicNames returns the names of all topics that we may describe. Unlike List, it never takes an answer from the cache of
// the Kafka client, which can be several seconds old.
func (c *Client) topicNames(ctx context.Context) ([]string, error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.client) // A request that names no topic asks for all.
	if err != nil {
		return nil, err
	}
	var names []string
	for _, t := range resp.Topics {
		if t.Topic != nil && t.ErrorCode == 0 {
			names = append(names, *t.Topic)
		}
	}
	return names, nil
}

// viewStages fetches the commits of the earlier stages, and then the partitions and end offsets of their topics.
func (c *Client) viewStages(
	ctx context.Context, f *stages.Follower, groupOf func(*planner.Plan) string, listAge time.Duration, now int64,
) (stages.View, error) {
	view := stages.View{
		Now:        now,
		Commits:    map[string]map[stream.Partition]checkpoint.Committed{},
		Partitions: map[string]int32{},
		Ends:       map[stream.Partition]int64{},
	}
	list, err := c.List(ctx, listAge)
	if err != nil {
		return view, Denied(err, "list topics")
	}
	topics := slices.AppendSeq(slices.Clone(f.Topics()), maps.Keys(list))
	for _, link := range f.Links() {
		topics = append(topics, link.Topic)
	}
	for _, writer := range f.Writers() {
		commits, err := c.Commits(ctx, groupOf(writer))
		if retry.Denied.Has(err) {
			continue
		}
		if err != nil {
			return view, err
		}
		view.Commits[writer.Spec.Identity()] = commits
		topics = append(topics, writer.Exact()...)
		topics = append(topics, TopicsOf(slices.Collect(maps.Keys(commits)))...)
	}
	topics = slices.DeleteFunc(topics, func(topic string) bool { return !f.Needs(topic) })
	slices.Sort(topics)
	return view, c.viewTopics(ctx, f, slices.Compact(topics), &view)
}

// viewTopics adds the partitions and the ends of some topics to a view. It uses no cached answer, because these have to
// be newer than the commits.
func (c *Client) viewTopics(ctx context.Context, f *stages.Follower, topics []string, view *stages.View) error {
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return Denied(err, "list topics")
	}
	asked := map[stream.Partition]int64{}
	for _, t := range resp.Topics {
		err := kerr.ErrorForCode(t.ErrorCode)
		switch {
		case t.Topic == nil || errors.Is(err, kerr.UnknownTopicOrPartition):
		case retry.Denied.Has(err):
			// The brokers also hide the commits of this topic, so the commits that we have seen are not all.
			for _, writer := range f.Writers() {
				if _, reads := writer.SourceOf(*t.Topic); reads {
					delete(view.Commits, writer.Spec.Identity())
				}
			}
		case err != nil:
			return Denied(err, "describe topic "+*t.Topic)
		default:
			view.Partitions[*t.Topic] = int32(len(t.Partitions))
			for _, p := range t.Partitions {
				if p.Leader >= 0 { // A partition without a leader would delay the answers about all others.
					asked[stream.Partition{Topic: *t.Topic, ID: p.Partition}] = atEnd
				}
			}
		}
	}
	for id, end := range c.offsets(ctx, readUncommitted, asked) {
		if end.err == nil {
			view.Ends[id] = end.offset
		}
	}
	return ctx.Err()
}
