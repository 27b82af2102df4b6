package supervisor

import (
	"cmp"
	"context"
	"slices"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file carries out what a preflight report asks for: it creates topics and registers schemas. These are the only
// writes that happen before a pipeline joins its consumer group.

// apply creates the missing sink topics and the state topic, and registers the schemas of the sinks. If a sink cannot
// be prepared, the error is recorded on the source topics that feed it.
func (p *preparer) apply(ctx context.Context, report *preflight.Report) {
	for name, sink := range report.Sinks {
		if sink.Exists {
			p.work.Learn(name, sink.Settings)
		}
	}
	replicas := max(p.creator.sourceReplicas.Load(), int64(report.MostReplicas()))
	p.creator.sourceReplicas.Store(replicas)
	errs := p.creator.createSinks(ctx, report)
	for _, a := range report.Topics.Usable() {
		for _, sink := range p.plan.Outputs(a.Name) {
			a.Err = cmp.Or(a.Err, errs[sink])
		}
	}
	if report.CreateState && len(report.Topics.Usable()) > 0 {
		if err := p.creator.createNeededStateTopic(ctx, report); err != nil {
			p.withoutState(report, err)
			p.postponed = nil // Their check has assumed that there would be a state topic.
		}
	}
	var led guard.Group
	defer led.Wait()
	led.Go(func() {
		p.work.Cluster.AwaitLeaders(ctx, slices.DeleteFunc(slices.Clone(report.Create), func(name string) bool { return errs[name] != nil }))
	})
	cluster.Each(report.Topics.Usable().BySink(), func(shared preflight.Topics) {
		if shared[0].Err = p.describe(ctx, shared); shared[0].Err != nil {
			shared.Hold()
		}
	})
}

// withoutState excludes the source topics that need the state topic, after creating it has failed with err. If the
// failure is permanent, the source topics that need no state continue, unless they share a sink with an excluded topic
// that the spec names or that the group has read before. If it is temporary, all topics that share a sink with an
// excluded one wait.
func (p *preparer) withoutState(report *preflight.Report, err error) {
	usable := report.Topics.Usable()
	spared := func(a *preflight.Topic) bool { return a.Expires == 0 && !p.plan.Carries }
	lasting := cluster.IsStop(err) && slices.ContainsFunc(usable, spared)
	for _, shared := range usable.BySink() {
		for _, a := range slices.DeleteFunc(slices.Clone(shared), spared) {
			if a.Err = err; lasting {
				a.Err = stream.Stopf("%s, so its open windows need snapshots: %v", a.Keeps(), err)
			}
			if !lasting || report.Expects(p.plan, a) {
				shared.Hold()
			}
		}
	}
}

// add makes the pipeline read the usable topics of a report. The report must have been applied.
func (p *preparer) add(ctx context.Context, report *preflight.Report) {
	preflight.Tell(p.work.Problems, report.Log[report.StartLog:])
	p.inspect(ctx, report.Topics.Usable())
	for _, a := range report.Topics.Usable() {
		p.memory.Reads(a)
		p.work.Expires(a.Name, a.Retention, a.Expires > 0)
		p.work.Checked(a.Name, len(a.Partitions))
		p.work.OnRecent(a.Name, p.logging(a.CheckRecent))
		p.work.Topics.Add(a.Name, a.ID)
	}
	p.added(report.Topics.Usable())
}

// logging adapts a check of recent records so that its findings are logged. It returns nil if check is nil.
func (p *preparer) logging(check preflight.RecentCheck) member.RecentCheck {
	if check == nil {
		return nil
	}
	return func(ctx context.Context, last []*kgo.Record) { preflight.Tell(p.work.Problems, check(ctx, last)) }
}

// describe adds the source topics that share a sink to the serde, and registers the sink schema that follows from all
// of them.
func (p *preparer) describe(ctx context.Context, shared preflight.Topics) error {
	ctx, cancel := inquiry.WithTimeout(ctx, p.cfg.Timing.Transaction) // the trouble may be with this subject alone
	defer cancel()
	for _, a := range shared {
		if err := a.Teach(p.work.Serde); err != nil {
			return err
		}
	}
	for _, a := range shared {
		if n := len(a.Schemas); n > 0 {
			if err := p.work.Serde.Describe(ctx, a.Name, len(a.Partitions), a.Schemas[n-1]); err != nil {
				return err
			}
		}
	}
	return nil
}

// inspect lets the serde examine the last records of each topic. The serde logs any problems with them at the start,
// and does not repeat these warnings when the pipeline reads such records.
func (p *preparer) inspect(ctx context.Context, all preflight.Topics) {
	for _, a := range all {
		source := p.plan.Sources[a.Source]
		p.work.Serde.WarnOfDecimals(a.Name, a.Last())
		if source.ReadsKey() {
			p.work.Serde.SampleKeys(ctx, a.Name, a.Last())
		}
	}
	p.work.Serde.LogNumbers(ctx, all.Known())
}
