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
	"github.com/aggrun/aggrun/pipeline/internal/checks/cost"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// onOffsetsFetched keeps the group's commits for assign, which kgo calls next, in the
// same goroutine.
func (m *Membership) onOffsetsFetched(_ context.Context, client *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
	m.offsetFetch = resp
	m.groupClient.Store(client)
	return nil
}

// onAssigned sets the offsets from which the partitions of this member are read, and queues
// their positions for the worker. The partitions stay paused until the worker has taken
// them up, so no record of this assignment can come earlier.
func (m *Membership) onAssigned(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (from map[string]map[int32]kgo.Offset, err error) {
	if panicked := m.guarded(func() { from, err = m.prepareAssignment(ctx, offsets) }); panicked != nil {
		return nil, panicked
	}
	return from, err
}

func (m *Membership) prepareAssignment(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	asked := make(map[string][]int32, len(offsets))
	for topic, ps := range offsets {
		for p := range ps {
			asked[topic] = append(asked[topic], p)
		}
	}
	if len(asked) == 0 {
		return offsets, nil
	}
	m.groupClient.Load().PauseFetchPartitions(asked) // m.tx may not be set yet
	start, counts, err := m.locate(ctx, cluster.Sorted(asked))
	positions := start.Positions
	if err == nil {
		err = m.readSpans(ctx, positions)
	}
	if err != nil {
		// kgo would only join again, so the worker's next poll returns the error. If a
		// rebalance cut the look-up short, kgo asks again by itself.
		if ctx.Err() == nil {
			m.queue.fail(err)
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
	if again > m.Plan.Spec.MaxReplay && !planner.Open(m.Plan).LimitsReplay() {
		m.Log.Warn("no snapshot has most records of the open windows: no result is written until they are read again", "records", again)
	}
	m.logPositions(positions)
	m.logCosts(start)
	m.Log.Info("partitions assigned", "partitions", len(positions), "records_to_read_again", again)
	m.queue.add(engine.Assigned{Positions: positions, Counts: counts})
	return offsets, nil
}

// locate finds the positions from which to read partitions. It needs the group's
// commits of these partitions and of the rest of their shards.
func (m *Membership) locate(ctx context.Context, asked []stream.Partition) (start cost.Start, _ map[string]int32, _ error) {
	if m.Backfill != nil {
		m.keepTopicIDs(m.offsetFetch)
		return cost.Start{Positions: m.Backfill.Positions(asked)}, nil, nil
	}
	if err := m.checkNewPartitions(asked); err != nil {
		return start, nil, err
	}
	ids, err := m.partitionsOfShards(ctx, asked)
	if err != nil {
		return start, nil, err
	}
	committed, err := m.Cluster.StableCommits(ctx, m.Group, ids)
	if err != nil {
		return start, nil, err
	}
	_ = committed.Add(m.offsetFetch) // kgo has dealt with its errors
	m.keepTopicIDs(m.offsetFetch)
	origin, err := m.originFor(ctx, committed)
	if err != nil {
		return start, nil, err
	}
	positions, err := m.Plan.Locate(asked, committed, m.withRetention(origin), m.logsForLocate(ctx))
	if err = cmp.Or(err, ctx.Err()); err != nil { // a snapshot may be left out because the look-up was cut short
		return start, nil, err
	}
	if len(positions) != len(asked) {
		return start, nil, fmt.Errorf("located %d of %d partitions", len(positions), len(asked))
	}
	if err := cmp.Or(m.restoreCarryFields(positions), m.restoreLayouts(positions)); err != nil {
		return start, nil, err
	}
	all, err := m.Cluster.Commits(ctx, m.Group)
	if err != nil {
		return start, nil, err
	}
	counts, err := m.committedPartitionCounts(ctx, all)
	return cost.Start{Positions: positions, Commits: all, Reads: func(topic string) bool { return counts[topic] > 0 }}, counts, err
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
	return p.committedPartitionCounts(ctx, commits)
}

func (p *Pipeline) committedPartitionCounts(ctx context.Context, commits cluster.Commits) (map[string]int32, error) {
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

// partitionsOfShards returns all partitions of the shards that the asked ones belong to.
func (m *Membership) partitionsOfShards(ctx context.Context, asked []stream.Partition) ([]stream.Partition, error) {
	if m.Plan.Spec.Shard == spec.ShardPartition {
		return asked, nil
	}
	sinks, names := map[string]bool{}, cluster.TopicsOf(asked)
	for _, name := range names {
		sinks[m.Plan.Sink(name)] = true
	}
	for _, name := range m.Topics.Names() {
		if sinks[m.Plan.Sink(name)] && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return m.Cluster.Partitions(ctx, names)
}

// keepTopicIDs remembers the ids of the topics in an answer, for commits.
func (m *Membership) keepTopicIDs(resp *kmsg.OffsetFetchResponse) {
	m.queue.mu.Lock()
	defer m.queue.mu.Unlock()
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			if t.TopicID != [16]byte{} {
				m.topicIDs[t.Topic] = t.TopicID
			}
		}
	}
}
