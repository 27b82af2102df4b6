package kafka

import (
	"cmp"
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/guard"
	"github.com/aggrun/aggrun/pipeline/internal/broker/inquiry"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/worker/member"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file carries out what a preflight report asks for: it creates topics and registers schemas. These are the only
// writes that happen before a pipeline joins its consumer group.

// apply creates the missing sink topics and the state topic, and registers the schemas of the sinks. If a sink cannot
// be prepared, the error is recorded on the source topics that feed it.
func (r *run) apply(ctx context.Context, report *preflight.Report) {
	for name, sink := range report.Sinks {
		if sink.Exists {
			r.work.Learn(name, sink.Settings)
		}
	}
	errs := r.createSinks(ctx, report.Create)
	for _, a := range report.Topics.Usable() {
		for _, sink := range r.plan.Outputs(a.Name) {
			a.Err = cmp.Or(a.Err, errs[sink])
		}
	}
	if report.CreateState && len(report.Topics.Usable()) > 0 {
		if err := r.createNeededStateTopic(ctx, report); err != nil {
			r.withoutState(report, err)
			r.postponed = nil // Their check has assumed that there would be a state topic.
		}
	}
	var led guard.Group
	defer led.Wait()
	led.Go(func() {
		r.cluster.AwaitLeaders(ctx, slices.DeleteFunc(slices.Clone(report.Create), func(name string) bool { return errs[name] != nil }))
	})
	cluster.Each(report.Topics.Usable().BySink(), func(shared preflight.Topics) {
		if shared[0].Err = r.describe(ctx, shared); shared[0].Err != nil {
			shared.Hold()
		}
	})
}

// add makes the pipeline read the usable topics of a report. The report must have been applied.
func (r *run) add(ctx context.Context, report *preflight.Report) {
	preflight.Tell(r.problems, report.Log[report.StartLog:])
	r.inspect(ctx, report.Topics.Usable())
	for _, a := range report.Topics.Usable() {
		r.memory.Reads(a)
		r.work.Expires(a.Name, a.Expires)
		r.work.Checked(a.Name, len(a.Partitions))
		r.work.OnRecent(a.Name, r.logging(a.CheckRecent))
		r.work.Topics.Add(a.Name, a.ID)
	}
	r.export(report.Topics.Usable())
	r.silenceLimits.add(r.plan, report.Topics.Usable())
}

// logging adapts a check of recent records so that its findings are logged. It returns nil if check is nil.
func (r *run) logging(check preflight.RecentCheck) member.RecentCheck {
	if check == nil {
		return nil
	}
	return func(ctx context.Context, last []*kgo.Record) { preflight.Tell(r.problems, check(ctx, last)) }
}

// describe adds the source topics that share a sink to the serde, and registers the sink schema that follows from all
// of them.
func (r *run) describe(ctx context.Context, shared preflight.Topics) error {
	ctx, cancel := inquiry.WithTimeout(ctx, r.cfg.Timing.Transaction) // the trouble may be with this subject alone
	defer cancel()
	for _, a := range shared {
		if err := a.Teach(r.work.Serde); err != nil {
			return err
		}
	}
	for _, a := range shared {
		if n := len(a.Schemas); n > 0 {
			if err := r.work.Serde.Describe(ctx, a.Name, len(a.Partitions), a.Schemas[n-1]); err != nil {
				return err
			}
		}
	}
	return nil
}

// inspect lets the serde examine the last records of each topic. The serde logs any problems with them at the start,
// and does not repeat these warnings when the pipeline reads such records.
func (r *run) inspect(ctx context.Context, all preflight.Topics) {
	for _, a := range all {
		source := planner.Open(r.plan).Sources[a.Source]
		r.work.Serde.WarnOfDecimals(a.Name, a.Last())
		if source.ReadsKey() {
			r.work.Serde.SampleKeys(ctx, a.Name, a.Last())
		}
	}
	r.work.Serde.LogNumbers(ctx, all.Known())
}
