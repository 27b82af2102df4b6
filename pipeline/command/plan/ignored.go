package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file finds settings that have no effect because the pipeline or its sink already exists.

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
			found = append(found, preflight.Ignored(v.Spec, path, "it is %s, but topic %s already exists with %s, and %s. "+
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
			c.findings = append(c.findings, preflight.Ignored(next.Spec, f.Path, "topic %s already exists if the base is deployed, "+
				"and %s. Alter the topic with Kafka's tools.", sinks[0], onlyAtCreation))
		}
	}
}
