package plan

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file finds changes of where results go, of their format, and of what one result stands for.

const keepApart = "To keep them apart, add a second pipeline with its own sink."

// sinksOf returns the sinks of some topics, sorted.
func (v *version) sinksOf(topics []*topic) (sinks []string) {
	for _, t := range topics {
		sinks = append(sinks, v.sinkOf(t))
	}
	return sorted(sinks)
}

// keptSinks returns the sinks into which both versions aggregate the same topic.
func (v *version) keptSinks(old *version) []string {
	return v.sinksOf(slices.DeleteFunc(slices.Clone(v.topics), func(t *topic) bool { return !old.reads(t) || old.sinkOf(t) != v.sinkOf(t) }))
}

// checkSinks reports topics whose results move, and returns the sinks that both versions write.
func (c *change) checkSinks() (kept []string) {
	moved := slices.DeleteFunc(slices.Clone(c.next.topics), func(t *topic) bool { return !c.base.reads(t) || c.base.sinkOf(t) == c.next.sinkOf(t) })
	if moved = realOnes(moved); len(moved) > 0 {
		c.report(finding.New(finding.SinkChanged, "Pipeline %s will write to %s instead of %s. "+
			"Switch its consumers to the new topic. Earlier results are not copied.",
			c.name(), list(c.next.sinksOf(moved)), list(c.base.sinksOf(moved))), "sink.topic")
	}
	all := c.next.sinksOf(realOnes(c.next.topics))
	return without(all, without(all, slices.Concat(c.base.sinks(), c.next.keptSinks(c.base))))
}

// checkDeadLetters reports that they move. If the id changes, the default topic does, and that is reported.
func (c *change) checkDeadLetters() {
	old, next := c.base.DeadLetter(), c.next.DeadLetter()
	if old != next && c.base.id() == c.next.id() && preflight.HasDeadLetters(c.base.Spec) && preflight.HasDeadLetters(c.next.Spec) {
		c.report(finding.New(finding.DeadLettersMoved, "Pipeline %s will write dead letters to %s. "+
			"Consumers of %s will get no more of them.", c.name(), next, old), "dead_letter_topic")
	}
}

// realOnes leaves out the patterns that match one of the other topics.
func realOnes(topics []*topic) []*topic {
	return slices.DeleteFunc(slices.Clone(topics), func(pattern *topic) bool {
		return pattern.pattern && slices.ContainsFunc(topics, func(t *topic) bool {
			return t.known() && t.source == pattern.source && (isRegex(pattern.name) || stream.GlobMatches(pattern.name, t.name))
		})
	})
}

func (c *change) checkFormat(sinks []string) {
	old, next := c.base.Spec.Sink, c.next.Spec.Sink
	switch {
	case specfields.FormatText(old.Format) != specfields.FormatText(next.Format):
		c.reportFormat(sinks, old.Format)
	case next.Format == spec.FormatInflux && old.Name != next.Name:
		c.report(finding.New(finding.SchemaChanged, "The measurement of the results in %s changes from %s to %s. "+
			"Update the queries that depend on it.",
			sinks[0], cmp.Or(old.Name, sinks[0]), cmp.Or(next.Name, sinks[0])), "sink.name")
	case !next.NeedsRegistry():
	case old.Nulls != next.Nulls:
		c.reportNulls(sinks)
	case recordName(old, sinks[0]) != recordName(next, sinks[0]):
		c.reportRecordName(sinks, recordName(old, sinks[0]))
	}
}

func (c *change) reportFormat(sinks []string, old spec.Format) {
	both := formats.Of(old).Title + " and " + formats.Of(c.next.Spec.Sink.Format).Title
	c.report(finding.New(finding.FormatChanged, "The results in %s will be a mix of %s, and consumers of the old "+
		"format will fail. %s", list(sinks), both, keepApart), "sink.format")
}

func (c *change) reportNulls(sinks []string) {
	change := "null instead of NaN"
	if c.next.Spec.Sink.Nulls == spec.NullsNaN {
		change = "NaN instead of null"
	}
	c.report(finding.New(finding.SchemaChanged, "A missing value in %s will be %s. Check that the consumers can handle that.",
		list(sinks), change), "sink.nulls")
}

func (c *change) reportRecordName(sinks []string, old string) {
	path := "sink.name"
	if !c.next.hasSetting(path) {
		path = "sink.namespace"
	}
	c.report(finding.New(finding.SchemaChanged, "The Avro name of the results in %s changes from %s to %s. "+
		"Check the generated classes and Telegraf measurements that depend on it.",
		sinks[0], old, recordName(c.next.Spec.Sink, sinks[0])), path)
}

// recordName is the full Avro name of the results in a topic.
func recordName(s spec.Sink, topic string) string {
	name := cmp.Or(s.Name, stream.AvroName(topic))
	if s.Namespace == "" {
		return name
	}
	return s.Namespace + "." + name
}

func (c *change) checkWindows(sinks []string) {
	old, next := c.base.Spec, c.next.Spec
	if was := windowText(old.Window); was != windowText(next.Window) {
		c.reportWindow(sinks, "windows of "+was)
	}
	if !slices.Equal(old.Keys(), next.Keys()) || groupsText(old) != groupsText(next) {
		c.reportGroups(sinks, groupsText(old))
	}
}

func (c *change) reportWindow(sinks []string, old string) {
	c.report(finding.New(finding.WindowChanged, "The window is changing, so %s will hold %s and windows of %s. %s",
		list(sinks), old, windowText(c.next.Spec.Window), keepApart), "window.size")
}

func (c *change) reportGroups(sinks []string, old string) {
	path := "group_by"
	if c.next.hasSetting("without") && (!c.next.hasSetting(path) || c.base != nil && !slices.Equal(c.base.Spec.Without, c.next.Spec.Without)) {
		path = "without"
	}
	c.report(finding.New(finding.GroupsChanged, "The grouping in %s changes from %s to %s, so results will have "+
		"different keys. %s", list(sinks), old, groupsText(c.next.Spec), keepApart), path)
}

func groupsText(p spec.Pipeline) string {
	text := "one result for each window"
	if len(p.Keys()) > 0 {
		text += " and " + specfields.Sequence(p.Keys())
	}
	if len(p.Without) > 0 {
		text += " without " + specfields.Sequence(p.Without)
	}
	return text
}
