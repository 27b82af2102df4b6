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

func (s *Session) newStateTopic() *statetopic.Topic {
	return &statetopic.Topic{Config: statetopic.Config{
		Name: planner.StateTopic(s.Group), Options: append([]kgo.Opt{kgo.SeedBrokers(s.Brokers...), kgo.MetadataMinAge(s.Timing.MetadataMin)}, s.Options...),
		Cluster: s.Cluster, Clock: s.clock, Create: func(ctx context.Context) error { return s.Owner.CreateStateTopic(ctx) },
	}}
}

// refreshState finds the offsets of the state topic, if the pipeline depends on it.
func (s *Session) refreshState() error {
	if !planner.Open(s.Plan).Carries && !s.snapshots.required.Load() || s.Backfill != nil {
		return nil
	}
	return s.state.Refresh(s.ctx)
}

// followState returns the offsets of the state topic for the worker, and logs if they have gone back.
func (s *Session) followState() state.Extent {
	before := s.stateLog
	if s.stateLog = s.state.Extent(); s.stateLog.Lost != before.Lost {
		s.Log.Warn("the state topic was deleted or truncated: this worker writes the state of its shards again", "topic", s.state.Name)
	}
	return s.stateLog
}

// logs returns all that Locate may read.
func (s *Session) logs(ctx context.Context) checkpoint.Log {
	return struct {
		cluster.Sampler
		state.Loader
	}{s.Cluster.Logs(ctx, s.clock).Decoding(s.Schemas.Trial), s.state.Loader(ctx)}
}

// saveState writes the state that the checkpoints of a commit point to. If it returns false without an
// error, the commit can be built again. No worker continues from the commits of a backfill.
func (s *Session) saveState(c *engine.Commit) (saved bool, err error) {
	if len(c.State) == 0 || s.Backfill != nil {
		return true, nil
	}
	if err = statetopic.ErrLost; s.state.Extent().Lost == s.stateLog.Lost {
		_, err = s.state.Write(s.ctx, c.State)
	}
	if err == nil || cluster.IsStop(err) || s.ctx.Err() != nil {
		return err == nil, err
	}
	if !errors.Is(err, statetopic.ErrLost) { // the next poll logs that
		s.Log.Warn("state cannot be written; the pipeline waits", "topic", s.state.Name, "error", err)
		s.retry.Sleep(s.ctx)
	}
	return false, nil
}
