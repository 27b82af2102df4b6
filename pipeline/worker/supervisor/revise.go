package supervisor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
)

// This file starts the revision runs that recompute written windows after late records (updates.revise). They run in
// the background while the worker continues. A round consists of one revision run for each shard and window size that
// late records have marked, one after the other.

const (
	restFactor = 3           // the pause after a round is at least this many times as long as its work
	lookEvery  = time.Second // how often to ask the worker for marked windows while it has none
)

// ReviseIDs returns the prefix of the transactional ids that the revision runs of a consumer group use.
func ReviseIDs(group string) string { return group + ".revise." }

// inIDs shortens the name of a single-partition shard for use in a transactional id.
var inIDs = strings.NewReplacer("topic ", "", ", partition ", ".")

// reviser schedules the revision runs of one pipeline. Only the worker's goroutine uses it.
type reviser struct {
	cfg   Config
	plan  *planner.Plan
	work  *member.Pipeline
	watch *monitor.Watch

	round   []engine.ShardID // the shards that still await their revision run in this round
	began   time.Time        // when the last round began
	worked  time.Duration    // how long its revision runs took, without any wait for a membership
	next    time.Time        // the earliest time for the next round
	running *revisionRun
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
func (v *reviser) revise(ctx context.Context, w *engine.Worker) (busy bool, err error) {
	if v.plan.Spec.Updates.Revise == 0 {
		return false, nil
	}
	if v.running != nil {
		return true, v.attendRevisionRun(w)
	}
	if len(v.round) == 0 && v.isRoundDue(w) {
		v.round, v.began, v.worked, v.next = w.Unrevised(), time.Now(), 0, time.Now().Add(lookEvery)
	}
	for ; len(v.round) > 0 && v.running == nil; v.round = v.round[1:] {
		if revision, needed := w.BeginRevision(v.round[0]); needed {
			v.running = v.beginRevisionRun(ctx, revision)
		}
	}
	return v.running != nil, nil
}

// isRoundDue reports whether the next round may begin. Under --until-end, it waits until the worker has done all it can.
func (v *reviser) isRoundDue(w *engine.Worker) bool {
	if v.cfg.UntilEnd {
		return w.Finished() || w.OnlyPausedLeft()
	}
	return !time.Now().Before(v.next)
}

func (v *reviser) beginRevisionRun(ctx context.Context, revision engine.Revision) *revisionRun {
	rev := &revisionRun{began: time.Now(), done: make(chan struct{}), RevisionRun: backfill.RevisionRun{
		Revision: revision, Plan: v.plan.Alone()[revision.Size], Group: v.work.Group, Cluster: v.work.Cluster, Schemas: v.work.Schemas, Serde: v.work.Serde,
		Producer:    v.work.ProducerOptions(ReviseIDs(v.work.Group) + inIDs.Replace(revision.Name)),
		FirstStages: v.cfg.firstStagesOf(v.plan),
		Stepped:     func(w *engine.Worker) { v.cfg.meter.stepped(revisingWorker, w) },
	}}
	ctx, rev.cancel = context.WithCancel(ctx)
	go func() {
		defer close(rev.done)
		defer v.cfg.meter.ended(revisingWorker)
		defer guard.Recover(v.work.Log, &rev.err)
		rev.revised, rev.err = rev.Run(ctx)
	}()
	return rev
}

// attendRevisionRun handles the outcome of the current revision run if it has ended. It cancels a revision run whose
// shard has moved to another worker, because that run would only fence the revision runs of the new owner.
func (v *reviser) attendRevisionRun(w *engine.Worker) error {
	rev := v.running
	select {
	case <-rev.done:
	default:
		if !w.Owns(rev.ShardID) {
			rev.cancel()
		}
		return nil
	}
	switch v.endRevisionRun(); {
	case rev.err == nil:
		w.EndRevision(rev.ShardID)
		v.tellRevised(rev)
	case errors.Is(rev.err, context.Canceled):
	case v.cfg.UntilEnd:
		return rev.err
	default:
		err := v.cfg.Explain(rev.err)
		v.work.Problems.Observe(finding.Problem(finding.RevisionFailed, "Windows of %s have late records, but could not be revised: %s",
			rev.Name, words.Stop(err.Error())).In(rev.Name).With("shard", rev.Name, "error", err).
			Do("Fix this cause if it lasts. The revision is retried after a minute or more."))
	}
	return nil
}

// endRevisionRun cancels the current revision run, if there is one, and waits until it has ended.
func (v *reviser) endRevisionRun() {
	rev := v.running
	if rev == nil {
		return
	}
	rev.cancel()
	<-rev.done
	v.running = nil
	v.rest(time.Since(rev.began), time.Now())
	v.watch.Revised(rev.revised.Results)
}

// rest schedules the next round, after a revision run that ended at now and lasted for took.
func (v *reviser) rest(took time.Duration, now time.Time) {
	v.worked += took
	v.next = now.Add(max(time.Duration(engine.RevisionInterval)-now.Sub(v.began), restFactor*v.worked))
}

// tellRevised logs what a revision run has written, and reports each reason for which it has left windows out.
func (v *reviser) tellRevised(rev *revisionRun) {
	plan := rev.Plan
	none := engine.Gap{}
	if rev.Outdated != none {
		windows := engine.Gap{From: min(plan.EarliestOpenStart(rev.Outdated.From), rev.Outdated.From), To: rev.Outdated.To}
		v.work.Problems.Observe(rev.skipped(windows, status.ExplainOutdated()).Run(detect.OverwriteCommand(v.work.Commands, windows)))
	}
	if windows := rev.revised.Cut; windows != none {
		v.work.Problems.Observe(rev.skipped(windows, "retention or compaction has removed some of their records.").
			Do("Raise retention.ms of the source, or min.compaction.lag.ms if it is compacted, above updates.revise plus the window size."))
	}
	if windows := rev.revised.Fewer; windows != none {
		v.work.Problems.Observe(rev.skipped(windows, "they would have fewer records than their last results, which are kept. "+
			"This usually means that the source has lost some of their records.").
			Do("Only if the spec now leaves out more records on purpose, for example with a longer unique.within, run `%s`.",
				detect.OverwriteCommand(v.work.Commands, windows)))
	}
	if windows := rev.revised.Doubled; windows != none {
		v.work.Problems.Observe(rev.skipped(windows, "an earlier stage has leftover results for them, whose records would be "+
			"counted twice.").
			Do("Backfill the earlier stages over these windows with --overwrite and --withdraw, and then this pipeline."))
	}
	if windows := rev.revised.Regrouped; windows != none {
		command := detect.OverwriteCommand(v.work.Commands, windows, "--withdraw")
		v.work.Problems.Observe(rev.skipped(windows, "an earlier stage has replaced or withdrawn their inputs, so that some "+
			"of their groups no longer have a result. A revision cannot withdraw these groups.").
			Do("Backfill these windows with --overwrite --withdraw.").Run(command))
	}
	if windows := rev.revised.Unmatched; windows != none {
		v.work.Problems.Observe(rev.skipped(windows, "a lookup table has been edited since they were written, and lacks values "+
			"for some of their records. They would get the warning lookup-misses, or begin before the table's first row, so "+
			"their results are kept.").
			Do("Add the missing rows, or restore them if they were pruned. Then reload, and backfill these windows.").
			Run(detect.OverwriteCommand(v.work.Commands, windows)))
	}
	if windows := rev.revised.Moved; windows != none {
		command := detect.OverwriteCommand(v.work.Commands, windows, "--withdraw")
		v.work.Problems.Observe(rev.skipped(windows, "a lookup table has been edited since they were written, and some of their "+
			"groups would lose records or vanish. Their results are kept.").
			Do("Check that the table is right for these dates, and that the source still has all their records. Then " +
				"backfill these windows with --overwrite --withdraw.").Run(command))
	}
	if windows := rev.revised.Refused; windows != none {
		v.work.Problems.Observe(rev.skipped(windows, "the updates topic refuses their results: "+words.Stop(fmt.Sprint(rev.revised.Refusal))).
			With("error", rev.revised.Refusal).Do("Fix this cause, and then backfill these windows.").Run(detect.OverwriteCommand(v.work.Commands, windows)))
	}
	if rev.After >= rev.Through {
		return
	}
	marked := engine.Gap{From: plan.EarliestOpenStart(rev.After), To: rev.Through}
	if rev.revised.Forgot && rev.revised.Cut == none {
		v.work.Problems.Observe(rev.about(finding.RepeatsMissed, marked, "may count duplicates in their revised results, "+
			"because retention may have removed the earlier records that deduplication compares them with.").
			Do("Raise retention.ms of the source above the sum of updates.revise, the window size and unique.within."))
	}
	v.work.Log.Info(fmt.Sprintf("Revised windows after late records, and wrote %s.", words.Plural(rev.revised.Results, "result")),
		append(rev.attrs(marked), "results", rev.revised.Results)...)
}

func (rev *revisionRun) skipped(windows engine.Gap, because string) finding.Finding {
	return rev.about(finding.RevisionSkipped, windows, "have late records but are not revised, because "+because)
}

// about returns a finding whose message names some windows, and continues with text.
func (rev *revisionRun) about(code finding.Code, windows engine.Gap, text string) finding.Finding {
	return finding.New(code, "The %s windows of %s from %s to %s %s",
		rev.Plan.Spec.Window.Length(), rev.Name, cluster.Moment(windows.From), cluster.Moment(windows.To), text).
		In(rev.Name).With(rev.attrs(windows)...).Itemize()
}

func (rev *revisionRun) attrs(windows engine.Gap) []any {
	return []any{"shard", rev.Name, "window", rev.Plan.Spec.Window.Length(), "from", cluster.Moment(windows.From), "to", cluster.Moment(windows.To)}
}
