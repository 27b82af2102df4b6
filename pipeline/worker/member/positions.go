package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file finds out where newly assigned partitions continue, and passes that to the worker as an event. It runs in
// the goroutine in which kgo has fetched the group's offsets after a rebalance.
//
// A position has a partition's committed offset, the checkpoint that was committed with it, and any stored state. The
// records of open windows are read again, which is called replay. So reading starts at Position.First, which may be
// before the committed offset, Position.Offset. A shard is the set of partitions that are aggregated together, and it
// makes progress only while one worker has all of them.

// fetchOffsets says from where kgo is to read, by topic and partition.
type fetchOffsets = map[string]map[int32]kgo.Offset

// onOffsetsFetched keeps the broker's answer for onAssigned, which kgo calls next in the same goroutine. kgo passes
// only the offsets to onAssigned, but we also need their metadata, which holds the checkpoints.
func (m *Membership) onOffsetsFetched(_ context.Context, client *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
	m.offsetFetch = resp
	m.groupClient.Store(client)
	return nil
}

// onAssigned is kgo's callback for partitions that this member has just been given. It calls prepareAssignment, and
// turns a panic into an error.
func (m *Membership) onAssigned(ctx context.Context, offsets fetchOffsets) (fetchOffsets, error) {
	var adjusted fetchOffsets
	var err error
	panicked := m.guarded(func() { adjusted, err = m.prepareAssignment(ctx, offsets) })
	if panicked != nil {
		return nil, panicked
	}
	return adjusted, err
}

// prepareAssignment finds the positions of the partitions in offsets, and queues them for the worker. It returns
// offsets with each partition set to where reading starts. ctx ends if another rebalance begins.
//
// The group's client never fetches these partitions, because they are paused here. A reader with a client of its own
// begins to read them when the worker has taken the event and asks for them, so no record can arrive before its event.
func (m *Membership) prepareAssignment(ctx context.Context, offsets fetchOffsets) (fetchOffsets, error) {
	asked := make(map[string][]int32, len(offsets))
	for topic, partitions := range offsets {
		for p := range partitions {
			asked[topic] = append(asked[topic], p)
		}
	}
	if len(asked) == 0 {
		return offsets, nil
	}
	m.groupClient.Load().PauseFetchPartitions(asked) // Join may not have set m.tx yet.

	start, counts, err := m.locate(ctx, cluster.Sorted(asked))
	positions := start.Positions
	var marks []stages.Mark
	if err == nil {
		marks, err = m.firstMarks(ctx, positions) // Only a second stage has any.
	}
	if err == nil {
		// If another topic declares the windows, this reads that topic, and may move the positions back.
		err = m.readSpans(ctx, positions)
	}
	if err != nil {
		// kgo would only join the group again, so we end the membership with this error. The exception is a look-up that
		// a rebalance has cut short, because kgo then fetches the offsets and calls us again by itself.
		if ctx.Err() == nil {
			m.queue.fail(err)
		}
		return nil, err
	}

	replayRecords := int64(0)
	for _, pos := range positions {
		offsets[pos.Topic][pos.ID] = kgo.NewOffset().At(pos.First())
		replayRecords += pos.Offset - pos.First()
	}
	// With snapshots, a long replay is the way out when a snapshot is lost. So max_replay does not refuse it, unless the
	// spec sets that limit itself, and the user gets a warning instead.
	if replayRecords > m.Plan.Spec.MaxReplay && !m.Plan.LimitsReplay() {
		m.Problems.Mention(finding.Problem(finding.ReplayTooLong,
			"The open windows have %s that no snapshot covers. No result is written until they are read again "+
				"from the source, which may take a while.", words.Plural(replayRecords, "record")).
			With("records", replayRecords))
	}
	m.logPositions(positions)
	m.logCosts(start)
	m.Problems.Info(fmt.Sprintf("New partitions assigned to this worker: %d.", len(positions)),
		"partitions", len(positions), "records_to_read_again", replayRecords)
	m.queue.add(engine.Assigned{Positions: positions, Counts: counts, Marks: marks})
	return offsets, nil
}

// locate returns the positions of the asked partitions, together with what is needed to log what becomes of their open
// windows. The map has the number of partitions of each topic that the group has committed, as Kept describes. It is
// nil in a backfill, which chooses its positions without the group's commits.
func (m *Membership) locate(ctx context.Context, asked []stream.Partition) (openwindows.Start, map[string]int32, error) {
	if m.Backfill != nil {
		m.keepTopicIDs(m.offsetFetch)
		return openwindows.Start{Positions: m.Backfill.Positions(asked), Backfill: true}, nil, nil
	}
	// The pipeline stops if a topic has got more partitions, and keys have moved between shards because of that.
	if err := m.checkNewPartitions(asked); err != nil {
		return openwindows.Start{}, nil, err
	}

	// A partition's position also depends on the commits of the rest of its shard, which kgo has not fetched.
	// StableCommits waits until none of them is pending in a transaction.
	shardPartitions, err := m.partitionsOfShards(ctx, asked)
	if err != nil {
		return openwindows.Start{}, nil, err
	}
	committed, err := m.Cluster.StableCommits(ctx, m.Group, shardPartitions)
	if err != nil {
		return openwindows.Start{}, nil, err
	}
	_ = committed.Add(m.offsetFetch) // kgo has already dealt with the errors in this answer.
	m.keepTopicIDs(m.offsetFetch)

	// The origin is what the pipeline's start has found out, such as its flags and the last windows in the sinks.
	origin, err := m.originFor(ctx, committed)
	if err != nil {
		return openwindows.Start{}, nil, err
	}
	positions, err := m.Plan.Locate(asked, committed, m.withRetention(origin), m.logsForLocate(ctx))
	// If ctx has ended, Locate may have left out a snapshot only because loading it was cut short.
	err = cmp.Or(err, ctx.Err())
	if err != nil {
		return openwindows.Start{}, nil, err
	}
	if len(positions) != len(asked) {
		return openwindows.Start{}, nil, fmt.Errorf("located %d of %d partitions", len(positions), len(asked))
	}

	// The state that Locate has loaded may have fields that no record has brought to this process yet.
	carryErr := m.restoreCarryFields(positions)
	layoutErr := m.restoreLayouts(positions)
	if err := cmp.Or(carryErr, layoutErr); err != nil {
		return openwindows.Start{}, nil, err
	}

	// The commits of the whole group show which topics were read before, and are no longer sources.
	groupCommits, err := m.Cluster.Commits(ctx, m.Group)
	if err != nil {
		return openwindows.Start{}, nil, err
	}
	counts, err := m.committedPartitionCounts(ctx, groupCommits)
	start := openwindows.Start{
		Positions: positions,
		Commits:   groupCommits,
		Reads:     func(topic string) bool { return counts[topic] > 0 },
		Now:       origin.Now,
	}
	openwindows.WarnOfLeavers(m.Plan, start)
	return start, counts, err
}

// Kept returns how many partitions of each source topic have commits of the group, whether this process has found
// those partitions or not. Another member, perhaps with another version of the spec, may have read such a partition,
// and a shard is not complete without it. Topics that were deleted do not count.
func (p *Pipeline) Kept(ctx context.Context) (map[string]int32, error) {
	commits, err := p.Cluster.Commits(ctx, p.Group)
	if err != nil {
		return nil, err
	}
	return p.committedPartitionCounts(ctx, commits)
}

// committedPartitionCounts computes the result of Kept from all commits of the group. A topic that stays in the result
// although this process does not read it makes its shard wait.
func (p *Pipeline) committedPartitionCounts(ctx context.Context, commits cluster.Commits) (map[string]int32, error) {
	// Counts has the highest committed partition plus 1, for each topic that matches the plan's sources.
	counts := p.Plan.Counts(commits, p.Writers)
	notRead := slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), p.Topics.Has)
	// missing has the topics that do not exist, and errs those for which the brokers could not tell.
	missing, errs := p.Cluster.Missing(ctx, notRead)
	var awaited []finding.Finding
	for _, name := range notRead {
		switch {
		case retry.Denied.Has(errs[name]):
			// We may not see the topic, so it may well exist, and its shard waits.
		case p.Owner.Excludes(name) && missing[name] == nil:
			// The start already knows that this topic cannot be used. Its shard waits.
		case errs[name] != nil:
			return nil, errs[name]
		case errors.Is(missing[name], kerr.UnknownTopicOrPartition):
			delete(counts, name)
		default:
			awaited = append(awaited, finding.Problem(finding.TopicAwaited,
				"Another worker has read topic %s, which this worker has not discovered yet. Results that depend "+
					"on the topic wait until it is discovered.", name).On(name))
		}
	}
	p.Problems.Mention(awaited...)
	return counts, nil
}

// partitionsOfShards returns all partitions of the shards that the asked partitions belong to. Unless each partition
// is a shard of its own, a shard has all partitions of the topics whose results go to the same sink.
func (m *Membership) partitionsOfShards(ctx context.Context, asked []stream.Partition) ([]stream.Partition, error) {
	if m.Plan.Spec.Shard == spec.ShardPartition {
		return asked, nil
	}
	topics := cluster.TopicsOf(asked)
	sinks := map[string]bool{}
	for _, topic := range topics {
		sinks[m.Plan.Sink(topic)] = true
	}
	for _, topic := range m.Topics.Names() {
		if sinks[m.Plan.Sink(topic)] && !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	return m.Cluster.Partitions(ctx, topics)
}

// keepTopicIDs remembers the ids of the topics in an answer, because newer versions of the request that commits offsets
// name topics by id. Brokers that send no ids leave them zero.
func (m *Membership) keepTopicIDs(resp *kmsg.OffsetFetchResponse) {
	m.queue.mu.Lock() // This lock also guards topicIDs, which the worker reads when it commits.
	defer m.queue.mu.Unlock()
	for _, group := range resp.Groups {
		for _, topic := range group.Topics {
			if topic.TopicID != [16]byte{} {
				m.topicIDs[topic.Topic] = topic.TopicID
			}
		}
	}
}
