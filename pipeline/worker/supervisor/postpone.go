package supervisor

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// postponed is the part of a start that is left to the first topic discovery, which checks these topics again only if
// they have changed.
type postponed struct {
	report  preflight.Report
	answers *inquiry.Answers // what the registries have told the start
}

// postpone limits a start to the sinks that one CreateTopics request can create. The other sinks and their source
// topics are left to the next topic discovery. A broker needs some milliseconds to create a partition, so thousands of
// sinks would otherwise delay the start by a minute.
//
// A topic that is discovered later is read from its beginning. Topics are therefore postponed only at a first start
// from the earliest offsets, where this makes no difference, even if the process ends in between.
func (p *preparer) postpone(ctx context.Context, report *preflight.Report) {
	if !report.First || report.Origin.Start.Kind != spec.StartEarliest || p.cfg.UntilEnd || p.cfg.backfill {
		return
	}
	now, later := map[string]bool{}, map[string]bool{} // the sinks to create; the first sinks of the other topics
	for _, shared := range report.Topics.Usable().BySink() {
		missing := slices.DeleteFunc(p.plan.Outputs(shared[0].Name), func(name string) bool { return report.Sinks[name].Exists })
		if len(missing) > 0 && len(now) >= topicsAtOnce(p.plan.Spec.Sink.Partitions) {
			later[shared[0].Sink] = true
			continue
		}
		for _, name := range missing {
			now[name] = true
		}
	}
	if len(later) == 0 {
		return
	}
	p.work.Log.Info("Creating this many sink topics takes a while, so the pipeline starts with some source topics and adds "+
		"the others as their sinks are created.",
		"sinks_now", len(now), "sinks_later", len(report.Create)-len(now))
	rest := *report
	rest.Log = nil // The start logs all that it has found.
	rest.StartLog = 0
	rest.CreateState = false
	rest.Topics = slices.DeleteFunc(report.Topics.Usable(), func(a *preflight.Topic) bool { return !later[a.Sink] })
	rest.Create = slices.DeleteFunc(slices.Clone(report.Create), func(name string) bool { return now[name] })
	p.postponed = &postponed{rest, inquiry.Of(ctx)}

	report.Topics = slices.DeleteFunc(report.Topics, func(a *preflight.Topic) bool { return later[a.Sink] && a.Err == nil })
	report.Create = slices.DeleteFunc(report.Create, func(name string) bool { return !now[name] })
}

// checkNewTopics returns the report on the topics that are not read yet, and the context in which to apply it.
func (p *preparer) checkNewTopics(ctx context.Context) (context.Context, preflight.Report, error) {
	rest := p.postponed
	p.postponed = nil
	if rest != nil && p.areUntouched(ctx, rest.report.Topics) {
		rest.report.Topics = append(rest.report.Topics, p.excluded...)
		return inquiry.With(ctx, rest.answers), rest.report, nil
	}
	ctx = inquiry.With(ctx, &inquiry.Answers{})
	report, err := p.check(ctx, &preflight.Running{Topics: p.work.Topics.Names(), Excluded: p.excluded, Origin: p.work.Origin})
	return ctx, report, err
}

// areUntouched reports whether some topics are still those that the start has checked, and none of their sinks exists.
// A sink that exists may have got results in the meantime, which we must not write again.
func (p *preparer) areUntouched(ctx context.Context, topics preflight.Topics) bool {
	list, err := p.work.Cluster.List(ctx, 0)
	if err != nil {
		return false
	}
	for _, a := range topics {
		now := list[a.Name]
		if now.ID != a.ID || len(now.Partitions) != len(a.Partitions) || slices.ContainsFunc(p.plan.Outputs(a.Name), list.Has) {
			return false
		}
	}
	return true
}
