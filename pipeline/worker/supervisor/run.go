package supervisor

import (
	"context"
	"errors"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/export/exporter"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
)

// This file puts together the parts that run one pipeline, and runs it to its end.

// run is one version of a pipeline in this process, across all its attempts.
type run struct {
	cfg    Config
	plan   *planner.Plan
	work   *member.Pipeline // what its memberships share, including its log, its board and its consumer group
	watch  *monitor.Watch
	streak streak

	preparer    *preparer
	deletions   *deletions
	reporter    *reporter
	reviser     *reviser
	silence     *silenceWatcher
	sinkChecker *sinkChecker
	exporter    *exporter.Exporter // nil unless the plan has an export, and in a backfill

	membership func(context.Context) (done bool, err error) // run.join, or backfiller.join in a backfill
}

func newRun(cfg Config, plan *planner.Plan) (*run, error) {
	log := cfg.logOf(plan)
	watch := cfg.Monitor.Of(plan.Spec.Name)
	board := watch.Problems
	board.Restart(log)
	watch.Begins(plan)
	registries, err := cfg.registries(plan)
	if err != nil {
		board.Flush()
		return nil, err
	}
	watch.Uses(registries.all()...)
	group := cfg.GroupOf(plan)
	if cfg.backfill {
		group = cfg.BackfillGroup(plan)
	}
	work := member.NewPipeline(member.Config{
		Plan: plan, Writers: cfg.Writers, Pipelines: cfg.pipelines, Group: group, Instance: cfg.Instance,
		Loaded: cfg.Loaded, UntilEnd: cfg.UntilEnd, Timing: cfg.Timing,
		Brokers: cfg.Brokers, Options: cfg.Options, Cluster: cfg.common.cluster, Schemas: registries.schemas(plan), Pauses: cfg.common.pauses,
		LoadedPlans: cfg.writers, GroupOf: cfg.GroupOf, ShortOfMemory: cfg.watchdog.Short,
		Watch: watch, Problems: board, Commands: cfg.Commands(plan), Log: log, Fatal: cfg.Fatal,
	})

	ids := newSinkIDs(board)
	creator := &creator{plan: plan, work: work}
	r := &run{
		cfg: cfg, plan: plan, work: work, watch: watch, streak: streak{},
		deletions:   &deletions{work: work},
		reporter:    newReporter(work, watch),
		reviser:     &reviser{cfg: cfg, plan: plan, work: work, watch: watch},
		silence:     &silenceWatcher{cfg: cfg, plan: plan, cluster: work.Cluster, problems: board, arrivals: &watch.Arrivals},
		sinkChecker: &sinkChecker{ids: ids, registry: registries.sink, work: work},
	}
	r.membership = r.join
	r.preparer = &preparer{
		unreadTopics: r.reporter.unread,
		cfg:          cfg, plan: plan, work: work, watch: watch, registries: registries, creator: creator, sinkIDs: ids,
		streak: r.streak, added: r.added, memory: preflight.NewMemory(),
	}
	work.Owner = owner{preparer: r.preparer, creator: creator, deletions: r.deletions}
	r.preparer.reset()
	return r, nil
}

// added passes on that some source topics are read from now on. The goroutine in which a membership looks for new topics
// calls it too, so it must not use the reporter or the reviser.
func (r *run) added(topics preflight.Topics) {
	r.export(topics)
	r.silence.add(topics)
}

// runPlan runs one pipeline to its end. It reports through stops when the pipeline stops or continues; see
// run.attempts.
func runPlan(ctx context.Context, cfg Config, plan *planner.Plan, stops func(error)) (report Report, err error) {
	report.Pipeline = plan.Spec.Name
	defer guard.Recover(cfg.logOf(plan), &err)
	r, err := newRun(cfg, plan)
	if err != nil {
		return report, err
	}
	defer r.close()
	defer func() { report = r.report() }()
	if cfg.named {
		r.work.FindPredecessors(ctx)
	}
	stopWatching := r.silence.watch(ctx)
	defer stopWatching()
	switch err = r.attemptsWithExport(ctx, stops); {
	case err == nil || errors.Is(err, errNothing):
		if err = errors.Join(r.lostEverything(), r.preparer.unread()); err == nil {
			r.watch.Becomes(status.Finished)
			err = r.droppedLateRecords()
		}
	case ctx.Err() != nil && !cluster.IsStop(err):
		r.watch.Becomes(status.Ended)
		err = nil
	}
	return report, err
}

// lostEverything returns an error if the first run of a consumer group with --until-end has rejected every record. Later
// runs are exempt: they may find only a few new records, which can all be late or bad.
func (r *run) lostEverything() error {
	if !r.preparer.first {
		return nil
	}
	return r.reporter.ownLosses().Everything()
}

// droppedLateRecords returns an error if a run with --until-end has left late records out, although its spec sets no grace
// period and so asks for all of them to be counted.
func (r *run) droppedLateRecords() error {
	if !r.plan.Spec.Window.HasDefaultGrace() {
		return nil
	}
	if err := detect.DroppedLate(r.reporter.losses); err != nil {
		return shortfall{err}
	}
	return nil
}

// shortfall is the error of a pipeline that has done all its work, but whose results lack records. It makes the run fail
// in the end, without keeping later stages or other pipelines from theirs.
type shortfall struct{ error }

func (r *run) report() Report {
	return Report{Pipeline: r.plan.Spec.Name, Counts: r.reporter.counts(), Results: r.work.Results, Last: r.work.LastCommit}
}

func (r *run) close() { r.work.Problems.Flush() }
