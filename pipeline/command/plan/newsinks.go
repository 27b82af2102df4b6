package plan

import (
	"context"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file finds the sinks that a deploy creates, and those that the brokers would refuse. Startup simply tries. Brokers can
// validate a creation without making it, but that needs the permission to create, which plan may lack. So the usual
// mistakes are found without it.

// addLaterCreations adds what a second stage creates once its first stage has created the topics that it reads. The report
// of startup covers only the topics that exist. It reports whether there is a sink among the additions.
func (w *online) addLaterCreations(v *version, startup preflight.Report) (hasSink bool) {
	if !v.Spec.Sink.Create || startup.Refusal != nil {
		return false
	}
	var names []string
	for _, t := range v.topics {
		if w.listed.Has(t.name) || t.refused {
			continue
		}
		for _, sink := range v.Outputs(t.name) {
			if w.listed.Has(sink) {
				continue
			}
			names = append(names, "topic "+sink)
			if v.Spec.Sink.NeedsRegistry() {
				names = append(names, "schema "+sink+"-value")
			}
		}
	}
	if len(names) == 0 {
		return false
	}
	v.creates = append(v.creates, without(names, v.creates)...)
	return true
}

// checkNewSinks checks versions that have sinks to create.
func (w *online) checkNewSinks(ctx context.Context, versions []*version, reports map[*version]preflight.Report) {
	brokers := sync.OnceValues(func() (int, error) { return w.Cluster().CountBrokers(ctx) })
	var known []string
	for _, v := range versions {
		sink := v.Spec.Sink
		if sink.Replication > 1 {
			if n, err := brokers(); err == nil && n < sink.Replication {
				f := finding.New(finding.SinkInvalid, "The sink cannot be created, because sink.replication is %d, "+
					"but the cluster has %s. Lower the setting, or remove it.", sink.Replication, words.Count(n, "broker"))
				v.findings = append(v.findings, f.At(v.Spec, "sink.replication"))
			}
		}
		if len(sink.Config) > 0 && len(known) == 0 {
			known = w.settingNames(ctx, v)
		}
		if len(known) > 0 {
			v.findings = append(v.findings, v.unknownSettings(known)...)
		}
		if !slices.ContainsFunc(v.findings, isError) {
			v.findings = append(v.findings, w.refusedSinks(ctx, v, reports[v])...)
		}
	}
}

// refusedSinks returns an error if the brokers refuse new sinks with all the settings that a worker would try.
func (w *online) refusedSinks(ctx context.Context, v *version, startup preflight.Report) []finding.Finding {
	missing := slices.DeleteFunc(slices.Concat(v.allSinksOf(v.topics), v.updatesOf(v.topics)), w.listed.Has)
	name, err := preflight.ValidateNewSinks(ctx, w.Cluster(), v.Plan, &startup, missing, cluster.RefusesSetting)
	if err == nil {
		return nil
	}
	f := finding.New(finding.SinkInvalid, "The cluster does not allow topic %s to be created: %s Change the "+
		"sink's config, partitions or replication to what it allows.", name, words.Stop(err.Error()))
	return []finding.Finding{f.At(v.Spec, "sink")}
}

// settingNames returns the settings that topics can have. Brokers list them all for any topic.
func (w *online) settingNames(ctx context.Context, v *version) []string {
	i := slices.IndexFunc(v.topics, func(t *topic) bool { return t.partitions > 0 && !t.refused })
	if i < 0 {
		return nil
	}
	name := v.topics[i].name
	return sortedKeys(w.Cluster().NamedSettings(ctx, []string{name}, nil)[name].Value)
}

// unknownSettings finds the names in sink.config that are not known. Some services accept settings
// that they do not list, so only what looks misspelled is an error.
func (v *version) unknownSettings(known []string) (found []finding.Finding) {
	for _, name := range without(sortedKeys(v.Spec.Sink.Config), known) {
		hint := planner.DidYouMean(name, known)
		f := finding.New(finding.SinkInvalid, "The brokers list no topic setting %s%s, and Kafka does not create a "+
			"topic with an unknown setting. Correct it in sink.config, or remove it.", name, hint)
		if hint == "" {
			f.Severity = finding.Warning
		}
		found = append(found, f.At(v.Spec, "sink.config."+name))
	}
	return found
}
