package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/spec"
)

// This file runs backfills. A backfill starts, restarts and commits like a live pipeline, but in a consumer group of
// its own.

// BackfillInstance is the instance name of every backfill. Backfills of a pipeline therefore share a transactional id,
// so that a new one fences its predecessor.
const BackfillInstance = "backfill"

// BackfillGroup returns the consumer group in which the backfills of a plan run.
func (cfg Config) BackfillGroup(plan *planner.Plan) string {
	return groupname.OfBackfill(cfg.Group, plan.Spec.Identity())
}

// Backfill recomputes past windows from the records that the source topics still have, as "aggrun backfill" does. It
// can run while the pipelines are live: it uses consumer groups of its own, and only reads the offsets of the live
// groups. In a live sink topic, it writes only windows that the live pipeline has already committed. If a backfill is
// interrupted, the same call writes the remaining results.
//
// The plans run one after the other, and a plan that reads the results of another runs after it. Each rollup runs as a
// plan of its own. Backfill returns a report for each that has finished, and an error that joins those of the others.
// If ctx is done, it returns ctx.Err().
//
// The relevant fields of cfg are the connections, Group, Writers, Log, Timing and CompleteFrom.
func Backfill(ctx context.Context, cfg Config, plans []*planner.Plan, request backfill.Request) (reports []backfill.Report, err error) {
	if err := request.Check(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults(plans)
	cfg.Instance, cfg.named, cfg.UntilEnd, cfg.backfill, cfg.Monitor = BackfillInstance, false, true, true, nil
	cfg.backfillFrom = &request.From
	if cfg.common, err = newShared(cfg); err != nil {
		return nil, err
	}
	defer cfg.common.close()
	if err := cfg.awaitBrokers(ctx, plans); err != nil {
		return nil, err
	}
	if plans, err = cfg.SelectTopics(ctx, request.Topics, plans); err != nil {
		return nil, err
	}
	var rollups []*planner.Plan
	for _, plan := range plans {
		rollups = append(rollups, plan.Sizes()[1:]...)
	}
	plans, cfg.Writers = bySize(plans), bySize(cfg.Writers)
	handover := &backfill.Handover{}
	for _, plan := range plans {
		handover.Pipelines = append(handover.Pipelines, plan.Spec.Identity())
	}
	var errs []error
	var failed []*planner.Plan
	for _, plan := range inStages(plans) {
		report, err := backfill.Report{}, errors.New("it was not started, because it reads the results of a pipeline that has failed")
		if !slices.ContainsFunc(failed, func(other *planner.Plan) bool { return follows(plan, other) }) {
			cfg.common.cluster.Forget() // an earlier stage may have created topics
			report, err = backfillSize(ctx, cfg, plan, slices.Contains(rollups, plan), request, handover)
		}
		if ctx.Err() != nil {
			return reports, ctx.Err()
		}
		if err == nil {
			reports = append(reports, report)
		} else {
			failed, errs = append(failed, plan), append(errs, Named(plan, err))
		}
	}
	return reports, errors.Join(errs...)
}

// bySize replaces each plan that has rollups by one plan for each window size. The sizes are backfilled separately
// because the complete windows within a time range cover a different period for each.
func bySize(plans []*planner.Plan) (sizes []*planner.Plan) {
	for _, plan := range plans {
		sizes = append(sizes, plan.Alone()...)
	}
	return sizes
}

// backfillSize calls backfillPlan for one window size. If the time range holds no complete window of a rollup, the
// rollup is left out with a warning rather than an error.
func backfillSize(
	ctx context.Context, cfg Config, plan *planner.Plan, isRollup bool, request backfill.Request, handover *backfill.Handover,
) (backfill.Report, error) {
	if !isRollup {
		return backfillPlan(ctx, cfg, plan, request, handover)
	}
	size := plan.Spec.Window.Length()
	cfg.Log = cfg.Log.With("rollup", size)
	report, err := backfillPlan(ctx, cfg, plan, request, handover)
	report.Pipeline += ", rollup " + size
	switch {
	case errors.As(err, new(backfill.NoWindow)):
		cfg.Log.Warn(fmt.Sprintf("The %s rollup is left out: %s", size, words.Stop(err.Error())), "pipeline", plan.Spec.Name, "reason", err)
		report.LeftOut = err.Error()
		return report, nil
	case err != nil:
		return report, fmt.Errorf("rollup %s: %w", size, err)
	}
	return report, nil
}

// inStages orders the plans so that each comes after those whose results it reads. Plans that read each other's results
// cannot be ordered that way, so the first of them goes first.
func inStages(plans []*planner.Plan) (ordered []*planner.Plan) {
	for left := slices.Clone(plans); len(left) > 0; {
		i := max(0, slices.IndexFunc(left, func(plan *planner.Plan) bool {
			return !slices.ContainsFunc(left, func(other *planner.Plan) bool { return other != plan && follows(plan, other) })
		}))
		ordered = append(ordered, left[i])
		left = slices.Delete(left, i, i+1)
	}
	return ordered
}

// backfiller supplies the memberships of a run that computes a backfill instead of the live pipeline.
type backfiller struct {
	run     *run
	request backfill.Request
	report  backfill.Report
	job     *backfill.Job
	scanned *member.Topics // the topics that job has scanned; each attempt has a new value

	handover *backfill.Handover // what the stages of one call of Backfill tell later ones
}

func backfillPlan(
	ctx context.Context, cfg Config, live *planner.Plan, request backfill.Request, handover *backfill.Handover,
) (_ backfill.Report, err error) {
	defer guard.Recover(cfg.logOf(live), &err)
	plan := backfill.PlanOf(live, request.Mode)
	cfg.Writers = append(slices.DeleteFunc(slices.Clone(cfg.Writers), func(p *planner.Plan) bool { return p == live }), plan)
	r, err := newRun(cfg, plan)
	if err != nil {
		return backfill.Report{}, err
	}
	defer r.close()
	b := &backfiller{run: r, request: request, report: backfill.Report{Pipeline: plan.Spec.Name}, handover: handover}
	r.membership = b.join
	if err = r.attempts(ctx, func(error) {}); err == nil || errors.Is(err, errNothing) {
		err = r.preparer.unread()
	}
	return b.report, err
}

// join runs one membership of the backfill's consumer group. It first scans the source topics, unless this attempt has
// done so already.
func (b *backfiller) join(ctx context.Context) (done bool, err error) {
	if err = b.scan(ctx); err == nil {
		err = b.awaitOthers(ctx)
	}
	if err == nil {
		err = b.compute(ctx)
	}
	if retry.Gone.Has(err) {
		b.scanned = nil
		return false, errors.New("retention removed records while they were being read, so the backfill starts over")
	}
	if errors.Is(err, backfill.ErrOvertaken) {
		b.scanned = nil
	}
	return err == nil, err
}

func (b *backfiller) scan(ctx context.Context) (err error) {
	work := b.run.work
	if b.scanned == work.Topics {
		return nil
	}
	source := backfill.Source{Plan: work.Plan, Topics: b.run.preparer.usable, Cluster: work.Cluster, Schemas: work.Schemas, Log: work.Log}
	source.Known = b.run.cfg.known(work.Plan)
	source.FirstStages = b.run.cfg.firstStagesOf(work.Plan)
	source.Handover = b.handover
	if b.job, err = backfill.Scan(ctx, source, b.request); err == nil {
		b.scanned, work.Backfill = work.Topics, b.job
	}
	return err
}

// awaitOthers waits until the backfill's consumer group has no members. If two backfills pass this check at the same
// moment, one fences the other, which then waits here again.
func (b *backfiller) awaitOthers(ctx context.Context) error {
	work := b.run.work
	for first := true; ; first = false {
		if members, _ := work.Cluster.Members(ctx, work.Group); len(members) == 0 {
			return ctx.Err()
		}
		if first {
			work.Log.Warn("Another backfill of this pipeline is running, so this one is waiting for it to finish. If the "+
				"other one was killed, this takes only a few seconds.", "group", work.Group)
		}
		if err := cluster.Pause(ctx, work.Timing.MetadataMin); err != nil {
			return err
		}
	}
}

func (b *backfiller) compute(ctx context.Context) error {
	r := b.run
	// A sink that is JSON now may still have results in Avro.
	decodesResults := b.request.Mode == backfill.Overwrite && r.cfg.Registries[spec.SinkRegistry] != ""
	schemas, err := r.cfg.Registry(decodesResults, spec.SinkRegistry)
	if err != nil {
		return err
	}

	r.watch.Joins()
	s, err := r.work.Join(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	client, err := b.job.Client(ctx, r.between(s), &b.report, r.work.Serde, schemas)
	if err != nil {
		return err
	}
	w := backfill.NewWorker(r.plan, client, false)
	for !w.Finished() {
		if err := w.Step(); err != nil {
			return err
		}
		r.reporter.reportBlocked(w.Holds())
	}
	if err := client.CheckOvertaken(); err != nil {
		return err
	}
	if err := client.SettleLeftovers(w, s); err != nil {
		return err
	}
	r.reporter.reportSpans(w)
	client.Finish(w)
	return nil
}
