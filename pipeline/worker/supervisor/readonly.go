package supervisor

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// This file prepares the dry runs of audit and explain. It runs the checks of a backfill, and applies nothing.

// DrySource prepares one window size of a pipeline, as bySize returns it. The error is a backfill.NoWindow if the pipeline
// has run, but has not created the topics for these results.
func (in *Inspector) DrySource(ctx context.Context, live *planner.Plan) (src backfill.DrySource, err error) {
	plan := backfill.DryPlanOf(live)
	isLive := func(p *planner.Plan) bool {
		return p.Spec.Name == live.Spec.Name && p.Spec.Sink.Topic == live.Spec.Sink.Topic
	}
	cfg := in.Config
	cfg.Writers = append(slices.DeleteFunc(bySize(cfg.Writers), isLive), plan)
	cfg.UntilEnd = true
	cfg.backfill = true

	clients, err := cfg.registries(plan)
	if err != nil {
		return src, err
	}
	src.Live = live
	src.Source = backfill.Source{Plan: plan, Known: cfg.known(plan), Cluster: in.Cluster(), Schemas: clients.schemas(plan)}
	src.FirstStages = cfg.firstStagesOf(plan)
	if src.Topics, src.Unwritten, err = checkedTopics(ctx, src.Source); err != nil {
		return src, err
	}
	// A sink that is JSON now may still have results in Avro.
	if src.StoredSchemas, err = cfg.Registry(cfg.Registries[spec.SinkRegistry] != "", spec.SinkRegistry); err != nil {
		return src, err
	}

	src.ComputedSchemas = localrun.NewRegistry().Client
	src.Serde = records.New(plan, clients.source, src.ComputedSchemas, slog.New(slog.DiscardHandler))
	src.Serde.PlainKeys = clients.keys
	src.Serde.Count = in.Cluster().CountPartitions
	for _, topic := range src.Topics {
		if err := topic.Teach(src.Serde); err != nil {
			return src, err
		}
	}
	return src, nil
}

// LoadedSizes returns one plan for each window size of the loaded pipelines, in the order in which they can be computed.
func (in *Inspector) LoadedSizes() []*planner.Plan { return inStages(bySize(in.Config.Writers)) }

// checkedTopics returns the source topics of a pipeline that has run, and apart from them those that are
// DrySource.Unwritten. It fails unless all of them can be read.
func checkedTopics(ctx context.Context, src backfill.Source) (topics, unwritten preflight.Topics, err error) {
	report, err := preflight.Check(ctx, src.Plan, src.Cluster, src.Schemas, src.Known)
	if err := cmp.Or(err, report.Refusal, report.Topics.Excluded().Err()); err != nil {
		return nil, nil, err
	}
	// The check takes a sink of an earlier stage that Kafka hides from us for one that has not been created yet.
	_, denied := src.Cluster.Missing(ctx, src.Plan.Exact())
	for _, name := range src.Plan.Exact() {
		if err := denied[name]; err != nil && src.Known.IsSelected(src.Plan, name) {
			return nil, nil, err
		}
	}
	if len(report.Topics) == 0 && src.Known.Selects != nil {
		return nil, nil, stream.Stopf("the selected topics do not exist, or are not sources of the pipeline. `%s` lists its topics",
			src.Known.Commands.Plan())
	}
	if len(report.Topics) == 0 {
		return nil, nil, stream.Stopf("no topic matches the source")
	}
	commits, err := src.Cluster.Commits(ctx, src.Known.Group)
	if err != nil {
		return nil, nil, err
	}
	isCommitted := func(topic *preflight.Topic) bool { return slices.ContainsFunc(topic.Partitions, commits.Has) }
	hasReadOthers := src.Known.Selects != nil && len(commits) > 0
	if !slices.ContainsFunc(report.Topics, isCommitted) && !hasReadOthers {
		return nil, nil, stream.Stopf("the consumer group %s has no offsets for the source, so it is not known which windows are "+
			"closed. Check that --group is the same as for the workers, and that the pipeline has run", src.Known.Group)
	}
	missing := slices.Clone(report.Create)
	topics = report.Topics
	for _, shared := range report.Topics.BySink() {
		sink := shared[0].Sink
		if slices.Contains(missing, sink) && !slices.ContainsFunc(shared, isCommitted) {
			unwritten = append(unwritten, shared...)
			topics = slices.DeleteFunc(slices.Clone(topics), func(topic *preflight.Topic) bool { return topic.Sink == sink })
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == sink || name == src.Plan.Spec.Updates.TopicOf(sink) })
		}
	}
	if len(topics) == 0 {
		missing = report.Create
	}
	if len(missing) > 0 {
		return nil, nil, backfill.NotWritten(missing)
	}
	return topics, unwritten, nil
}
