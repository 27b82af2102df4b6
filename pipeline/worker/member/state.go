package member

import (
	"context"
	"errors"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/statetopic"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file connects a worker to the pipeline's state topic. That topic holds what reading the source again cannot
// rebuild, or not soon enough: snapshots of open windows, and the series state, or carry, which is the last sample of
// each series. A checkpoint, the metadata of a committed offset, points to its records in the state topic.
//
// The extent of the topic is what we last knew of its offsets. Extent.Lost is the time at which the topic was last
// found to be recreated or truncated, or 0. So a change of Lost means that earlier pointers may lead nowhere.

// newStateTopic returns the membership's access to the state topic.
func (m *Membership) newStateTopic() *statetopic.Topic {
	options := append(m.connectionOptions(), kgo.MetadataMinAge(m.Timing.MetadataMin))
	return &statetopic.Topic{Config: statetopic.Config{
		Name:    planner.StateTopic(m.Group),
		Options: append(options, m.Options...),
		Cluster: m.Cluster,
		Clock:   m.clock,
		Create:  func(ctx context.Context) error { return m.Owner.CreateStateTopic(ctx) },
	}}
}

// refreshState asks brokers for the extent of the state topic, if the pipeline depends on that topic. It does so if it
// has a carry, or if a source does not keep its records for as long as windows are open. A backfill stores no state.
func (m *Membership) refreshState() error {
	dependsOnState := m.Plan.Carries || m.snapshots.required.Load()
	if !dependsOnState || m.Backfill != nil {
		return nil
	}
	return m.stateTopic.Refresh(m.ctx)
}

// followState returns the extent for the worker's poll, and remembers in m.stateExtent that the worker now knows it. It
// warns if the topic has lost records since the previous poll.
func (m *Membership) followState() state.Extent {
	before := m.stateExtent
	m.stateExtent = m.stateTopic.Extent()
	if m.stateExtent.Lost != before.Lost {
		m.Problems.Observe(finding.Problem(finding.StateLost,
			"The state topic was deleted or truncated, so this worker is writing its state to %s again.", m.stateTopic.Name).
			On(m.stateTopic.Name).
			Do("Keep the workers running until they have saved their state, and find out what removed the records."))
	}
	return m.stateExtent
}

// logsForLocate returns what Plan.Locate may read to find out where partitions continue: the offsets and records of the
// source topics, and the state topic. Records are decoded only to learn their event times, and with a trial serde, so
// that this leaves no trace in the one that the worker uses.
func (m *Membership) logsForLocate(ctx context.Context) checkpoint.Log {
	return struct {
		cluster.Sampler
		state.Loader
	}{
		Sampler: m.Cluster.Logs(ctx, m.clock).Decoding(m.Schemas.Trial),
		Loader:  m.stateTopic.Loader(ctx),
	}
}

// saveState writes the state that the checkpoints of a commit point to. The commit may go ahead only if saved is true.
// If saved is false and there is no error, the worker can build the commit again. An error ends the membership.
//
// A backfill saves nothing, because no worker continues from its commits.
func (m *Membership) saveState(c *engine.Commit) (saved bool, err error) {
	if len(c.State) == 0 || m.Backfill != nil {
		return true, nil
	}

	// Another goroutine may have found out since the worker's last poll that the topic has lost records. The worker has
	// then built this commit on state that is gone, and has to write all of its state again.
	lostSincePoll := m.stateTopic.Extent().Lost != m.stateExtent.Lost
	if lostSincePoll {
		err = statetopic.ErrLost
	} else {
		_, err = m.stateTopic.Write(m.ctx, c.State)
	}

	switch {
	case err == nil:
		m.Problems.Clear(finding.StateBlocked)
		return true, nil
	case cluster.IsStop(err) || m.ctx.Err() != nil: // Trying again does not help, or the membership is ending.
		return false, err
	case errors.Is(err, statetopic.ErrLost):
		return false, nil // The next poll logs the loss, and tells the worker.
	}
	m.Problems.Observe(finding.Problem(finding.StateBlocked,
		"The state of the series cannot be saved: %s The pipeline is paused, and will retry.", words.Stop(err.Error())).
		On(m.stateTopic.Name).
		Do("If this continues, check the brokers and the in-sync replicas of the state topic.").
		With("error", err))
	m.backoff.Sleep(m.ctx)
	return false, nil
}
