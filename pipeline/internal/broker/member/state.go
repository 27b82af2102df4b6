package member

import (
	"context"
	"errors"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/statetopic"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file connects a worker to the state topic.

func (m *Membership) newStateTopic() *statetopic.Topic {
	return &statetopic.Topic{Config: statetopic.Config{
		Name: planner.StateTopic(m.Group), Options: append([]kgo.Opt{kgo.SeedBrokers(m.Brokers...), kgo.MetadataMinAge(m.Timing.MetadataMin)}, m.Options...),
		Cluster: m.Cluster, Clock: m.clock, Create: func(ctx context.Context) error { return m.Owner.CreateStateTopic(ctx) },
	}}
}

// refreshState finds the offsets of the state topic, if the pipeline depends on it.
func (m *Membership) refreshState() error {
	if !planner.Open(m.Plan).Carries && !m.snapshots.required.Load() || m.Backfill != nil {
		return nil
	}
	return m.stateTopic.Refresh(m.ctx)
}

// followState returns the offsets of the state topic for the worker, and logs if they have gone back.
func (m *Membership) followState() state.Extent {
	before := m.stateExtent
	if m.stateExtent = m.stateTopic.Extent(); m.stateExtent.Lost != before.Lost {
		m.Log.Warn("the state topic was deleted or truncated: this worker writes the state of its shards again", "topic", m.stateTopic.Name)
	}
	return m.stateExtent
}

// logsForLocate returns all that Locate may read.
func (m *Membership) logsForLocate(ctx context.Context) checkpoint.Log {
	return struct {
		cluster.Sampler
		state.Loader
	}{m.Cluster.Logs(ctx, m.clock).Decoding(m.Schemas.Trial), m.stateTopic.Loader(ctx)}
}

// saveState writes the state that the checkpoints of a commit point to. If it returns false without an
// error, the commit can be built again. No worker continues from the commits of a backfill.
func (m *Membership) saveState(c *engine.Commit) (saved bool, err error) {
	if len(c.State) == 0 || m.Backfill != nil {
		return true, nil
	}
	if err = statetopic.ErrLost; m.stateTopic.Extent().Lost == m.stateExtent.Lost {
		_, err = m.stateTopic.Write(m.ctx, c.State)
	}
	if err == nil || cluster.IsStop(err) || m.ctx.Err() != nil {
		return err == nil, err
	}
	if !errors.Is(err, statetopic.ErrLost) { // the next poll logs that
		m.Log.Warn("state cannot be written; the pipeline waits", "topic", m.stateTopic.Name, "error", err)
		m.backoff.Sleep(m.ctx)
	}
	return false, nil
}
