package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// This file finds settings that have no effect. Those that a spec must not have are refused when it
// is loaded.

// moot is a setting that has no effect under a condition.
type moot struct {
	path string
	when bool
	why  string
}

// ignoredSettings finds those that the rest of the spec makes moot.
func (v *version) ignoredSettings() (found []finding.Finding) {
	const noOperations, noCreate = "it applies only to operations", "it applies only to topics that aggrun creates, and sink.create is false"
	p, plan := v.Spec, planner.Open(v.Plan)
	bare := len(p.Operations) == 0
	all := []moot{
		{"max_groups", plan.Keys == 0, "it needs group_by"},
		{"min_sample_size", bare, noOperations},
		{"small_sample", bare, noOperations},
		{"sink.fields", bare, noOperations},
		{"max_samples", !v.keepsSamples(), "it applies only to exact quantiles, counters and gauges"},
		{"dead_letter_topic", !v.hasDeadLetters(), "neither on_error nor late is dead_letter"},
		{"updates.every", !slices.ContainsFunc(v.Sizes(), hasPartials), "only windows that are longer than this " +
			"interval get partial results"},
		{"sink.partitions", !p.Sink.Create, noCreate},
		{"sink.replication", !p.Sink.Create, noCreate},
		{"sink.config", !p.Sink.Create, noCreate},
	}
	for _, s := range plan.Sources {
		all = append(all,
			moot{s.Spec.Path + ".fields", bare, noOperations},
			moot{s.Spec.Path + ".exclude_fields", bare, noOperations},
			moot{s.Spec.Path + ".key", !s.ReadsKey(), "nothing reads $key"},
			moot{s.Spec.Path + ".registry", !s.Spec.NeedsRegistry() && !s.ReadsKey(), "the format of the source " +
				"needs no registry"})
	}
	for _, m := range all {
		if m.when && v.hasSetting(m.path) {
			found = append(found, v.ignored(m.path, "%s. Remove it.", m.why).Advising(p.Advise(advice.Remove(m.path))))
		}
	}
	return found
}

func hasPartials(size *planner.Plan) bool { return planner.Open(size).PartialEvery() > 0 }

// keepsSamples reports whether max_samples limits anything.
func (v *version) keepsSamples() bool {
	plan := planner.Open(v.Plan)
	return plan.ExactQuantiles() != "" || plan.Carries || plan.LongestWithin() > 0
}

func (v *version) ignored(path, format string, args ...any) finding.Finding {
	return finding.New(finding.SettingIgnored, "The setting %s has no effect: %s", path, fmt.Sprintf(format, args...)).At(v.Spec, path)
}

const onlyAtCreation = "aggrun does not alter topics"

// ignoredStart reports the start of a pipeline that has offsets, unless startup does.
func (v *version) ignoredStart(severity finding.Severity) []finding.Finding {
	if slices.ContainsFunc(v.findings, func(f finding.Finding) bool { return f.Code == finding.StartIgnored }) {
		return nil
	}
	const why = "The setting start has no effect, because pipeline %s has offsets and continues from them. " +
		"To recompute from that time, add a pipeline with its own sink."
	return []finding.Finding{as(severity, finding.New(finding.StartIgnored, why, v.Spec.Name).At(v.Spec, "start"))}
}

// ignoredAtSinks finds settings for the creation of a topic that differ from those of sinks that exist.
func (v *version) ignoredAtSinks() (found []finding.Finding) {
	sink := v.Spec.Sink
	differs := func(path, wanted string, has func(sinkState) string) {
		others := slices.DeleteFunc(slices.Sorted(maps.Keys(v.existing)), func(name string) bool { return has(v.existing[name]) == wanted })
		if sink.Create && len(others) > 0 && v.hasSetting(path) {
			found = append(found, v.ignored(path, "it is %s, but topic %s already exists with %s, and %s. "+
				"Alter the topic with Kafka's tools.", wanted, others[0], shown(has(v.existing[others[0]])), onlyAtCreation).On(others[0]))
		}
	}
	differs("sink.partitions", fmt.Sprint(sink.Partitions), func(s sinkState) string { return fmt.Sprint(s.partitions) })
	if sink.Replication > 0 {
		differs("sink.replication", fmt.Sprint(sink.Replication), func(s sinkState) string { return fmt.Sprint(s.replication) })
	}
	for key, value := range sink.Config {
		differs("sink.config."+key, value, func(s sinkState) string { return s.config[key] })
	}
	return found
}

// checkIgnoredChanges finds changed settings that count only when a pipeline or a sink is new.
// Online, ignoredAtSinks compares with the sinks themselves.
func (c *change) checkIgnoredChanges() {
	old, next := c.base, c.next
	if specfields.StartText(old.Spec.Start) != specfields.StartText(next.Spec.Start) && next.hasSetting("start") && old.id() == next.id() && (c.Offline || next.deployed != nil) {
		c.findings = append(c.findings, next.ignoredStart(finding.Warning)...)
	}
	sinks := next.keptSinks(old)
	if !c.Offline || len(sinks) == 0 || !next.Spec.Sink.Create {
		return
	}
	for _, f := range c.fields {
		if slices.Contains([]string{"sink.config", "sink.partitions", "sink.replication"}, f.Field.Path) && next.hasSetting(f.Path) {
			c.findings = append(c.findings, next.ignored(f.Path, "topic %s already exists if the base is deployed, "+
				"and %s. Alter the topic with Kafka's tools.", sinks[0], onlyAtCreation))
		}
	}
}
