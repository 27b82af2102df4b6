package kafka

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/preflight"
	"github.com/aggrun/aggrun/spec"
)

// postpone leaves the sinks that one request cannot create to the next look for new topics, and their
// source topics with them. A broker needs some milliseconds for a partition, so thousands of sinks would
// keep the pipeline from starting for a minute.
//
// A topic that is found later is read from its beginning. So this is done only at a first start from the
// earliest records, where that makes no difference, even if the process ends in between.
func (r *run) postpone(report *preflight.Report) {
	if !report.First || report.Origin.Start.Kind != spec.StartEarliest || r.cfg.UntilEnd || r.cfg.backfill {
		return
	}
	later, room := map[string]bool{}, topicsAtOnce(r.plan.Spec.Sink.Partitions)
	for _, shared := range report.Topics.Usable().BySink() {
		if name := shared[0].Sink; !report.Sinks[name].Exists {
			if room--; room < 0 {
				later[name] = true
			}
		}
	}
	if len(later) == 0 {
		return
	}
	report.Topics = slices.DeleteFunc(report.Topics, func(a *preflight.Topic) bool { return later[a.Sink] })
	report.Create = slices.DeleteFunc(report.Create, func(name string) bool { return later[name] })
	r.log.Info("brokers take long to create so many sinks: the pipeline starts with some, and adds the other topics when their sinks exist",
		"sinks_now", len(report.Create), "sinks_later", len(later))
}
