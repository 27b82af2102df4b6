package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stages"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file asks the brokers what a second stage has to know about the stages before it (see package stages).

// FollowStages asks the brokers about a follower's earlier stages, and returns what Follow makes of the answers. groupOf
// gives the consumer group of a pipeline. A topic that only a pattern names, and that has no commits yet, is found in a
// list of all topics that may be up to listAge old.
func (c *Client) FollowStages(
	ctx context.Context, f *stages.Follower, groupOf func(*planner.Plan) string, listAge time.Duration, clock Clock,
) ([]stages.Mark, []stages.Standing, error) {
	if len(f.Links()) == 0 {
		return nil, nil, nil
	}
	for {
		isConclusive := f.HasLooked()
		view, err := c.viewStages(ctx, f, groupOf, listAge, clock.Now())
		if err != nil {
			return nil, nil, err
		}
		marks, standings := f.Follow(view)
		if isConclusive {
			return marks, standings, nil
		}
	}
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
	topics := slices.Collect(maps.Keys(list))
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

// smallBacklog is the number of offsets in a partition whose windows a second stage simply keeps open.
const smallBacklog = 1000

// MarkBacklogs reads the timestamps of the results between the positions of a second stage and their marks. It returns
// the marks together with further ones on the way to them.
func (c *Client) MarkBacklogs(ctx context.Context, positions []checkpoint.Position, marks []stages.Mark) ([]stages.Mark, error) {
	ends := map[stream.Partition]stages.Mark{}
	for _, mark := range marks {
		ends[mark.Partition] = mark
	}
	backlogs := map[stream.Partition]*stages.Backlog{}
	stable := Ranges{}
	unstable := Ranges{}
	for _, pos := range positions {
		end, isFollowed := ends[pos.Partition]
		stopsShort := pos.Stop != stream.None && pos.Stop < end.Offset
		if !isFollowed || end.Reached == stream.None || end.Offset-pos.Offset <= smallBacklog && !stopsShort {
			continue
		}
		backlogs[pos.Partition] = stages.NewBacklog(pos.Offset, pos.Stop, end)
		lastStable := min(max(pos.End.Stable, pos.Offset), end.Offset)
		if lastStable > pos.Offset {
			stable[pos.Partition] = checkpoint.Range{From: pos.Offset, To: lastStable}
		}
		unstable[pos.Partition] = checkpoint.Range{From: lastStable, To: end.Offset}
	}

	const noTimeLimit = math.MaxInt64
	failed, err := c.Read(ctx, noTimeLimit, stable, func(r *kgo.Record) {
		backlog := backlogs[stream.Partition{Topic: r.Topic, ID: r.Partition}]
		if records.BackfillMark(r) != nil {
			backlog.AddBackfilled(r.Offset, r.Timestamp.UnixNano(), records.ShardOf(r))
		} else {
			backlog.Add(r.Offset, r.Timestamp.UnixNano())
		}
	})
	if err := cmp.Or(err, errors.Join(slices.Collect(maps.Values(failed))...)); err != nil {
		return nil, err
	}
	// A killed worker can leave a transaction open for a minute. Instead of waiting, we assume that it will commit.
	err = c.walk(ctx, unstable, func(id stream.Partition, s step) bool {
		if !s.marker && s.offset < unstable[id].To {
			backlogs[id].Add(s.offset, s.timestamp*1e6)
		}
		return true
	})
	if err != nil {
		return nil, err
	}

	var all []stages.Mark
	for _, mark := range marks {
		if backlog := backlogs[mark.Partition]; backlog != nil {
			all = append(all, backlog.Marks()...)
		} else {
			all = append(all, mark)
		}
	}
	return all, nil
}
