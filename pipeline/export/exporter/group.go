package exporter

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file is the membership of the export's consumer group. Its client subscribes to the sinks and fetches nothing.

// member is this worker in the consumer group.
type member struct {
	*Exporter
	client     *kgo.Client // nil until there is a sink
	subscribed []string
	failure    atomic.Pointer[groupFailure] // nil while the group works
}

type groupFailure struct {
	err   error
	since time.Time
}

// subscribe joins the group for some sinks. There are never fewer than before.
func (m *member) subscribe(sinks []string) {
	if len(sinks) == len(m.subscribed) {
		return
	}
	if m.client == nil {
		client, err := kgo.NewClient(m.options()...)
		if err != nil {
			m.OnGroupManageError(err)
			return
		}
		m.client = client
	}
	m.client.PauseFetchTopics(sinks...)
	m.client.AddConsumeTopics(sinks...)
	m.subscribed = sinks
}

func (m *member) options() []kgo.Opt {
	return append(slices.Clone(m.Options),
		kgo.ConsumerGroup(m.Group),
		kgo.Balancers(newBalancer(m.Plan.Spec, m.Loaded)),
		kgo.DisableAutoCommit(),
		kgo.SessionTimeout(m.Timing.Session),
		kgo.HeartbeatInterval(m.Timing.Heartbeat),
		kgo.RebalanceTimeout(m.Timing.Rebalance),
		kgo.MetadataMinAge(m.Timing.MetadataMin),
		kgo.MetadataMaxAge(m.Timing.Discover),
		kgo.WithHooks(m),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
			m.failure.Store(nil)
			m.assign(slices.Collect(maps.Keys(assigned)))
		}),
		// Every rebalance revokes all sinks, and most come back at once. Two workers that export the same sink for a moment
		// do no harm, so a job goes on until the next assignment. It also goes on while the coordinator cannot be reached.
		kgo.OnPartitionsRevoked(func(context.Context, *kgo.Client, map[string][]int32) {}),
		kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) {}),
	)
}

func (e *Exporter) assign(sinks []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.assigned = sinks
	e.signal()
}

// OnGroupManageError implements kgo.HookGroupManageError. The client tries to join again by itself.
func (m *member) OnGroupManageError(err error) {
	failure := &groupFailure{err: err, since: time.Now()}
	if earlier := m.failure.Load(); earlier != nil {
		failure.since = earlier.since
	}
	m.failure.Store(failure)
}

// reportFailure raises a problem while the group cannot be joined, because then nobody may be exporting.
func (m *member) reportFailure() {
	failure := m.failure.Load()
	// After a freeze, one heartbeat fails and the next rebalance takes a while, which is no problem.
	if failure == nil || time.Since(failure.since) < m.Timing.Rebalance+m.Timing.Refusal {
		m.Problems.Clear(finding.ExportBlocked, "")
		return
	}
	cause := cluster.Denied(failure.err, "join the consumer group "+m.Group)
	m.Problems.Raise(finding.Problem(finding.ExportBlocked, "The export cannot run: %s", words.Stop(cause.Error())).With("error", cause).
		Do("Check the brokers, and that the worker has the permissions that this command prints.").Run(m.Commands.ACLs()))
}

func (m *member) leave() {
	m.Problems.AbandonTopic(finding.ExportBlocked, "")
	if m.client == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = m.client.LeaveGroupContext(ctx) // Otherwise the others take over after the session timeout.
	m.client.Close()
}

// commit commits offsets as this member. A job exists only once there is a client.
func (m *member) commit(ctx context.Context, offsets map[stream.Partition]int64) error {
	memberID, generation := m.client.GroupMetadata()
	if generation < 0 {
		return fmt.Errorf("this worker is not a member of the consumer group %s", m.Group)
	}
	return m.Cluster.CommitPlain(ctx, m.Group, memberID, generation, offsets)
}

// commitWithoutMember commits offsets in the way that brokers accept while the group has no members.
func (e *Exporter) commitWithoutMember(ctx context.Context, offsets map[stream.Partition]int64) error {
	return e.Cluster.CommitPlain(ctx, e.Group, "", -1, offsets)
}
