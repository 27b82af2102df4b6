package kafka

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/backfill"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file starts the revision runs that recompute written windows after late records (updates.revise). They run in
// the background while the worker continues. A round consists of one revision run for each shard and window size that
// late records have marked, one after the other.

const (
	restFactor = 3           // the pause after a round is at least this many times as long as its work
	lookEvery  = time.Second // how often to ask the worker for marked windows while it has none
)

// reviseIDs returns the prefix of the transactional ids that the revision runs of a consumer group use.
func reviseIDs(group string) string { return group + ".revise." }

// inIDs shortens the name of a single-partition shard for use in a transactional id.
var inIDs = strings.NewReplacer("topic ", "", ", partition ", ".")

// reviser schedules the revision runs of one pipeline. Only the worker's goroutine uses it.
type reviser struct {
	round   []engine.ShardID // the shards that still await their revision run in this round
	began   time.Time        // when the last round began
	worked  time.Duration    // how long its revision runs took, without any wait for a membership
	next    time.Time        // the earliest time for the next round
	running *revisionRun
	failing cluster.Reminder
}

// revisionRun is a revision run in progress. Its fields revised and err are valid once done is closed.
type revisionRun struct {
	backfill.RevisionRun
	began   time.Time
	cancel  context.CancelFunc
	done    chan struct{}
	revised backfill.Revised
	err     error
}

// revise starts and collects revision runs. It is called after each step of the worker, and never blocks. busy reports
// that a revision run is in progress, so that a run with --until-end must not finish yet. The error of a revision run
// is returned only with --until-end. A live pipeline logs it and tries again in the next round.
func (r *run) revise(ctx context.Context, w *engine.Worker) (busy bool, err error) {
	v := &r.reviser
	if r.plan.Spec.Updates.Revise == 0 {
		return false, nil
	}
	if v.running != nil {
		return true, r.attendRevisionRun(w)
	}
	if len(v.round) == 0 && (r.cfg.UntilEnd && w.Finished() || !r.cfg.UntilEnd && !time.Now().Before(v.next)) {
		v.round, v.began, v.worked, v.next = engine.Unrevised(w), time.Now(), 0, time.Now().Add(lookEvery)
	}
	for ; len(v.round) > 0 && v.running == nil; v.round = v.round[1:] {
		if revision, needed := engine.BeginRevision(w, v.round[0]); needed {
			v.running = r.beginRevisionRun(ctx, revision)
		}
	}
	return v.running != nil, nil
}

func (r *run) beginRevisionRun(ctx context.Context, revision engine.Revision) *revisionRun {
	rev := &revisionRun{began: time.Now(), done: make(chan struct{}), RevisionRun: backfill.RevisionRun{
		Revision: revision, Plan: planner.Open(r.plan).Alone()[revision.Size], Group: r.group, Cluster: r.cluster, Schemas: r.work.Schemas, Serde: r.work.Serde,
		Producer: r.work.ProducerOptions(reviseIDs(r.group) + inIDs.Replace(revision.Name)),
	}}
	ctx, rev.cancel = context.WithCancel(ctx)
	go func() {
		defer close(rev.done)
		defer guard.Recover(r.log, &rev.err)
		rev.revised, rev.err = rev.Run(ctx)
	}()
	return rev
}

// attendRevisionRun handles the outcome of the current revision run if it has ended. It cancels a revision run whose
// shard has moved to another worker, because that run would only fence the revision runs of the new owner.
func (r *run) attendRevisionRun(w *engine.Worker) error {
	rev := r.reviser.running
	select {
	case <-rev.done:
	default:
		if !engine.Owns(w, rev.ShardID) {
			rev.cancel()
		}
		return nil
	}
	switch r.endRevisionRun(); {
	case rev.err == nil:
		engine.EndRevision(w, rev.ShardID)
		r.tellRevised(rev)
	case errors.Is(rev.err, context.Canceled):
	case r.cfg.UntilEnd:
		return rev.err
	case r.reviser.failing.Due(rev.err.Error()):
		r.log.Warn("windows cannot be revised; trying again in a minute or more", "shard", rev.Name, "error", r.cfg.explain(rev.err))
	}
	return nil
}

// endRevisionRun cancels the current revision run, if there is one, and waits until it has ended.
func (r *run) endRevisionRun() {
	v := &r.reviser
	rev := v.running
	if rev == nil {
		return
	}
	rev.cancel()
	<-rev.done
	v.running = nil
	v.rest(time.Since(rev.began), time.Now())
	r.watch.update(func(is *status.Pipeline) { is.Updates.Revised += rev.revised.Results })
}

// rest schedules the next round, after a revision run that ended at now and lasted for took.
func (v *reviser) rest(took time.Duration, now time.Time) {
	v.worked += took
	v.next = now.Add(max(time.Duration(engine.RevisionInterval)-now.Sub(v.began), restFactor*v.worked))
}

// tellRevised logs what a revision run has written, and each reason for which it has left windows out.
func (r *run) tellRevised(rev *revisionRun) {
	plan := planner.Open(rev.Plan)
	log := r.log.With("shard", rev.Name, "window", rev.Plan.Spec.Window.Length())
	warn := func(windows engine.Gap, why string, attrs ...any) {
		if windows != (engine.Gap{}) {
			log.Warn(why, append([]any{"from", cluster.Moment(windows.From), "to", cluster.Moment(windows.To)}, attrs...)...)
		}
	}
	if rev.Outdated != (engine.Gap{}) {
		warn(engine.Gap{From: min(plan.EarliestOpenStart(rev.Outdated.From), rev.Outdated.From), To: rev.Outdated.To},
			"windows with late records are not revised, because "+status.ExplainOutdated())
	}
	warn(rev.revised.Cut, "retention or compaction has removed records of windows that late records belong to: these are not revised; "+
		"raise retention.ms of the source, or min.compaction.lag.ms if it is compacted, above updates.revise plus the window")
	warn(rev.revised.Fewer, "windows are not revised, because they would have fewer records than their last results; "+
		"they keep these results, and lack any late records. Usually the source has lost records of them. "+
		"If the spec now leaves out more on purpose, for example with a longer unique.within, write them with aggrun backfill --overwrite")
	warn(rev.revised.Refused, "windows with late records are not revised, because the updates topic refuses their results; "+
		"once it accepts them, write them with aggrun backfill --overwrite", "error", rev.revised.Refusal)
	if rev.After >= rev.Through {
		return
	}
	marked := engine.Gap{From: plan.EarliestOpenStart(rev.After), To: rev.Through}
	if rev.revised.Forgot && rev.revised.Cut == (engine.Gap{}) {
		warn(marked, "retention may have removed records of the unique.within before these windows: their repeats count in revised results; "+
			"raise retention.ms of the source above updates.revise plus the window and unique.within")
	}
	log.Info("revised windows after late records", "from", cluster.Moment(marked.From), "to", cluster.Moment(marked.To), "results", rev.revised.Results)
}
