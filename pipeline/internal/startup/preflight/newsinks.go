package preflight

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file chooses the settings of new sinks. A worker creates them with these, and plan and reloads check the same ones.

// SinkConfigsToTry returns the topic configs to try for the new sinks of one window size, the best first. aggrun adds a
// longer retention to sink.config, and lifts the limit on the age of timestamps. A topic policy of the cluster may forbid
// either or both, so the later entries do without them.
func SinkConfigsToTry(ctx context.Context, brokers Cluster, p spec.Pipeline, names []string) ([]map[string]string, error) {
	defaults, err := defaultSettings(ctx, brokers, p.Sink, names)
	if err != nil {
		return nil, err
	}
	withRetention := NewSinkConfig(p, defaults[cluster.RetentionMS])
	var all []map[string]string
	for _, lifted := range []map[string]string{LiftedLimits(p.Sink, defaults), nil} {
		for _, base := range []map[string]string{withRetention, p.Sink.Config} {
			config := map[string]string{}
			maps.Copy(config, base)
			maps.Copy(config, lifted)
			if !slices.ContainsFunc(all, func(other map[string]string) bool { return maps.Equal(other, config) }) {
				all = append(all, config)
			}
		}
	}
	return all, nil
}

// defaultSettings returns the settings that new sinks would get from the broker's defaults and sink.config, as far as
// the broker reports them when it validates a creation. Unlike reading the broker's configuration, that needs no
// permission beyond those for the sink. All sinks get the same settings, so one answer is enough. It tries several names
// so that a problem with the first sink does not hold up the others.
func defaultSettings(ctx context.Context, brokers Cluster, sink spec.Sink, names []string) (map[string]string, error) {
	const mostValidated = 3
	var failure error
	for _, name := range names[:min(len(names), mostValidated)] {
		settings, err := brokers.ValidateCreation(ctx, name, cluster.NewTopic(sink.Partitions, sink.Replication, sink.Config))
		if err == nil && !kerr.IsRetriable(settings.Err) { // Other errors are reported by the real creation.
			return settings.Value, nil
		}
		failure = cluster.Denied(cmp.Or(err, settings.Err), "create topic "+name)
	}
	return nil, failure
}

// ValidateNewSinks returns one of some missing sinks that a worker would fail to create, with an error that isRefusal
// accepts. The sinks of a window size are alike, so it asks only about one sink and one updates topic of each.
func ValidateNewSinks(
	ctx context.Context, brokers Cluster, plan *planner.Plan, missing []string, isRefusal func(error) bool,
) (string, error) {
	type kind struct {
		size      *planner.Plan
		isUpdates bool
	}
	asked := map[kind]bool{}
	for _, name := range missing {
		k := kind{plan.SizeOf(name), plan.WritesUpdates(name)}
		if asked[k] {
			continue
		}
		asked[k] = true
		if err := validateNewSink(ctx, brokers, k.size.Spec, name); isRefusal(err) {
			return name, err
		}
	}
	return "", nil
}

func validateNewSink(ctx context.Context, brokers Cluster, p spec.Pipeline, name string) error {
	configs, err := SinkConfigsToTry(ctx, brokers, p, []string{name})
	for _, config := range configs {
		settings, requestErr := brokers.ValidateCreation(ctx, name, cluster.NewTopic(p.Sink.Partitions, p.Sink.Replication, config))
		err = cmp.Or(requestErr, settings.Err)
		if !cluster.RefusesSetting(err) {
			break
		}
	}
	return err
}
