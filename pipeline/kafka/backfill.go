package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/backfill"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/broker/member"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// This file runs backfills. They start, restart and commit as pipelines do, in a group of their own.

type (
	// BackfillRequest says which windows a backfill computes, and where they go.
	BackfillRequest = backfill.Request
	// BackfillProgress says how far a backfill is.
	BackfillProgress = backfill.Progress
	// BackfillReport says what a backfill has done.
	BackfillReport = backfill.Report
)

// The modes of a BackfillRequest.
const (
	BackfillElsewhere   = backfill.Elsewhere
	BackfillOnlyMissing = backfill.OnlyMissing
	BackfillOverwrite   = backfill.Overwrite
)

// backfillInstance is the same in every process, so that a backfill fences the one before it.
const backfillInstance = "backfill"

// backfillGroup returns the group of a plan's backfills.
func (cfg Config) backfillGroup(plan *planner.Plan) string {
	return groupname.OfBackfill(cfg.Group, plan.Spec.Identity())
}

// Backfill computes old windows of the plans, one plan after the other, and returns the reports of those
// that have finished. It only reads the offsets of their groups. Of cfg, it takes Group, Writers, Log,
// Timing, CompleteFrom and the connections.
func Backfill(ctx context.Context, cfg Config, plans []*planner.Plan, request BackfillRequest) (reports []BackfillReport, err error) {
	cfg = cfg.withDefaults(plans)
	var rollups []*planner.Plan
	for _, plan := range plans {
		rollups = append(rollups, plan.Sizes()[1:]...)
	}
	plans, cfg.Writers = bySize(plans), bySize(cfg.Writers)
	cfg.Instance, cfg.named, cfg.UntilEnd, cfg.backfill, cfg.Monitor = backfillInstance, false, true, true, nil
	if cfg.common, err = newShared(cfg); err != nil {
		return nil, err
	}
	defer cfg.common.close()
	if err := cfg.awaitBrokers(ctx, plans); err != nil {
		return nil, err
	}
	var errs []error
	var failed []*planner.Plan
	for _, plan := range inStages(plans) {
		report, err := BackfillReport{}, errors.New("it was not started, because it reads the results of a pipeline that has failed")
		if !slices.ContainsFunc(failed, func(other *planner.Plan) bool { return follows(plan, other) }) {
			cfg.common.cluster.Forget() // an earlier stage may have created topics
			report, err = backfillSize(ctx, cfg, plan, slices.Contains(rollups, plan), request)
		}
		if ctx.Err() != nil {
			return reports, ctx.Err()
		}
		if err == nil {
			reports = append(reports, report)
		} else {
			failed, errs = append(failed, plan), append(errs, named(plan, err))
		}
	}
	return reports, errors.Join(errs...)
}

// bySize replaces each plan with rollups by the plans of its sizes. Their ranges of whole windows differ.
func bySize(plans []*planner.Plan) (sizes []*planner.Plan) {
	for _, plan := range plans {
		sizes = append(sizes, planner.Open(plan).Alone()...)
	}
	return sizes
}

// backfillSize is backfillPlan for one window size. It is no error if the range is too short for a rollup.
func backfillSize(ctx context.Context, cfg Config, plan *planner.Plan, isRollup bool, request BackfillRequest) (BackfillReport, error) {
	if !isRollup {
		return backfillPlan(ctx, cfg, plan, request)
	}
	size := plan.Spec.Window.Length()
	cfg.Log = cfg.Log.With("rollup", size)
	report, err := backfillPlan(ctx, cfg, plan, request)
	report.Pipeline += ", rollup " + size
	switch {
	case errors.As(err, new(backfill.NoWindow)):
		cfg.Log.Warn("a rollup is left out", "pipeline", plan.Spec.Name, "reason", err)
		report.LeftOut = err.Error()
		return report, nil
	case err != nil:
		return report, fmt.Errorf("rollup %s: %w", size, err)
	}
	return report, nil
}

// inStages puts each plan after those whose results it reads, unless they read each other's.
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

// backfiller is the run of a backfill.
type backfiller struct {
	*run
	request BackfillRequest
	report  BackfillReport
	job     *backfill.Job
	scanned *member.Topics // of the attempt whose source job has scanned
}

func backfillPlan(ctx context.Context, cfg Config, live *planner.Plan, request BackfillRequest) (_ BackfillReport, err error) {
	defer guard.Recover(cfg.logOf(live), &err)
	plan := backfill.PlanOf(live, request.Mode)
	cfg.Writers = append(slices.DeleteFunc(slices.Clone(cfg.Writers), func(p *planner.Plan) bool { return p == live }), plan)
	r, err := newRun(cfg, plan)
	if err != nil {
		return BackfillReport{}, err
	}
	defer r.close()
	b := &backfiller{run: r, request: request, report: BackfillReport{Pipeline: plan.Spec.Name}}
	r.group = cfg.backfillGroup(plan)
	r.membership, r.work.Group, r.work.Owner = b.join, r.group, b
	if err = r.attempts(ctx, func(error) {}); err == nil || errors.Is(err, errNothing) {
		err = r.unread()
	}
	return b.report, err
}

// Discover implements member.Owner. A backfill keeps the topics that it has scanned.
func (b *backfiller) Discover(context.Context) ([]string, error) { return nil, nil }

// join scans the source unless that is done, and runs one membership of the group.
func (b *backfiller) join(ctx context.Context) (done bool, err error) {
	if err = b.scan(ctx); err == nil {
		err = b.awaitOthers(ctx)
	}
	if err == nil {
		err = b.compute(ctx)
	}
	if retry.Gone.Has(err) {
		b.scanned = nil
		return false, errors.New("records were removed while they were read, so the backfill begins again")
	}
	if errors.Is(err, backfill.ErrOvertaken) {
		b.scanned = nil
	}
	return err == nil, err
}

func (b *backfiller) scan(ctx context.Context) (err error) {
	if b.scanned == b.work.Topics {
		return nil
	}
	known := b.cfg.known(b.plan)
	source := backfill.Source{Plan: b.plan, Topics: b.usable, Known: known, Cluster: b.cluster, Schemas: b.work.Schemas, Log: b.log}
	if b.job, err = backfill.Scan(ctx, source, b.request); err == nil {
		b.scanned, b.work.Backfill = b.work.Topics, b.job
	}
	return err
}

// awaitOthers waits until the group has no member. Two that begin at the same moment fence each other,
// and come here again.
func (b *backfiller) awaitOthers(ctx context.Context) error {
	for {
		if members, _ := b.cluster.Members(ctx, b.group); len(members) == 0 {
			return ctx.Err()
		}
		if b.looking.Due("") {
			b.log.Warn("another backfill of this pipeline is running: waiting for its end; if it was killed, that takes a few seconds", "group", b.group)
		}
		if err := cluster.Pause(ctx, b.cfg.Timing.MetadataMin); err != nil {
			return err
		}
	}
}

func (b *backfiller) compute(ctx context.Context) error {
	s, err := b.work.Join(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	client, err := b.job.Client(ctx, b.between(s), &b.report)
	if err != nil {
		return err
	}
	w := engine.NewWorker(b.plan, client, false)
	for !w.Finished() {
		was := w.Stopped()
		if err := w.Step(); err != nil {
			return err
		}
		b.tellStopped(was, w.Stopped())
	}
	if err := client.CheckOvertaken(); err != nil {
		return err
	}
	b.accountSpans(w, true)
	client.Finish(w)
	return nil
}
