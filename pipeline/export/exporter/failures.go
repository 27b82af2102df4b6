package exporter

import (
	"context"
	"errors"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
)

// This file decides when the failures of a feed become a problem, and when that problem ends.

// works records that the feed has got past whatever has failed before.
func (j *job) works() {
	j.wait.Reset()
	j.clearFailure()
}

// hasWritten records that the feed has written rows. A row that is refused may follow new ones in another partition or
// topic, so the problem would come and go with each attempt if these ended it at once.
func (j *job) hasWritten() {
	if !j.mayRecur || time.Since(j.opened) >= j.Timing.Refusal {
		j.works()
	}
}

func (j *job) hasNothingToDo() {
	j.clearFailure()
	j.status.Lag = 0
	j.status.Current = time.Now()
	j.publish(0, 0)
}

func (j *job) clearFailure() {
	j.staleStreak = 0
	j.mayRecur = false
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
	j.showOffsets(ctx, showPatience)
	failure, isOfDatabase := errors.AsType[*postgres.Error](err)
	_, isOfSecret := errors.AsType[unusableSecret](err)
	needsPerson := isOfSecret || isOfDatabase && !failure.Temporary() && !errors.Is(err, feed.ErrStale)
	j.mayRecur = needsPerson || !isOfDatabase && !errors.Is(err, feed.ErrStale)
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
