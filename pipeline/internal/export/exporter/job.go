package exporter

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/export/feed"
	"github.com/aggrun/aggrun/pipeline/internal/export/postgres"
	"github.com/aggrun/aggrun/pipeline/internal/export/table"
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

	status    status.Export
	offsets   map[stream.Partition]int64 // as last read from the database or written to it
	committed map[stream.Partition]int64 // as last committed to the consumer group
	missing   feed.Period
	size      feed.BatchSize

	failingSince time.Time // zero while the feed works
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
	for ctx.Err() == nil {
		err := j.follow(ctx)
		switch {
		case err == nil || j.untilEnd && errors.Is(err, feed.ErrNoSink):
			return nil
		case ctx.Err() != nil:
		case errors.Is(err, feed.ErrNoSink):
			j.hasNothingToDo() // The pipeline itself reports a sink that is missing.
		default:
			j.fails(ctx, err)
			if j.untilEnd && time.Since(j.failingSince) > 2*j.Timing.Refusal {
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
	if j.untilEnd {
		if err := f.Finish(ctx); err != nil {
			return err
		}
		j.works()
		j.showOffsets(ctx)
		return nil
	}

	var verified time.Time
	for {
		if err := f.CatchUp(ctx); err != nil {
			return err
		}
		if time.Since(verified) >= j.Timing.Discover/4 {
			if err := f.Verify(ctx); err != nil {
				return err
			}
			verified = time.Now()
			j.showOffsets(ctx)
		}
		j.works()
		if err := cluster.Pause(ctx, pollEvery); err != nil {
			return err
		}
	}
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
	store := &postgres.Store{
		Database: db, Target: j.target, Group: j.Group,
		Altered: j.altered, Renamed: j.renamed, AwaitNewerSpec: j.awaitNewerSpec,
	}
	return feed.Open(ctx, feed.Config{
		Target: j.target, Log: j.log, Store: store, Observer: j, Registry: j.Registry,
		Size: &j.size, Slots: j.Shared.slotsOf(export.Database), Start: inBackground,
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

// showOffsets commits the offsets to the consumer group if they have changed.
func (j *job) showOffsets(ctx context.Context) {
	if maps.Equal(j.offsets, j.committed) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := j.commit(ctx, j.offsets); err != nil {
		j.Log.Debug("Could not commit the offsets of the export to its consumer group.", "error", err)
		return
	}
	j.committed = j.offsets
}

// works records that the feed has got past whatever has failed before.
func (j *job) works() {
	j.wait.Reset()
	j.clearFailure()
}

func (j *job) hasNothingToDo() {
	j.clearFailure()
	j.status.Lag = 0
	j.status.Current = time.Now()
	j.publish(0, 0)
}

func (j *job) clearFailure() {
	j.staleStreak = 0
	if j.failingSince.IsZero() {
		return
	}
	j.failingSince = time.Time{}
	j.status.Blocked = false
	j.Problems.Clear(finding.ExportBlocked, j.target.Sink)
	j.publish(0, 0)
}

// fails records a failure. It becomes a problem once it has lasted for longer than a failover or a rebalance usually
// does, or at once if the database has named a cause that only a person can fix.
func (j *job) fails(ctx context.Context, err error) {
	if j.failingSince.IsZero() {
		j.failingSince = time.Now()
	}
	j.Log.Debug("The export has failed, and will be tried again.", "sink", j.target.Sink, "error", err)
	if j.offsets == nil {
		j.claimOffsets(ctx)
	}
	j.showOffsets(ctx)
	failure, isOfDatabase := errors.AsType[*postgres.Error](err)
	_, isOfSecret := errors.AsType[unusableSecret](err)
	needsPerson := isOfSecret || isOfDatabase && !failure.Temporary() && !errors.Is(err, feed.ErrStale)
	j.staleStreak++
	if !errors.Is(err, feed.ErrStale) {
		j.staleStreak = 0
	}
	const harmlessStreak = 3 // Workers that start together may each find a few times that another one was faster.
	isHarmless := j.staleStreak > 0 && j.staleStreak <= harmlessStreak
	if needsPerson || !isHarmless && time.Since(j.failingSince) >= j.Timing.Refusal/2 {
		j.status.Blocked = true
		j.Problems.Raise(j.blockage(err))
	}
	if ends, err := j.log.Ends(ctx, partitionsOf(j.offsets), false); err == nil {
		j.measureLag(ends)
	}
	j.publish(0, 0)
}

// claimOffsets is for a job that has not reached its database yet. It takes the offsets of the sink from the consumer
// group, so that the lag can be measured. If the group has none, it takes the start of the sink. Once that is committed, the feed can tell
// later whether retention has removed results in the meantime. After an error, the next failure tries again.
func (j *job) claimOffsets(ctx context.Context) {
	ids, err := j.Cluster.Partitions(ctx, []string{j.target.Sink})
	if err != nil {
		return
	}
	committed, committedErr := j.log.Committed(ctx)
	offsets, startsErr := j.log.Starts(ctx, ids)
	if committedErr != nil || startsErr != nil {
		return
	}
	for _, id := range ids {
		if offset, isCommitted := committed[id]; isCommitted {
			offsets[id] = offset
		}
	}
	j.offsets = offsets
}
