package supervisor

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
)

// This file starts a pipeline and discovers new source topics while it runs. Both call preflight.Check, and then apply
// its report.

// preparer decides which source topics a pipeline reads, and makes them ready to be read. The worker's goroutine calls
// prepare between memberships, and one goroutine of a membership calls discover.
type preparer struct {
	cfg          Config
	plan         *planner.Plan
	work         *member.Pipeline
	watch        *monitor.Watch
	registries   registries
	creator      *creator
	unreadTopics *unreadTopics
	sinkIDs      *sinkIDs               // each new serde reports to it
	streak       streak                 // shared with the run, which clears it when the pipeline makes progress
	added        func(preflight.Topics) // is told of the topics that are read from now on

	// The following fields last for all attempts.
	memory         *preflight.Memory
	first          bool            // the group had committed nothing when the process started
	began          time.Time       // when the first attempt was prepared
	checkedWriters []*planner.Plan // the loaded plans with which the names of its fields were last compared

	// The following fields belong to one attempt.
	prepared  bool             // it has passed the checks at its start
	usable    preflight.Topics // in a backfill, the topics that were usable at its start
	excluded  preflight.Topics // the topics that were excluded at its start
	postponed *postponed       // nil unless it has left topics to a discovery that is still to come
}

// reset forgets what an attempt has found out about topics and schemas.
func (p *preparer) reset() {
	serde := records.New(p.plan, p.registries.source, p.registries.sink, p.work.Log)
	serde.Unknown, serde.Patience, serde.Count = p.watch.UnknownSchema, p.cfg.Timing.Schema, p.work.Cluster.CountPartitions
	serde.PlainKeys = p.registries.keys
	serde.Problems = p.sinkIDs
	serde.WatchNumbers()
	p.work.Problems.Abandon(finding.FieldVanished) // The new serde has to find them again.
	p.work.Serde, p.work.Topics, p.excluded, p.prepared = serde, &member.Topics{}, nil, false
	p.postponed = nil
}

// prepare checks topics, sinks, schemas and the group's commits before the first record is read, and
// prepares the sinks. It waits until a topic can be used. A start that is refused writes nothing.
func (p *preparer) prepare(ctx context.Context) error {
	for {
		p.reset()
		ctx := inquiry.With(ctx, p.cfg.takeAnswers())
		report, err := p.check(ctx, nil)
		if err == nil && p.standsBy(ctx, report.Refusal) {
			continue
		}
		preflight.Tell(p.work.Problems, report.Log[:report.StartLog])
		if err = cmp.Or(err, ctx.Err()); err == nil {
			err = p.admit(ctx, &report)
		}
		if err != nil {
			return err
		}
		if len(report.Topics.Usable()) > 0 {
			p.add(ctx, &report)
			p.exclude(p.excluded)
			p.work.Topics.SetUnused(report.Unused())
			p.begin(&report)
			inquiry.End(ctx)
			return nil
		}
		if err := p.awaitTopics(ctx, &report); err != nil {
			return err
		}
	}
}

// takeAnswers returns the answers with which a start begins. The first start after a reload continues with those of its
// check. Any other start has none, because subjects may have got new versions in the meantime.
func (cfg Config) takeAnswers() *inquiry.Answers {
	if cfg.checked == nil {
		return &inquiry.Answers{}
	}
	return cmp.Or(cfg.checked.Swap(nil), &inquiry.Answers{})
}

// check runs the preflight checks. running is nil at a start. For a running pipeline it describes the topics that are
// already read, so that only new ones are checked.
func (p *preparer) check(ctx context.Context, running *preflight.Running) (preflight.Report, error) {
	known := p.cfg.known(p.plan)
	known.Memory, known.Running, known.Began = p.memory, running, p.began
	known.Joined, known.ReadDenied = p.work.Joined.Load(), p.work.ReadDenied.Load()
	if running == nil { // otherwise a membership is at work, and only a start needs these
		known.Present, known.Committed = p.work.Origin.Present, !p.work.LastCommit.IsZero()
	}
	// A reload can change a first stage and leave this pipeline running.
	if running == nil || !slices.Equal(known.Writers, p.checkedWriters) {
		p.checkedWriters = known.Writers
		p.work.Problems.Set(finding.FieldInUse, preflight.FieldWarnings(p.plan, known.Writers)...)
	}
	return preflight.Check(ctx, p.plan, p.work.Cluster, p.work.Schemas, known)
}

// admit acts on the report of the preflight checks, unless they refuse the start or require the pipeline to wait.
func (p *preparer) admit(ctx context.Context, report *preflight.Report) error {
	awaits := func() error { return p.awaitsTransient(report.Topics.Transient().Err(), len(report.Topics.Usable())) }
	if err := awaits(); err != nil {
		return err
	}
	if report.Refusal != nil {
		p.exclude(report.Topics.Excluded())
		preflight.Tell(p.work.Problems, report.Log[report.StartLog:])
		return report.Refusal
	}
	p.postpone(ctx, report)
	p.apply(ctx, report)
	p.excluded = report.Topics.Excluded()
	return awaits() // brokers or the registry may have refused a sink
}

// begin stores the decisions of a start, such as where partitions begin, for the memberships that follow.
func (p *preparer) begin(report *preflight.Report) {
	if p.work.Origin = report.Origin; p.cfg.backfill {
		p.usable = report.Topics.Usable()
	}
	p.work.Problems.Clear(finding.NoTopic)
	p.work.Problems.Clear(finding.StandingBy)
	p.watch.Filters(report.Filtering)
	maps.DeleteFunc(p.work.Origin.Stops, func(id stream.Partition, _ int64) bool { return !p.work.Topics.Has(id.Topic) })
	for _, sink := range report.Expired {
		p.work.Expired[sink] = true
	}
	for _, shared := range report.Topics.Usable().BySink() {
		for _, name := range p.plan.Sinks(shared[0].Name) {
			if sink := report.Sinks[name]; sink.Oldest != stream.None {
				p.work.WarnOfRetention(name, sink.Oldest)
			}
		}
	}
	p.first, p.prepared, p.began = p.first || report.First, true, cmp.Or(p.began, time.Now())
}

// errNothing ends a run with --until-end that legitimately has nothing to read. It is not reported as a failure.
var errNothing = errors.New("nothing to read")

// awaitsTransient returns an error for as long as a start should wait for topics that failed with the temporary error
// err. usable is the number of other topics that can be read. If there are any, the start waits only for
// Timing.Refusal, and then goes ahead with those. With --until-end, it keeps waiting for errors that resolve by
// themselves.
func (p *preparer) awaitsTransient(err error, usable int) error {
	switch kind := retry.Of(err); {
	case err == nil || usable == 0:
		return err
	case !p.streak.lasts(kind, p.cfg.Timing.Refusal), p.cfg.UntilEnd && kind.Starting == retry.Again:
		return errors.New(err.Error()) // without its kind, so that it never stops the pipeline
	}
	return nil
}

// awaitTopics pauses when no source topic can be read yet. It returns an error if the pipeline should not wait.
func (p *preparer) awaitTopics(ctx context.Context, report *preflight.Report) error {
	switch err := p.excluded.Err(); {
	case err != nil && (p.cfg.UntilEnd || cluster.IsUserError(err)):
		return stream.Stopf("%v", err)
	case p.cfg.UntilEnd && report.Follows:
		p.work.Log.Info("There is nothing to do, because this pipeline reads the results of another one that has written none " +
			"yet.")
		return errNothing
	case p.cfg.backfill:
		return stream.Stopf("no topic matches the source")
	case p.cfg.UntilEnd:
		return monitor.ErrNoTopic
	case err == nil:
		p.watch.Waits(monitor.ErrNoTopicYet)
		p.watch.Pauses(report.NoTopic)
	default:
		p.work.Problems.Clear(finding.NoTopic)
	}
	p.exclude(p.excluded)
	return cluster.Pause(ctx, p.cfg.Timing.Discover)
}

// errUsable ends an attempt when an excluded topic has become usable again, but can only be added by a new start.
var errUsable = errors.New("a source topic can be used again, so the pipeline restarts to include it")

// discover checks the topics that match the source and are not read yet, and adds those that can be used. The next call
// checks the others again.
func (p *preparer) discover(ctx context.Context) (added []string, err error) {
	ctx, report, err := p.checkNewTopics(ctx)
	defer inquiry.End(ctx)
	preflight.Tell(p.work.Problems, report.Log[:report.StartLog])
	if err = cmp.Or(err, report.Refusal); err == nil {
		p.apply(ctx, &report)
	}
	usable := report.Topics.Usable()
	switch {
	case ctx.Err() != nil:
		return nil, nil //nolint:nilerr // the membership ends anyway, and that is no failure
	case err != nil:
		p.work.Problems.Set(finding.DiscoveryFailed, finding.New(finding.DiscoveryFailed,
			"Could not look for new source topics, and will retry: %s",
			words.Stop(err.Error())).With("error", err).
			Do("Fix this cause if it lasts. The topics that are already being read are not affected."))
		return nil, nil
	case slices.ContainsFunc(usable, func(a *preflight.Topic) bool { return a.NeedsStart }):
		return nil, errUsable
	case len(usable) > 0:
		p.add(ctx, &report)
	}
	p.work.Problems.Clear(finding.DiscoveryFailed)
	p.exclude(report.Topics.Excluded())
	p.work.Topics.SetUnused(report.Unused())
	return usable.Names(), nil
}

// exclude reports which topics are not being read, and why.
func (p *preparer) exclude(topics preflight.Topics) {
	err := topics.Err()
	p.watch.LeavesOut(len(topics), err)
	p.unreadTopics.setExcluded(unusable(topics))
}

// unusable returns a finding for each excluded topic. Those that are excluded only because they share a sink with
// another one come last.
func unusable(topics preflight.Topics) []finding.Finding {
	var causes, siblings []finding.Finding
	for _, topic := range topics {
		own := preflight.Topics{topic}.Err()
		reason := cmp.Or(own, topic.Err)
		cause := stream.WithoutTopic(topic.Err, topic.Name)
		f := finding.New(finding.TopicsUnusable, "Topic %s is not being read: %s", topic.Name, words.Stop(cause)).
			On(topic.Name).With("topics", len(topics), "reason", reason).
			Do("Fix this cause, and reading begins by itself. If you do not want the topic, add it to exclude in the source.")
		if own != nil {
			causes = append(causes, f)
		} else {
			siblings = append(siblings, f)
		}
	}
	return append(causes, siblings...)
}

// unread returns the error with which a run with --until-end fails if it had to exclude topics, or nil.
func (p *preparer) unread() error {
	if len(p.excluded) == 0 {
		return nil
	}
	return stream.Stopf("%v. The other topics were processed", p.excluded.Err())
}
