package supervisor

import (
	"context"
	"errors"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/exporter"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file runs the export of a pipeline beside its attempts. The two share only the list of sinks, so neither can hold
// the other up.

// attemptsWithExport is like attempts, and also runs the pipeline's export if it has one. With --until-end, it returns
// only once the tables have all results.
func (r *run) attemptsWithExport(ctx context.Context, stops func(error)) error {
	isEnabled := r.plan.Spec.Export.Enabled()
	r.watch.Exports(isEnabled)
	if !isEnabled {
		return r.attempts(ctx, stops)
	}
	var err error
	if r.exporter, err = r.newExporter(); err != nil {
		return err
	}
	err = r.attemptsBesideExport(ctx, stops)
	if r.cfg.UntilEnd && ctx.Err() == nil {
		// A pipeline that has stopped has still committed some results, and these are exported too.
		if exportErr := r.exporter.Finish(ctx); exportErr != nil && (err == nil || errors.Is(err, errNothing)) {
			return exportErr
		}
	}
	return err
}

func (r *run) attemptsBesideExport(ctx context.Context, stops func(error)) error {
	exportCtx, cancel := context.WithCancel(ctx)
	var export guard.Group
	defer export.Wait()
	defer cancel()
	export.Go(func() { r.exporter.Run(exportCtx) })
	return r.attempts(ctx, stops)
}

func (r *run) newExporter() (*exporter.Exporter, error) {
	cfg := r.cfg
	// A sink that is JSON now may still have results in Avro.
	sinkRegistry, err := cfg.Registry(cfg.Registries[spec.SinkRegistry] != "", spec.SinkRegistry)
	if err != nil {
		return nil, err
	}
	return exporter.New(exporter.Config{
		Plan:    r.plan,
		Group:   groupname.OfExport(r.work.Group),
		Loaded:  cfg.Loaded,
		Options: append([]kgo.Opt{kgo.SeedBrokers(cfg.Brokers...)}, cfg.Options...),
		Timing: exporter.Timing{
			Session: cfg.Timing.Session, Heartbeat: cfg.Timing.Heartbeat, Rebalance: cfg.Timing.Rebalance,
			Discover: cfg.Timing.Discover, Refusal: cfg.Timing.Refusal, MetadataMin: cfg.Timing.MetadataMin,
		},
		Cluster:  r.work.Cluster,
		Registry: sinkRegistry,
		Shared:   &cfg.common.exports,
		Problems: r.work.Problems,
		Commands: cfg.Commands(r.plan),
		Log:      r.work.Log,
		Publish:  r.watch.Exported,
	}), nil
}

// export hands the sinks of some source topics to the export, with what the topics' schemas say about the results.
func (r *run) export(topics preflight.Topics) {
	if r.exporter == nil {
		return
	}
	outputs := map[string]*stream.Output{}
	for _, shared := range topics.BySink() {
		topic := shared[0].Name
		outputs[topic], _ = r.work.Serde.Output(topic) // The checks have refused topics whose names clash.
	}
	r.exporter.Add(outputs)
}
