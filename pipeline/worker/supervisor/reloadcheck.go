package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file finds what a reload changes, and whether its new versions could start.

// changes is what a reload would do.
type changes struct {
	ids                     []string        // the ids of all pipelines that run after the reload
	writers                 []*planner.Plan // the new Writers, in which unchanged pipelines keep their running plans
	ending, starting        []*planner.Plan
	fresh                   []*planner.Plan // the plans in starting that are added or changed
	added, changed, removed []string        // the names of these pipelines, for the log
	restarted               []string        // names of unchanged pipelines that had ended, and start again
}

func (f *fleet) compare(r Reload) (c changes, err error) {
	left, kept := maps.Clone(f.members), map[*planner.Plan]*planner.Plan{}
	for _, plan := range r.Plans {
		id, name := plan.Spec.Identity(), plan.Spec.Name
		m := left[id]
		delete(left, id)
		switch c.ids = append(c.ids, id); {
		case m == nil:
			c.added, c.fresh = append(c.added, name), append(c.fresh, plan)
		case !runAlike(m.plan.Spec, plan.Spec):
			c.changed, c.fresh, c.ending = append(c.changed, name), append(c.fresh, plan), append(c.ending, m.plan)
		case m.hasEnded():
			c.restarted, c.ending = append(c.restarted, name), append(c.ending, m.plan)
		default:
			kept[plan] = m.plan
			continue
		}
		c.starting = append(c.starting, plan)
	}
	for _, id := range slices.Sorted(maps.Keys(left)) {
		c.removed, c.ending = append(c.removed, left[id].plan.Spec.Name), append(c.ending, left[id].plan)
	}
	if r.Writers == nil {
		r.Writers = r.Plans
	}
	for _, plan := range r.Writers {
		c.writers = append(c.writers, cmp.Or(kept[plan], plan))
	}
	if len(r.Plans) == 0 {
		err = errors.New("there is no pipeline to run")
	}
	return c, err
}

// runAlike reports whether two pipelines behave the same. They may differ in their positions in files, and in fields
// such as the description that only people read.
func runAlike(a, b spec.Pipeline) bool {
	return specfields.Largest(specfields.Changes(a, b)) == specfields.Nothing
}

func (c changes) attrs(pipelines int) (all []any) {
	for _, kind := range []struct {
		key   string
		names []string
	}{{"added", c.added}, {"changed", c.changed}, {"removed", c.removed}, {"restarted", c.restarted}} {
		if len(kind.names) > 0 {
			all = append(all, kind.key, kind.names)
		}
	}
	return append(all, "unchanged", pipelines-len(c.starting))
}

// check returns an error if an added or changed pipeline could not start. It writes nothing, and the old versions keep
// running meanwhile.
func (f *fleet) check(ctx context.Context, c changes) error {
	if len(c.fresh) == 0 {
		return ctx.Err()
	}
	refusal, err := inquiry.Limit(ctx, 2*f.cfg.Timing.Transaction, func(ctx context.Context) (error, error) { return f.refusals(ctx, c) })
	if err != nil {
		return fmt.Errorf("the changes cannot be checked: %w", err)
	}
	return refusal
}

// refusals returns why added or changed pipelines could not start, or in err why that cannot be found out.
func (f *fleet) refusals(ctx context.Context, c changes) (refusal, err error) {
	next := &Inspector{f.cfg}
	next.Config.checksReload = true
	next.Config.Writers, next.Config.reloaded = c.writers, nil
	next.Cluster().Forget() // topics may have been created for this change just now
	reports, err := next.Check(ctx, c.fresh, 1)
	if err != nil {
		return nil, err
	}
	var errs []error
	for i, plan := range c.fresh {
		err := withUpstream(f.refusal(ctx, plan, &reports[i]), plan, c.fresh)
		if err == nil {
			isLasting := func(err error) bool { return retry.Invalid.Has(err) || retry.Denied.Has(err) }
			sink, failure := preflight.ValidateNewSinks(ctx, next.Cluster(), plan, &reports[i], reports[i].Create, isLasting)
			if failure != nil {
				err = cluster.Denied(failure, "create topic "+sink)
			}
		}
		errs = append(errs, Named(plan, err))
		inquiry.Progress(ctx)
	}
	return errors.Join(errs...), nil
}

// refusal returns the reason why plan must not start or replace its old version, according to its preflight report. It
// returns nil if the plan may start.
func (f *fleet) refusal(ctx context.Context, plan *planner.Plan, report *preflight.Report) error {
	usable, excluded := report.Topics.Usable(), report.Topics.Excluded()
	old := f.members[plan.Spec.Identity()]
	switch {
	case report.Refusal != nil:
		return report.Refusal
	case len(usable) == 0 && len(excluded) > 0:
		return excluded.Err()
	case old == nil || len(usable) > 0 && len(excluded) == 0 || report.Follows && len(usable) == 0:
		return nil
	}
	before, err := (&Inspector{f.cfg}).Check(ctx, []*planner.Plan{old.plan}, 1)
	if err != nil {
		return err
	}
	read := before[0].Topics.Usable()
	if len(usable) == 0 && len(read) > 0 {
		return fmt.Errorf("no topic matches the new source, while the running version reads %s. Fix the source, or "+
			"create its topics first", read[0].Name)
	}
	return slices.DeleteFunc(excluded, func(t *preflight.Topic) bool { return !read.Has(t.Name) }).Err()
}

// withUpstream adds advice to err if plan reads the results of another pipeline that the same reload changes. The plan
// was checked against the results that exist now, so it may fail only because the other change is not applied yet.
func withUpstream(err error, plan *planner.Plan, fresh []*planner.Plan) error {
	i := slices.IndexFunc(fresh, func(other *planner.Plan) bool { return other != plan && follows(plan, other) })
	if err == nil || i < 0 {
		return err
	}
	return fmt.Errorf("%w. If this pipeline depends on the change to pipeline %s, reload with only that change first", err, fresh[i].Spec.Name)
}
