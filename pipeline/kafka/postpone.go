package kafka

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// postpone limits a start to the sinks that one CreateTopics request can create. The other sinks and their source
// topics are left to the next topic discovery. A broker needs some milliseconds to create a partition, so thousands of
// sinks would otherwise delay the start by a minute.
//
// A topic that is discovered later is read from its beginning. Topics are therefore postponed only at a first start
// from the earliest offsets, where this makes no difference, even if the process ends in between.
func (r *run) postpone(report *preflight.Report) (postponed bool) {
	if !report.First || report.Origin.Start.Kind != spec.StartEarliest || r.cfg.UntilEnd || r.cfg.backfill {
		return false
	}
	now, later := map[string]bool{}, map[string]bool{} // the sinks to create; the first sinks of the other topics
	for _, shared := range report.Topics.Usable().BySink() {
		missing := slices.DeleteFunc(r.plan.Outputs(shared[0].Name), func(name string) bool { return report.Sinks[name].Exists })
		if len(missing) > 0 && len(now) >= topicsAtOnce(r.plan.Spec.Sink.Partitions) {
			later[shared[0].Sink] = true
			continue
		}
		for _, name := range missing {
			now[name] = true
		}
	}
	if len(later) == 0 {
		return false
	}
	r.log.Info("Creating this many sink topics takes a while, so the pipeline starts with some source topics and adds "+
		"the others as their sinks are created.",
		"sinks_now", len(now), "sinks_later", len(report.Create)-len(now))
	report.Topics = slices.DeleteFunc(report.Topics, func(a *preflight.Topic) bool { return later[a.Sink] })
	report.Create = slices.DeleteFunc(report.Create, func(name string) bool { return !now[name] })
	return true
}
