package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file chooses the settings of new sinks. A worker creates them with these, and plan and reloads check the same ones.

// SinkTemplate is one choice of settings for new sinks.
type SinkTemplate struct {
	Replication int // -1 for the broker's default
	Config      map[string]string
	LessDurable bool // it lacks replicas or retention that the sources ask for
}

// SinkTemplatesToTry returns the settings to try for new sinks of one window size, the best first. aggrun adds replicas
// and a longer retention to those in the spec, and lifts the limit on the age of timestamps. A topic policy of the
// cluster may forbid any of these, so the later entries do without them.
func SinkTemplatesToTry(ctx context.Context, brokers Cluster, p spec.Pipeline, d Durability, names []string) ([]SinkTemplate, error) {
	defaults, err := defaultSettings(ctx, brokers, p.Sink, names)
	if err != nil {
		return nil, err
	}
	replications := replicationsAbove(defaults, p.Sink.Replication, d.replicas)
	usual := defaults.Value[cluster.RetentionMS]
	likeSources := NewSinkConfig(p, usual, d)
	forHistory := NewSinkConfig(p, usual, Durability{usual: d.usual, history: d.history})
	forWindow := NewSinkConfig(p, usual, Durability{usual: d.usual})
	var configs []map[string]string
	for _, lifted := range []map[string]string{LiftedLimits(p.Sink, defaults.Value), nil} {
		for _, base := range []map[string]string{likeSources, forHistory, forWindow, p.Sink.Config} {
			config := map[string]string{}
			maps.Copy(config, base)
			maps.Copy(config, lifted)
			if !slices.ContainsFunc(configs, func(other map[string]string) bool { return maps.Equal(other, config) }) {
				configs = append(configs, config)
			}
		}
	}
	var all []SinkTemplate
	asked := likeSources[cluster.RetentionMS]
	sourcesAskForRetention := asked != forWindow[cluster.RetentionMS]
	for _, replication := range replications {
		for _, config := range configs {
			lacksRetention := sourcesAskForRetention && config[cluster.RetentionMS] != asked
			lacksReplicas := replication != replications[0]
			all = append(all, SinkTemplate{Replication: replication, Config: config, LessDurable: lacksRetention || lacksReplicas})
		}
	}
	return all, nil
}

// TryReplications calls create with the replication factors for a new state or dead-letter topic, the best first, until the
// brokers accept one. They follow the rule for sinks. asked is like sink.replication, and ofSources is the result of
// MostReplicas. It returns the last answer, and a warning if that is not for the best factor.
func TryReplications(
	ctx context.Context, brokers Cluster, name string, asked, ofSources int, create func(replication int) cluster.Settings,
) (answer cluster.Settings, warnings []finding.Finding) {
	replications := []int{asked}
	if asked < 1 && ofSources > 1 {
		defaults, err := defaultSettings(ctx, brokers, spec.Sink{Partitions: 1, Replication: asked}, []string{name})
		if err != nil {
			return cluster.Settings{Err: err}, nil
		}
		replications = replicationsAbove(defaults, asked, ofSources)
	}
	for _, replication := range replications {
		refusal := answer.Err
		answer = create(replication)
		if answer.Err == nil && refusal != nil {
			warnings = append(warnings, LessDurable(name, fmt.Sprint("replication ", replications[0]), refusal))
		}
		if !RefusesTemplate(answer.Err) {
			break
		}
	}
	return answer, warnings
}

// LessDurable returns the warning of a topic that was created after the cluster had refused the wanted settings.
func LessDurable(name, wanted string, refusal error) finding.Finding {
	f := finding.New(finding.SinkInvalid, "Topic %s is less durable than its sources, because the cluster has refused to "+
		"create it with %s. Raise these settings as far as the cluster allows.", name, wanted)
	f.Severity = finding.Warning
	return f.Titled("A new topic is less durable than its sources").On(name).With("sink", name, "error", refusal)
}

// replicationsAbove counts down from the replication factor of the sources to the one that the spec asks for. If that is
// -1, it stands for the brokers' default.
func replicationsAbove(defaults cluster.Settings, asked, ofSources int) (replications []int) {
	for replicas := ofSources; asked < 1 && replicas > max(defaults.Replicas, 1); replicas-- {
		replications = append(replications, replicas)
	}
	return append(replications, asked)
}

// RefusesTemplate reports whether the brokers may accept another SinkTemplate after an error.
func RefusesTemplate(err error) bool {
	return cluster.RefusesSetting(err) || errors.Is(err, kerr.InvalidReplicationFactor)
}

// DescribeNewSink says which retention and replication a worker will ask for. It needs no permission to create topics.
func DescribeNewSink(p spec.Pipeline, d Durability) string {
	values := map[string]string{cluster.RetentionMS: cmp.Or(d.usual, kafkaRetention)}
	maps.Copy(values, NewSinkConfig(p, "", d))
	retention := "unlimited retention"
	if kept, limited := (cluster.Settings{Value: values}).Retention(); limited {
		retention = "retention " + roughly(kept)
	}
	if p.Sink.Replication > 0 {
		return fmt.Sprintf("%s, replication %d", retention, p.Sink.Replication)
	}
	return fmt.Sprintf("%s, replication at least %d", retention, max(d.replicas, 1))
}

// defaultSettings returns the settings that new sinks would get from the broker's defaults and sink.config, as far as
// the broker reports them when it validates a creation. Unlike reading the broker's configuration, that needs no
// permission beyond those for the sink. All sinks get the same settings, so one answer is enough. It tries several names
// so that a problem with the first sink does not hold up the others.
func defaultSettings(ctx context.Context, brokers Cluster, sink spec.Sink, names []string) (cluster.Settings, error) {
	const mostValidated = 3
	var failure error
	for _, name := range names[:min(len(names), mostValidated)] {
		settings, err := brokers.ValidateCreation(ctx, name, cluster.NewTopic(sink.Partitions, sink.Replication, sink.Config))
		if err == nil && !kerr.IsRetriable(settings.Err) { // Other errors are reported by the real creation.
			return settings, nil
		}
		failure = cluster.Denied(cmp.Or(err, settings.Err), "create topic "+name)
	}
	return cluster.Settings{}, failure
}

// ValidateNewSinks returns one of some missing sinks that a worker would fail to create, with an error that isRefusal
// accepts. The sinks of a window size are alike, so it asks only about one sink and one updates topic of each.
// report is that of the plan's start.
func ValidateNewSinks(
	ctx context.Context, brokers Cluster, plan *planner.Plan, report *Report, missing []string, isRefusal func(error) bool,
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
		if err := validateNewSink(ctx, brokers, k.size.Spec, report.DurabilityOf(name), name); isRefusal(err) {
			return name, err
		}
	}
	return "", nil
}

func validateNewSink(ctx context.Context, brokers Cluster, p spec.Pipeline, d Durability, name string) error {
	templates, err := SinkTemplatesToTry(ctx, brokers, p, d, []string{name})
	for _, t := range templates {
		settings, requestErr := brokers.ValidateCreation(ctx, name, cluster.NewTopic(p.Sink.Partitions, t.Replication, t.Config))
		err = cmp.Or(requestErr, settings.Err)
		if !RefusesTemplate(err) {
			break
		}
	}
	return err
}
