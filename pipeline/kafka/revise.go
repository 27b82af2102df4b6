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

// This file runs the passes that revise windows after late records, beside the worker. A round has one pass for each
// shard and size with marks, one after the other.

const (
	restFactor = 3           // after a round, the time without one is at least so many times as long
	lookEvery  = time.Second // how often the worker is asked for marks while it has none
)

// reviseIDs begins the transactional ids of a group's passes.
func reviseIDs(group string) string { return group + ".revise." }

// inIDs shortens the name of a shard that is one partition.
var inIDs = strings.NewReplacer("topic ", "", ", partition ", ".")

// reviser has the passes of one run. Only the worker's goroutine uses it.
type reviser struct {
	round   []engine.ShardID // that are still to have their pass
	began   time.Time        // the last round
	worked  time.Duration    // by its passes; a round may also have waited for a membership
	next    time.Time        // when another may begin
	running *pass
	failing cluster.Reminder
}

// pass is one that is under way. Its outcome is valid once done is closed.
type pass struct {
	backfill.Pass
	began   time.Time
	cancel  context.CancelFunc
	done    chan struct{}
	revised backfill.Revised
	err     error
}

// revise is called after each step. It never waits. busy reports that a run under --until-end is not at its end yet.
// Only such a run gets the error of a pass; a live one tries again in the next round.
func (r *run) revise(ctx context.Context, w *engine.Worker) (busy bool, err error) {
	v := &r.reviser
	if r.plan.Spec.Updates.Revise == 0 {
		return false, nil
	}
	if v.running != nil {
		return true, r.attendPass(w)
	}
	if len(v.round) == 0 && (r.cfg.UntilEnd && w.Finished() || !r.cfg.UntilEnd && !time.Now().Before(v.next)) {
		v.round, v.began, v.worked, v.next = engine.Unrevised(w), time.Now(), 0, time.Now().Add(lookEvery)
	}
	for ; len(v.round) > 0 && v.running == nil; v.round = v.round[1:] {
		if revision, needed := engine.BeginRevision(w, v.round[0]); needed {
			v.running = r.beginPass(ctx, revision)
		}
	}
	return v.running != nil, nil
}

func (r *run) beginPass(ctx context.Context, revision engine.Revision) *pass {
	p := &pass{began: time.Now(), done: make(chan struct{}), Pass: backfill.Pass{
		Revision: revision, Plan: planner.Open(r.plan).Alone()[revision.Size], Group: r.group, Cluster: r.cluster, Schemas: r.work.Schemas, Serde: r.work.Serde,
		Producer: r.work.ProducerOptions(reviseIDs(r.group) + inIDs.Replace(revision.Name)),
	}}
	ctx, p.cancel = context.WithCancel(ctx)
	go func() {
		defer close(p.done)
		defer guard.Recover(r.log, &p.err)
		p.revised, p.err = p.Run(ctx)
	}()
	return p
}

// attendPass takes the outcome of the pass, if it has ended. The next owner of its shard would only be fenced by it.
func (r *run) attendPass(w *engine.Worker) error {
	p := r.reviser.running
	select {
	case <-p.done:
	default:
		if !engine.Owns(w, p.ShardID) {
			p.cancel()
		}
		return nil
	}
	switch r.endPass(); {
	case p.err == nil:
		engine.EndRevision(w, p.ShardID)
		r.tellRevised(p)
	case errors.Is(p.err, context.Canceled):
	case r.cfg.UntilEnd:
		return p.err
	case r.reviser.failing.Due(p.err.Error()):
		r.log.Warn("windows cannot be revised; trying again in a minute or more", "shard", p.Name, "error", r.cfg.explain(p.err))
	}
	return nil
}

// endPass ends the pass that is under way, if there is one, and waits for it.
func (r *run) endPass() {
	v := &r.reviser
	p := v.running
	if p == nil {
		return
	}
	p.cancel()
	<-p.done
	v.running = nil
	v.rest(time.Since(p.began), time.Now())
	r.watch.update(func(is *status.Pipeline) { is.Updates.Revised += p.revised.Results })
}

// rest sets the time of the next round, after a pass.
func (v *reviser) rest(took time.Duration, now time.Time) {
	v.worked += took
	v.next = now.Add(max(time.Duration(engine.RevisionInterval)-now.Sub(v.began), restFactor*v.worked))
}

// tellRevised logs what a pass has written, and each reason for which it has left windows out.
func (r *run) tellRevised(p *pass) {
	plan := planner.Open(p.Plan)
	log := r.log.With("shard", p.Name, "window", p.Plan.Spec.Window.Length())
	warn := func(windows engine.Gap, why string, attrs ...any) {
		if windows != (engine.Gap{}) {
			log.Warn(why, append([]any{"from", cluster.Moment(windows.From), "to", cluster.Moment(windows.To)}, attrs...)...)
		}
	}
	if p.Outdated != (engine.Gap{}) {
		warn(engine.Gap{From: min(plan.Undecided(p.Outdated.From), p.Outdated.From), To: p.Outdated.To},
			"windows with late records are not revised, because "+status.ExplainOutdated())
	}
	warn(p.revised.Cut, "retention or compaction has removed records of windows that late records belong to: these are not revised; "+
		"raise retention.ms of the source, or min.compaction.lag.ms if it is compacted, above updates.revise plus the window")
	warn(p.revised.Fewer, "windows are not revised, because they would have fewer records than their last results; "+
		"they keep these results, and lack any late records. Usually the source has lost records of them. "+
		"If the spec now leaves out more on purpose, for example with a longer unique.within, write them with aggrun backfill --overwrite")
	warn(p.revised.Refused, "windows with late records are not revised, because the updates topic refuses their results; "+
		"once it accepts them, write them with aggrun backfill --overwrite", "error", p.revised.Refusal)
	if p.After >= p.Through {
		return
	}
	marked := engine.Gap{From: plan.Undecided(p.After), To: p.Through}
	if p.revised.Forgot && p.revised.Cut == (engine.Gap{}) {
		warn(marked, "retention may have removed records of the unique.within before these windows: their repeats count in revised results; "+
			"raise retention.ms of the source above updates.revise plus the window and unique.within")
	}
	log.Info("revised windows after late records", "from", cluster.Moment(marked.From), "to", cluster.Moment(marked.To), "results", p.revised.Results)
}
