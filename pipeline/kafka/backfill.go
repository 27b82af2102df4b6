package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/broker/retry"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/worker/backfill"
	"github.com/aggrun/aggrun/pipeline/internal/worker/member"
	"github.com/aggrun/aggrun/spec"
)

// This file runs backfills. A backfill starts, restarts and commits like a live pipeline, but in a consumer group of
// its own.

type (
	// BackfillRequest says which windows [Backfill] computes, and how. It has these fields:
	//
	//   - From and To (time.Time) select the windows that lie entirely between them and have already ended. A zero From
	//     means the beginning of the source topics. To must be set.
	//   - Mode is [BackfillElsewhere], which is the default, [BackfillOnlyMissing] or [BackfillOverwrite].
	//   - Lateness (time.Duration) shortens the scan of the source, which then ends at the first record whose timestamp
	//     is that long after the end of the last window. Zero scans to the end of the topics.
	//   - Withdraw (bool) writes a tombstone for each existing result that the plan no longer yields. It needs
	//     [BackfillOverwrite], and cannot be used with Lateness, with spans or with compacted sinks.
	//   - Topics ([]string) has globs, as in --topic. They limit the backfill to the sinks that the matching source topics
	//     feed, directly or through other plans of the call. If it is empty, all sinks are computed.
	//   - Progress, if it is not nil, is called often with a [BackfillProgress], from one goroutine.
	BackfillRequest = backfill.Request
	// BackfillProgress says how far the backfill of a Pipeline has come. Step describes the current step, such as "1/3
	// scanning the source", and Done and Total count the offsets of that step.
	BackfillProgress = backfill.Progress
	// BackfillReport says what a backfill has done for one window size of a Pipeline. From and To enclose the windows
	// that had records. Written counts the results that were written to the Sinks. Replaced counts those of them that
	// replace an earlier result, and Fewer those that have fewer records than the result they replace. Present counts
	// the results that were not written because the sink has them already, and Withdrawn those that got a tombstone.
	// LeftOut explains why no window was computed, unless the reason is simply that there were no records.
	BackfillReport = backfill.Report
)

// The modes of a [BackfillRequest] say what a backfill does about results that the sink topic already has.
const (
	// BackfillElsewhere is for trying a spec on past data. The plan's sink must be a separate topic (see
	// spec.Pipeline.WithSink). The backfill stops if that topic has results of these windows from a live worker or from
	// another version of the spec.
	BackfillElsewhere = backfill.Elsewhere
	// BackfillOnlyMissing fills gaps in the live sink topic, and leaves existing results as they are.
	BackfillOnlyMissing = backfill.OnlyMissing
	// BackfillOverwrite writes the windows to the live sink topic again, even if it has results for them.
	BackfillOverwrite = backfill.Overwrite
)

// backfillInstance is the instance name of every backfill. Backfills of a pipeline therefore share a transactional id,
// so that a new one fences its predecessor.
const backfillInstance = "backfill"

// backfillGroup returns the consumer group in which the backfills of a plan run.
func (cfg Config) backfillGroup(plan *planner.Plan) string {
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
func Backfill(ctx context.Context, cfg Config, plans []*planner.Plan, request BackfillRequest) (reports []BackfillReport, err error) {
	if err := request.Check(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults(plans)
	cfg.Instance, cfg.named, cfg.UntilEnd, cfg.backfill, cfg.Monitor = backfillInstance, false, true, true, nil
	if cfg.common, err = newShared(cfg); err != nil {
		return nil, err
	}
	defer cfg.common.close()
	if err := cfg.awaitBrokers(ctx, plans); err != nil {
		return nil, err
	}
	if plans, err = cfg.selectTopics(ctx, request.Topics, plans); err != nil {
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
		report, err := BackfillReport{}, errors.New("it was not started, because it reads the results of a pipeline that has failed")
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
			failed, errs = append(failed, plan), append(errs, named(plan, err))
		}
	}
	return reports, errors.Join(errs...)
}

// bySize replaces each plan that has rollups by one plan for each window size. The sizes are backfilled separately
// because the complete windows within a time range cover a different period for each.
func bySize(plans []*planner.Plan) (sizes []*planner.Plan) {
	for _, plan := range plans {
		sizes = append(sizes, planner.Open(plan).Alone()...)
	}
	return sizes
}

// backfillSize calls backfillPlan for one window size. If the time range holds no complete window of a rollup, the
// rollup is left out with a warning rather than an error.
func backfillSize(
	ctx context.Context, cfg Config, plan *planner.Plan, isRollup bool, request BackfillRequest, handover *backfill.Handover,
) (BackfillReport, error) {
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

// backfiller is a run that computes a backfill instead of the live pipeline.
type backfiller struct {
	*run
	request BackfillRequest
	report  BackfillReport
	job     *backfill.Job
	scanned *member.Topics // the topics that job has scanned; each attempt has a new value

	handover *backfill.Handover // what the stages of one call of Backfill tell later ones
}

func backfillPlan(
	ctx context.Context, cfg Config, live *planner.Plan, request BackfillRequest, handover *backfill.Handover,
) (_ BackfillReport, err error) {
	defer guard.Recover(cfg.logOf(live), &err)
	plan := backfill.PlanOf(live, request.Mode)
	cfg.Writers = append(slices.DeleteFunc(slices.Clone(cfg.Writers), func(p *planner.Plan) bool { return p == live }), plan)
	r, err := newRun(cfg, plan)
	if err != nil {
		return BackfillReport{}, err
	}
	defer r.close()
	b := &backfiller{run: r, request: request, report: BackfillReport{Pipeline: plan.Spec.Name}, handover: handover}
	r.group = cfg.backfillGroup(plan)
	r.membership, r.work.Group, r.work.Owner = b.join, r.group, b
	if err = r.attempts(ctx, func(error) {}); err == nil || errors.Is(err, errNothing) {
		err = r.unread()
	}
	return b.report, err
}

// Discover implements member.Owner. It adds no topics, because a backfill reads only those that it has scanned.
func (b *backfiller) Discover(context.Context) ([]string, error) { return nil, nil }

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
	if b.scanned == b.work.Topics {
		return nil
	}
	known := b.cfg.known(b.plan)
	source := backfill.Source{Plan: b.plan, Topics: b.usable, Known: known, Cluster: b.cluster, Schemas: b.work.Schemas, Log: b.log}
	source.FirstStages = b.firstStages
	source.Handover = b.handover
	if b.job, err = backfill.Scan(ctx, source, b.request); err == nil {
		b.scanned, b.work.Backfill = b.work.Topics, b.job
	}
	return err
}

// awaitOthers waits until the backfill's consumer group has no members. If two backfills pass this check at the same
// moment, one fences the other, which then waits here again.
func (b *backfiller) awaitOthers(ctx context.Context) error {
	for first := true; ; first = false {
		if members, _ := b.cluster.Members(ctx, b.group); len(members) == 0 {
			return ctx.Err()
		}
		if first {
			b.log.Warn("Another backfill of this pipeline is running, so this one is waiting for it to finish. If the "+
				"other one was killed, this takes only a few seconds.", "group", b.group)
		}
		if err := cluster.Pause(ctx, b.cfg.Timing.MetadataMin); err != nil {
			return err
		}
	}
}

func (b *backfiller) compute(ctx context.Context) error {
	// A sink that is JSON now may still have results in Avro.
	decodesResults := b.request.Mode == BackfillOverwrite && b.cfg.Registries[spec.SinkRegistry] != ""
	schemas, err := b.cfg.registry(decodesResults, spec.SinkRegistry)
	if err != nil {
		return err
	}

	b.watch.joins()
	s, err := b.work.Join(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	client, err := b.job.Client(ctx, b.between(s), &b.report, b.work.Serde, schemas)
	if err != nil {
		return err
	}
	w := engine.NewWorker(b.plan, client, false)
	for !w.Finished() {
		if err := w.Step(); err != nil {
			return err
		}
		b.reportBlocked(w.Stopped())
	}
	if err := client.CheckOvertaken(); err != nil {
		return err
	}
	if err := client.SettleLeftovers(w, s); err != nil {
		return err
	}
	b.accountSpans(w)
	client.Finish(w)
	return nil
}
