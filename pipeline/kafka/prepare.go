package kafka

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/broker/inquiry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/retry"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
)

// This file starts a pipeline and discovers new source topics while it runs. Both call preflight.Check, and then apply
// its report.

// prepare checks topics, sinks, schemas and the group's commits before the first record is read, and
// prepares the sinks. It waits until a topic can be used. A start that is refused writes nothing.
func (r *run) prepare(ctx context.Context) error {
	for {
		r.reset()
		ctx := inquiry.With(ctx, r.cfg.takeAnswers())
		report, err := r.check(ctx, nil)
		if err == nil && r.standsBy(ctx, report.Refusal) {
			continue
		}
		preflight.Tell(r.problems, report.Log[:report.StartLog])
		if err = cmp.Or(err, ctx.Err()); err == nil {
			err = r.admit(ctx, &report)
		}
		if err != nil {
			return err
		}
		if len(report.Topics.Usable()) > 0 {
			r.add(ctx, &report)
			r.exclude(r.excluded)
			r.work.Topics.SetUnused(report.Unused())
			r.begin(&report)
			inquiry.End(ctx)
			return nil
		}
		if err := r.awaitTopics(ctx, &report); err != nil {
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
func (r *run) check(ctx context.Context, running *preflight.Running) (preflight.Report, error) {
	known := r.cfg.known(r.plan)
	known.Memory, known.Running, known.Began = r.memory, running, r.began
	known.Joined, known.ReadDenied = r.work.Joined.Load(), r.work.ReadDenied.Load()
	if running == nil { // otherwise a membership is at work, and only a start needs these
		known.Present, known.Committed = r.work.Origin.Present, !r.work.LastCommit.IsZero()
	}
	// A reload can change a first stage and leave this pipeline running.
	if running == nil || !slices.Equal(known.Writers, r.checkedWriters) {
		r.checkedWriters = known.Writers
		r.problems.Set(finding.FieldInUse, preflight.FieldWarnings(r.plan, known.Writers)...)
	}
	return preflight.Check(ctx, r.plan, r.cluster, r.work.Schemas, known)
}

// known returns the settings of the process in the form that preflight.Check needs for a plan.
func (cfg Config) known(plan *planner.Plan) preflight.Known {
	return preflight.Known{
		Group: cfg.groupOf(plan), Writers: cfg.writers(), Log: cfg.logOf(plan),
		Start: cfg.Start, Accept: cfg.Accept, KeepOpen: cfg.KeepOpen, FromSink: cfg.FromSink, UntilEnd: cfg.UntilEnd, Backfill: cfg.backfill,
		Reload:       cfg.checksReload,
		Commands:     cfg.commands(plan),
		Selects:      cfg.selects,
		CompleteFrom: cfg.completeFrom(),
		Limits:       preflight.Limits{ListAge: cfg.Timing.Discover / 4, Registry: cfg.Timing.Transaction, Schema: cfg.Timing.Schema},
	}
}

// completeFrom converts CompleteFrom to nanoseconds since the epoch, as checkpoint.Origin expects it.
func (cfg Config) completeFrom() *int64 {
	if cfg.CompleteFrom == nil {
		return nil
	}
	return new(int64(cfg.CompleteFrom.Sub(time.Unix(0, 0)))) // the difference saturates, so the zero time gives None
}

// logOf returns the logger for a plan's pipeline.
func (cfg Config) logOf(plan *planner.Plan) *slog.Logger {
	return cfg.Log.With("pipeline", plan.Spec.Name)
}

// groupOf returns the consumer group of a plan.
func (cfg Config) groupOf(plan *planner.Plan) string {
	return groupname.Of(cfg.Group, plan.Spec.Identity())
}

// admit acts on the report of the preflight checks, unless they refuse the start or require the pipeline to wait.
func (r *run) admit(ctx context.Context, report *preflight.Report) error {
	awaits := func() error { return r.awaitsTransient(report.Topics.Transient().Err(), len(report.Topics.Usable())) }
	if err := awaits(); err != nil {
		return err
	}
	if report.Refusal != nil {
		r.exclude(report.Topics.Excluded())
		preflight.Tell(r.problems, report.Log[report.StartLog:])
		return report.Refusal
	}
	r.postpone(ctx, report)
	r.apply(ctx, report)
	r.excluded = report.Topics.Excluded()
	return awaits() // brokers or the registry may have refused a sink
}

// begin stores the decisions of a start, such as where partitions begin, for the memberships that follow.
func (r *run) begin(report *preflight.Report) {
	if r.work.Origin = report.Origin; r.cfg.backfill {
		r.usable = report.Topics.Usable()
	}
	r.problems.Clear(finding.NoTopic)
	r.problems.Clear(finding.StandingBy)
	r.watch.filters(report.Filtering)
	maps.DeleteFunc(r.work.Origin.Stops, func(id stream.Partition, _ int64) bool { return !r.work.Topics.Has(id.Topic) })
	for _, sink := range report.Expired {
		r.work.Expired[sink] = true
	}
	for _, shared := range report.Topics.Usable().BySink() {
		for _, name := range r.plan.Sinks(shared[0].Name) {
			if sink := report.Sinks[name]; sink.Oldest != stream.None {
				r.work.WarnOfRetention(name, sink.Oldest)
			}
		}
	}
	r.first, r.prepared, r.began = r.first || report.First, true, cmp.Or(r.began, time.Now())
}

// errNothing ends a run with --until-end that legitimately has nothing to read. It is not reported as a failure.
var errNothing = errors.New("nothing to read")

// awaitsTransient returns an error for as long as a start should wait for topics that failed with the temporary error
// err. usable is the number of other topics that can be read. If there are any, the start waits only for
// Timing.Refusal, and then goes ahead with those. With --until-end, it keeps waiting for errors that resolve by
// themselves.
func (r *run) awaitsTransient(err error, usable int) error {
	switch kind := retry.Of(err); {
	case err == nil || usable == 0:
		return err
	case !r.streak.lasts(kind, r.cfg.Timing.Refusal), r.cfg.UntilEnd && kind.Starting == retry.Again:
		return errors.New(err.Error()) // without its kind, so that it never stops the pipeline
	}
	return nil
}

// awaitTopics pauses when no source topic can be read yet. It returns an error if the pipeline should not wait.
func (r *run) awaitTopics(ctx context.Context, report *preflight.Report) error {
	switch err := r.excluded.Err(); {
	case err != nil && (r.cfg.UntilEnd || cluster.IsUserError(err)):
		return stream.Stopf("%v", err)
	case r.cfg.UntilEnd && report.Follows:
		r.log.Info("There is nothing to do, because this pipeline reads the results of another one that has written none " +
			"yet.")
		return errNothing
	case r.cfg.backfill:
		return stream.Stopf("no topic matches the source")
	case r.cfg.UntilEnd:
		return errNoTopic
	case err == nil:
		r.watch.waits(errNoTopicYet)
		r.watch.pauses(preflight.NoTopic(report))
	default:
		r.problems.Clear(finding.NoTopic)
	}
	r.exclude(r.excluded)
	return cluster.Pause(ctx, r.cfg.Timing.Discover)
}

// These errors say that no topic matches the source. The first stops the pipeline, and with the second it waits.
var (
	errNoTopic    = stream.Stopf("no topic matches the source, and --until-end does not wait for topics to be created")
	errNoTopicYet = errors.New("no topic matches the source yet, and matching topics will be read as soon as they are created")
)

// errUsable ends an attempt when an excluded topic has become usable again, but can only be added by a new start.
var errUsable = errors.New("a source topic can be used again, so the pipeline restarts to include it")

// Discover implements member.Owner. It checks the topics that match the source and are not read yet,
// and adds those that can be used. The next call checks the others again.
func (r *run) Discover(ctx context.Context) (added []string, err error) {
	ctx, report, err := r.checkNewTopics(ctx)
	defer inquiry.End(ctx)
	preflight.Tell(r.problems, report.Log[:report.StartLog])
	if err = cmp.Or(err, report.Refusal); err == nil {
		r.apply(ctx, &report)
	}
	usable := report.Topics.Usable()
	switch {
	case ctx.Err() != nil:
		return nil, nil //nolint:nilerr // the membership ends anyway, and that is no failure
	case err != nil:
		r.problems.Set(finding.DiscoveryFailed, finding.New(finding.DiscoveryFailed,
			"Could not look for new source topics, and will retry: %s",
			words.Stop(err.Error())).With("error", err).
			Do("Fix this cause if it lasts. The topics that are already being read are not affected."))
		return nil, nil
	case slices.ContainsFunc(usable, func(a *preflight.Topic) bool { return a.NeedsStart }):
		return nil, errUsable
	case len(usable) > 0:
		r.add(ctx, &report)
	}
	r.problems.Clear(finding.DiscoveryFailed)
	r.exclude(report.Topics.Excluded())
	r.work.Topics.SetUnused(report.Unused())
	return usable.Names(), nil
}

// Excludes implements member.Owner.
func (r *run) Excludes(topic string) bool { return r.excluded.Has(topic) }

// exclude reports which topics are not being read, and why.
func (r *run) exclude(topics preflight.Topics) {
	err := topics.Err()
	r.watch.leavesOut(len(topics), err)
	r.problems.Set(finding.TopicsUnusable, unusable(topics)...)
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
func (r *run) unread() error {
	if len(r.excluded) == 0 {
		return nil
	}
	return stream.Stopf("%v. The other topics were processed", r.excluded.Err())
}
