package supervisor

import (
	"context"
	"errors"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/worker/member"
)

// This file runs the memberships of one attempt. Each has a new worker, which starts from what the brokers have committed.

// memberships runs one membership after another until the work is done, ctx ends, or an error
// says that a new membership does not help.
func (r *run) memberships(ctx context.Context) error {
	stopWatching := r.sinkChecker.watch(ctx)
	defer stopWatching()
	wait := connect.Backoff{Least: 100 * time.Millisecond, Most: 5 * time.Second}
	fenced := time.Time{}
	for ctx.Err() == nil {
		began := time.Now()
		done, err := r.membership(ctx)
		r.cfg.meter.ended(liveWorker)
		cannotFinish := r.cfg.UntilEnd && retry.Of(err).Lasting
		if done || cluster.IsStop(err) || errors.Is(err, errUsable) || cannotFinish {
			return err
		}
		if errors.Is(err, member.ErrLargerRequests) {
			r.work.Problems.Info("The pipeline needs requests of more than 1 MB, so the worker is rejoining its consumer group to allow them.")
			continue
		}
		if retry.Fenced.Has(err) && r.cfg.named {
			if time.Since(fenced) < time.Minute && r.work.HasDuplicate(ctx) {
				return stream.Stopf("this worker was fenced twice within a minute, because another process runs as instance "+
					"%q of group %s. Give each process a different --instance", r.cfg.Instance, r.work.Group)
			}
			fenced = time.Now()
		}
		if ctx.Err() != nil {
			break
		}
		if time.Since(began) > time.Minute {
			wait.Reset()
		}
		r.rejoins(err)
		wait.Sleep(ctx)
		if err := r.deletions.followReplaced(ctx, r.rejoins); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// rejoins reports an error after which the pipeline joins its consumer group again.
func (r *run) rejoins(err error) { r.reporter.reportRejoin(r.cfg.Explain(err)) }

// join runs one membership of the consumer group. done reports that a run with --until-end has finished.
func (r *run) join(ctx context.Context) (done bool, err error) {
	r.watch.Joins()
	m, err := r.work.Join(ctx)
	if err != nil {
		r.watch.Failed(err)
		return false, err
	}
	defer m.Close()
	defer r.reviser.endRevisionRun()
	w := engine.NewWorker(r.plan, r.between(m), r.cfg.CloseOpen)
	w.PauseShards()
	if r.cfg.UntilEnd {
		w.FollowedSinks(r.cfg.sinksWithFollowers(r.plan))
		w.ScanFirst()
	}
	r.reporter.joined()
	defer func() { r.reporter.ended(w, done, err) }()
	defer guard.Recover(r.work.Log, &err) // runs before the function deferred above, which needs the error
	for {
		if err := ctx.Err(); err != nil {
			return false, err
		}
		if err := w.Step(); err != nil {
			return false, err
		}
		if unscanned := w.TakeUnscanned(); len(unscanned) > 0 {
			if err := r.scan(ctx, w, unscanned); err != nil {
				return false, err
			}
			continue // The worker's status is as old as the scan is long, so it is not published.
		}
		r.reporter.reportGrowth(w)
		r.cfg.meter.stepped(liveWorker, w)
		r.cfg.meter.limitWait(w)
		r.reporter.stepped(w)
		r.work.TellHistoryDue(w)
		revising, err := r.reviser.revise(ctx, w)
		if err != nil {
			return false, err
		}
		if r.cfg.UntilEnd && !revising && w.Finished() {
			if done, err := r.reached(ctx); done || err != nil {
				r.tellLeft(w)
				return done, err
			}
		}
	}
}

// between returns the client that the worker uses: the membership, wrapped by Config.Between if that is set.
func (r *run) between(m *member.Membership) engine.Client {
	if r.cfg.Between == nil {
		return m
	}
	return r.cfg.Between(m)
}

// visibleSoon is how long brokers usually take to make an acknowledged commit visible to an offset fetch.
const visibleSoon = 50 * time.Millisecond

// reached reports whether all members of the consumer group have finished. Until then this member has to stay, because
// another one may leave, and its partitions may then be assigned here.
func (r *run) reached(ctx context.Context) (bool, error) {
	r.watch.Works(status.Committing)
	defer r.watch.Works(status.Step)
	commits, err := r.work.Cluster.Commits(ctx, r.work.Group)
	if err != nil {
		return false, err
	}
	commits.NoteTopicIDs(r.work.Topics.IDs())
	origin := r.work.Origin
	origin.FollowedSinks = r.cfg.followedSinks(r.plan)
	if r.plan.Reached(origin, commits, r.cfg.CloseOpen) {
		return true, nil
	}
	return false, cluster.Pause(ctx, visibleSoon)
}

// tellLeft logs why --close-open has left windows open.
func (r *run) tellLeft(w *engine.Worker) {
	switch {
	case !r.cfg.CloseOpen || w.Held() == 0:
	case w.AwaitsResults():
		r.work.Problems.Mention(finding.Problem(finding.WindowsLeftOpen,
			"Windows stay open despite --close-open, because the first stage still has open windows whose results "+
				"may belong in them.").Do("Run both stages with --close-open, after these windows have ended."))
	case w.HasClockAhead():
		r.work.Problems.Mention(finding.Problem(finding.WindowsLeftOpen,
			"Windows that have not ended yet stay open despite --close-open. A producer's clock is ahead, "+
				"and other producers may still write into these windows.").Do("Run the pipeline again after they have ended."))
	}
}
