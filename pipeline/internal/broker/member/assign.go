package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// offsetsFetched keeps the group's commits for assign, which kgo calls next, in the
// same goroutine.
func (s *Session) offsetsFetched(_ context.Context, client *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
	s.fetched = resp
	s.consumer.Store(client)
	return nil
}

// assign sets the offsets from which the partitions of this member are read, and queues
// their positions for the worker. The partitions stay paused until the worker has taken
// them up, so no record of this assignment can come earlier.
func (s *Session) assign(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	asked := make(map[string][]int32, len(offsets))
	for topic, ps := range offsets {
		for p := range ps {
			asked[topic] = append(asked[topic], p)
		}
	}
	if len(asked) == 0 {
		return offsets, nil
	}
	s.consumer.Load().PauseFetchPartitions(asked) // s.tx may not be set yet
	positions, counts, err := s.locate(ctx, cluster.Sorted(asked))
	if err == nil {
		err = s.readSpans(ctx, positions)
	}
	if err != nil {
		// kgo would only join again, so the worker's next poll returns the error. If a
		// rebalance cut the look-up short, kgo asks again by itself.
		if ctx.Err() == nil {
			s.queue.fail(err)
		}
		return nil, err
	}
	for _, pos := range positions {
		offsets[pos.Topic][pos.ID] = kgo.NewOffset().At(pos.First())
	}
	again := int64(0)
	for _, pos := range positions {
		again += pos.Offset - pos.First()
	}
	if again > s.Plan.Spec.MaxReplay && !planner.Open(s.Plan).LimitsReplay() {
		s.Log.Warn("no snapshot has most records of the open windows: no result is written until they are read again", "records", again)
	}
	s.tellPositions(positions)
	s.Log.Info("took up partitions", "partitions", len(positions), "records_to_read_again", again)
	s.queue.add(engine.Assigned{Positions: positions, Counts: counts})
	return offsets, nil
}

// locate finds the positions from which to read partitions. It needs the group's
// commits of these partitions and of the rest of their shards.
func (s *Session) locate(ctx context.Context, asked []stream.Partition) ([]checkpoint.Position, map[string]int32, error) {
	if s.Backfill != nil {
		s.keepTopicIDs(s.fetched)
		return s.Backfill.Positions(asked), nil, nil
	}
	ids, err := s.siblings(ctx, asked)
	if err != nil {
		return nil, nil, err
	}
	committed, err := s.Cluster.StableCommits(ctx, s.Group, ids)
	if err != nil {
		return nil, nil, err
	}
	_ = committed.Add(s.fetched) // kgo has dealt with its errors
	s.keepTopicIDs(s.fetched)
	origin, err := s.originFor(ctx, committed)
	if err != nil {
		return nil, nil, err
	}
	positions, err := s.Plan.Locate(asked, committed, s.withRetention(origin), s.logs(ctx))
	if err = cmp.Or(err, ctx.Err()); err != nil { // a snapshot may be left out because the look-up was cut short
		return nil, nil, err
	}
	if len(positions) != len(asked) {
		return nil, nil, fmt.Errorf("located %d of %d partitions", len(positions), len(asked))
	}
	if err := cmp.Or(s.recall(positions), s.restoreLayouts(positions)); err != nil {
		return nil, nil, err
	}
	counts, err := s.Kept(ctx)
	return positions, counts, err
}

// Kept returns how many partitions of each topic have commits of the group, whether
// this process has found them or not. Another member, perhaps with another version of
// the spec, may have read such a partition, and a shard is not complete without it.
// Topics that were deleted do not count.
func (p *Pipeline) Kept(ctx context.Context) (map[string]int32, error) {
	commits, err := p.Cluster.Commits(ctx, p.Group)
	if err != nil {
		return nil, err
	}
	counts := p.Plan.Counts(commits, p.Writers)
	unmet := slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), p.Topics.Has)
	missing, errs := p.Cluster.Missing(ctx, unmet)
	for _, name := range unmet {
		switch {
		case retry.Denied.Has(errs[name]), p.Owner.Excludes(name) && missing[name] == nil: // its shard waits
		case errs[name] != nil:
			return nil, errs[name]
		case errors.Is(missing[name], kerr.UnknownTopicOrPartition):
			delete(counts, name)
		default:
			p.Log.Warn("another member has read a topic that was not found here yet: its shard waits for it", "topic", name)
		}
	}
	return counts, nil
}

// siblings returns all partitions of the shards that the asked ones belong to.
func (s *Session) siblings(ctx context.Context, asked []stream.Partition) ([]stream.Partition, error) {
	if s.Plan.Spec.Shard == spec.ShardPartition {
		return asked, nil
	}
	sinks, names := map[string]bool{}, cluster.TopicsOf(asked)
	for _, name := range names {
		sinks[s.Plan.Sink(name)] = true
	}
	for _, name := range s.Topics.Names() {
		if sinks[s.Plan.Sink(name)] && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return s.Cluster.Partitions(ctx, names)
}

// keepTopicIDs remembers the ids of the topics in an answer, for commits.
func (s *Session) keepTopicIDs(resp *kmsg.OffsetFetchResponse) {
	s.queue.mu.Lock()
	defer s.queue.mu.Unlock()
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			if t.TopicID != [16]byte{} {
				s.topicIDs[t.Topic] = t.TopicID
			}
		}
	}
}
