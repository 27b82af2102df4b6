package plan

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/aggrun/aggrun/spec"
)

// This file says in words what a deploy does to a pipeline.

func (c *change) describe(harmless []openwindows.Cost) {
	switch c.entry.Action {
	case Add:
		c.entry.Summary = "new; " + c.startText()
		c.describeNew()
	case Change:
		c.entry.Summary = c.changeText()
		for _, k := range harmless {
			c.detail("open windows", "%s", k.Text)
		}
	}
	if len(c.next.creates) > 0 && c.entry.Action != Keep {
		c.detail("creates", "%s", list(c.next.creates))
		var sinks []string
		for _, settings := range sortedKeys(c.next.newSinks) {
			sinks = append(sinks, words.List(c.next.newSinks[settings], 3)+" ("+settings+")")
		}
		if len(sinks) > 0 {
			c.detail("new sinks", "%s", list(sinks))
		}
	}
	c.describeSample()
}

func (c *change) changeText() string {
	renamed := c.base != nil && c.base.id() != c.next.id()
	switch {
	case renamed && slices.ContainsFunc(c.next.findings, isError):
		return "renamed; startup would refuse it"
	case renamed:
		return "renamed; starts over"
	case !c.Offline && c.next.deployed == nil:
		return "changed, and not deployed yet; " + c.startText()
	case c.next.has(finding.StandingBy):
		return "changed; stands by, and does not take over"
	case slices.ContainsFunc(c.next.findings, isError) || c.has(finding.TakeoverRefused) || c.has(finding.SinkIncompatible):
		return "changed; startup would refuse it"
	case c.next.has(finding.NoTopic):
		return "changed; waits for a topic before it takes over"
	case c.otherSchemas && len(c.fields) == 0:
		return "the schemas of its topics change"
	case c.changesOnlyRollups():
		return "changed in its rollups; the other window sizes are not affected"
	case c.keepsResults() && slices.ContainsFunc(c.fields, changesOnlyWarnings):
		return "changed; values stay the same"
	case c.keepsResults():
		return "changed; results stay the same"
	}
	return "changed; applies to results written after the deployment"
}

// keepsResults reports whether the next version is known to write what the base does. A hash in the fingerprint
// is more exact than the effect of a field: that of max_groups, for one, stays the same without group_by.
func (c *change) keepsResults() bool {
	unhashed := slices.DeleteFunc(slices.Clone(c.fields), func(f specfields.Change) bool { return f.Field.Hash != "" })
	return c.base != nil && !c.otherSchemas && c.base.Fingerprint == c.next.Fingerprint &&
		c.base.graceInForce(c.base.Spec.Window) == c.next.graceInForce(c.next.Spec.Window) && // The default has the hash of 1s.
		specfields.Largest(unhashed) < specfields.Results && !slices.ContainsFunc(c.findings, hasEffect)
}

func changesOnlyWarnings(f specfields.Change) bool { return f.Field.ChangesOnlyWarnings() }

func hasEffect(f finding.Finding) bool {
	return f.Code != finding.SettingIgnored && f.Code != finding.DeadLettersMoved && f.Code != finding.UpdatesStopped
}

func isError(f finding.Finding) bool { return f.Severity == finding.Error }

func (c *change) startText() string {
	switch start := c.next.Spec.Start; {
	case slices.ContainsFunc(c.next.findings, isError):
		return "startup would refuse it"
	case c.next.deployed != nil:
		return "continues from the offsets of its group"
	case start.Kind == spec.StartLatest:
		return "starts with the next complete window"
	case start.Kind != spec.StartEarliest:
		return "starts at " + specfields.StartText(start)
	case c.Offline:
		return "starts at the earliest record"
	}
	var records int64
	for _, t := range c.next.topics {
		records += t.records
	}
	return "starts at the earliest record, with " + about(records) + " to read"
}

func (c *change) describeNew() {
	v := c.next
	var reads, fields []string
	for _, t := range realOnes(v.topics) {
		reads = append(reads, t.name+v.topicText(t))
	}
	topics := v.bySink()
	for _, sink := range sortedKeys(topics) {
		_, columns, _ := v.output(topics[sink], v)
		fields = append(fields, columnNames(columns)...)
	}
	for _, d := range []struct{ path, value string }{{"reads", list(reads)}, {"window", windowText(v.Spec.Window)}, {"rollups", list(rollupNames(v.Spec))},
		{"results", list(without(fields, nil))}, {"writes", list(v.allSinksOf(realOnes(v.topics)))}, {"updates", list(v.updatesOf(realOnes(v.topics)))},
		{"exports", exportsText(v)}} {
		if d.value != "" {
			c.detail(d.path, "%s", d.value)
		}
	}
}

func exportsText(v *version) string {
	if !v.Spec.Export.Enabled() {
		return ""
	}
	return "to " + targetText(v)
}

// topicText describes a topic, if the pipeline has few and something is known.
func (v *version) topicText(t *topic) string {
	if len(v.topics) > 2 || t.partitions == 0 {
		return ""
	}
	format := formats.Of(v.Spec.Sources[t.source].Format).Title
	if len(t.types) > 0 {
		format = formats.OfSchema(t.types[0]).Title
	}
	text := format + ", " + words.Count(t.partitions, "partition")
	switch {
	case t.rate >= 10:
		text += fmt.Sprintf(", %.0f records/s", t.rate)
	case t.rate >= .01:
		text += fmt.Sprintf(", %.2g records/s", t.rate)
	case t.rate > 0:
		text += ", under 0.01 records/s"
	}
	return " (" + text + ")"
}
