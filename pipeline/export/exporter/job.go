package exporter

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file keeps the feed of one sink running.

// pollEvery is the pause between two looks at the ends of the topics. The looks of all feeds share their requests.
const pollEvery = 250 * time.Millisecond

// job exports one sink. It implements feed.Observer. Only one goroutine may use it.
type job struct {
	*Exporter
	target   table.Target
	log      *topicLog
	untilEnd bool
	// commit shows offsets in the consumer group. A feed does not resume from them, so a failure is only retried.
	commit func(context.Context, map[stream.Partition]int64) error

	shared *sharedDatabase
	watch  *postgres.Watch
	store  *postgres.Store // of the present feed
	opened time.Time       // when that feed was opened

	status    status.Export
	offsets   map[stream.Partition]int64 // as last read from the database or written to it
	committed map[stream.Partition]int64 // as last committed to the consumer group
	missing   feed.Period
	takeover  postgres.Takeover // as last reported
	size      feed.BatchSize

	failingSince time.Time // zero while the feed works
	mayRecur     bool      // the last failure may be due to a record that the feed has still to come to
	staleStreak  int       // how many attempts in a row have ended with feed.ErrStale
	wait         connect.Backoff
}

func (e *Exporter) newJob(sink string, commit func(context.Context, map[stream.Partition]int64) error) *job {
	target := e.targetOf(sink)
	return &job{
		Exporter: e,
		target:   target,
		log:      &topicLog{cluster: e.Cluster, group: e.Group, listAge: e.Timing.Discover},
		commit:   commit,
		status:   status.Export{Database: e.Plan.Spec.Export.To, Table: target.Name.String(), Sink: sink, Current: time.Now()},
		wait:     connect.Backoff{Least: e.Timing.MetadataMin / 2, Most: e.Timing.Discover / 2},
	}
}

// run opens one feed after another until ctx ends. With untilEnd, it returns once the table is complete, or with the
// cause of a failure that lasts.
func (j *job) run(ctx context.Context) error {
	j.shared = j.Shared.use(j.Plan.Spec.Export.Database, j.Log)
	j.watch = j.shared.monitor.Watch()
	defer j.watch.Close()
	for ctx.Err() == nil {
		sizeBefore := j.size
		err := j.follow(ctx)
		switch {
		case err == nil || j.untilEnd && errors.Is(err, feed.ErrNoSink):
			return nil
		case ctx.Err() != nil:
		case errors.Is(err, feed.ErrNoSink):
			j.hasNothingToDo() // The pipeline itself reports a sink that is missing.
		default:
			j.fails(ctx, err)
			isWorthAnotherTry := errors.Is(err, postgres.ErrHolderSilent) || j.size.IsBelow(sizeBefore)
			if j.untilEnd && time.Since(j.failingSince) > 2*j.Timing.Refusal && !isWorthAnotherTry {
				return errors.New(j.blockage(err).Text())
			}
		}
		j.wait.Sleep(ctx)
	}
	return ctx.Err()
}

// follow opens a feed, and applies its records until something fails.
func (j *job) follow(ctx context.Context) (err error) {
	defer guard.Recover(j.Log, &err)
	f, err := j.open(ctx)
	if err != nil {
		return err
	}
	j.opened = time.Now()
	j.reportTakeover()
	if err := j.reportEmptyTable(ctx); err != nil {
		return err
	}
	if j.untilEnd {
		if err := f.Finish(ctx); err != nil {
			return err
		}
		j.works()
		// There is no second attempt, and outdated offsets would make a later rewind report a gap.
		j.showOffsets(ctx, j.Timing.Refusal)
		return nil
	}

	var verified time.Time
	for {
		if err := f.CatchUp(ctx); err != nil {
			return err
		}
		if time.Since(verified) >= j.Timing.Discover/4 {
			if err := j.verify(ctx, f); err != nil {
				return err
			}
			verified = time.Now()
			j.showOffsets(ctx, showPatience)
		}
		j.works()
		if err := cluster.Pause(ctx, pollEvery); err != nil {
			return err
		}
	}
}

// verify finds out whether somebody else has changed the table, the offsets or the lease.
func (j *job) verify(ctx context.Context, f *feed.Feed) error {
	if j.store.IsUndisturbed() {
		return nil
	}
	if err := f.Verify(ctx); err != nil {
		return err
	}
	j.reportTakeover()
	return nil
}

// unusableSecret is the error of a connection string that cannot be read or understood.
type unusableSecret struct{ error }

func (j *job) open(ctx context.Context) (*feed.Feed, error) {
	export := j.Plan.Spec.Export
	db, err := j.Shared.pools.Open(export)
	if err != nil {
		return nil, unusableSecret{err}
	}
	j.target = j.targetOf(j.target.Sink) // The pipeline may have learnt more about its schemas.
	clusterID, err := cluster.IDOf(ctx, j.Cluster)
	if err != nil {
		return nil, err
	}
	j.store = &postgres.Store{
		Database: db, Target: j.target, Group: j.Group, ClusterID: clusterID, Watch: j.watch,
		CanRefill: j.canRefill, Rewound: j.rewound, Altered: j.altered, Renamed: j.renamed, AwaitNewerSpec: j.awaitNewerSpec,
	}
	return feed.Open(ctx, feed.Config{
		Target: j.target, Log: j.log, Store: j.store, Observer: j, Registry: j.Registry,
		Size: &j.size, Slots: j.shared.slots, Start: inBackground,
	})
}

// inBackground implements feed.Config.Start.
func inBackground(write func() error) (wait func() error) {
	var running guard.Group
	var err error
	running.Go(func() { err = write() })
	return func() error {
		running.Wait()
		return err
	}
}

// awaitNewerSpec waits until a worker with a newer spec would have taken the export over, which ends ctx. That takes a
// rebalance, of which this worker learns with its next heartbeat. All sinks of the pipeline wait for the same moment.
func (j *job) awaitNewerSpec(ctx context.Context) error {
	if j.untilEnd {
		return nil
	}
	j.mu.Lock()
	if time.Since(j.firstUnknown) > time.Minute {
		j.firstUnknown = time.Now()
	}
	end := j.firstUnknown.Add(2 * j.Timing.Heartbeat)
	j.mu.Unlock()
	return cluster.Pause(ctx, time.Until(end))
}

// showPatience limits how long a commit that can be retried holds up the export.
const showPatience = time.Second

// showOffsets commits the offsets to the consumer group if they have changed.
func (j *job) showOffsets(ctx context.Context, timeout time.Duration) {
	if maps.Equal(j.offsets, j.committed) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := j.commit(ctx, j.offsets); err != nil {
		j.Log.Debug("Could not commit the offsets of the export to its consumer group.", "error", err)
		return
	}
	j.committed = j.offsets
}
