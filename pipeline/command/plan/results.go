package plan

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file compares the fields of results with those of the base.

// both is a field that results have in the base and in the next version.
type both struct{ old, next column }

func (c *change) checkResults(sinks []string) {
	var gained []string
	var kept []both
	before, after := c.base.bySink(), c.next.bySink()
	for _, sink := range sinks {
		was, is := c.alike(before[sink], after[sink])
		oldOut, old, _ := c.base.output(was, c.next)
		nextOut, next, err := c.next.output(is, c.base)
		if len(is) == 0 || err != nil && slices.ContainsFunc(is, (*topic).known) {
			continue
		}
		for _, o := range old {
			if i := slices.IndexFunc(next, func(n column) bool { return n.name == o.name }); i >= 0 {
				kept = append(kept, both{o, next[i]})
			} else {
				c.lost[sink] = append(c.lost[sink], o)
			}
		}
		gained = append(gained, without(columnNames(next), columnNames(old))...)
		if c.Offline {
			c.checkSchema(sink, oldOut, nextOut)
		}
	}
	c.reportResults(gained)
	c.checkBooleans()
	c.checkValues(sinks, kept)
}

// alike returns the topics of a sink in both versions, such that as much is known of the ones
// as of the others. Otherwise fields would seem to come or go.
func (c *change) alike(was, is []*topic) (old, next []*topic) {
	if slices.ContainsFunc(is, func(t *topic) bool { return t.refused && !t.known() }) {
		return nil, nil
	}
	if slices.ContainsFunc(was, (*topic).known) == slices.ContainsFunc(is, (*topic).known) && len(was) > 0 {
		return was, is
	}
	for _, t := range is {
		if source, ok := c.base.sourceOf(t); ok {
			old, next = append(old, &topic{name: t.name, source: source}), append(next, &topic{name: t.name, source: t.source})
		}
	}
	return old, next
}

// reportResults reports the fields that come and go.
func (c *change) reportResults(gained []string) {
	var lost, unsure, sinks []string
	var first column
	for _, sink := range sortedKeys(c.lost) {
		for _, col := range c.lost[sink] {
			switch {
			case c.mayBeWrittenOut(col):
				unsure = append(unsure, col.name)
			case len(lost) == 0:
				first = col
				fallthrough
			default:
				lost, sinks = append(lost, col.name), append(sinks, sink)
			}
		}
	}
	lost = without(lost, nil)
	if text := signed(without(gained, nil), lost); text != "" {
		c.detail("results", "%s", text)
	}
	if len(unsure) > 0 {
		c.report(as(finding.Note, finding.New(finding.FieldRemoved, "Pipeline %s now lists its fields by name. "+
			"Any other numeric fields of its topics will no longer be aggregated.",
			c.name())), c.next.Spec.Sources[0].Path+".fields")
	}
	if len(lost) > 0 && !c.has(finding.FieldRemoved) {
		c.report(finding.New(finding.FieldRemoved, "Pipeline %s no longer writes %s. Consumers of %s will no longer get "+
			"these values.", c.name(), list(lost), list(sorted(sinks))), c.causeOf(first))
	}
}

// checkBooleans reports the results that come or go with the setting booleans, where no record or schema can name them.
func (c *change) checkBooleans() {
	for _, t := range c.next.topics {
		source, isShared := c.base.sourceOf(t)
		next := c.next.Spec.Sources[t.source]
		hasOperations := len(c.base.Spec.Operations) > 0 && len(c.next.Spec.Operations) > 0
		if !isShared || t.known() || !hasOperations || matchesBooleans(c.base, source) == matchesBooleans(c.next, t.source) {
			continue
		}
		if matchesBooleans(c.next, t.source) {
			c.detail("results", "+ those of any booleans in %s", t.name)
			return
		}
		c.report(finding.New(finding.FieldRemoved, "Pipeline %s no longer aggregates booleans, unless fields lists them by "+
			"name. Consumers of %s will no longer get their statistics.", c.name(), c.next.sinkOf(t)), next.Path+".booleans")
		return
	}
}

// matchesBooleans reports whether the setting booleans has an effect in a source.
func matchesBooleans(v *version, source int) bool {
	s := v.Plan.Sources[source]
	return s.Spec.Booleans && s.SelectsUnlisted()
}

func signed(gained, lost []string) string {
	var parts []string
	if len(gained) > 0 {
		parts = append(parts, "+ "+list(gained))
	}
	if len(lost) > 0 {
		parts = append(parts, "- "+list(lost))
	}
	return strings.Join(parts, "; ")
}

// mayBeWrittenOut reports whether a lost column is a glob for which the next version lists names.
func (c *change) mayBeWrittenOut(lost column) bool {
	if c.base == nil || !lost.isPattern() || !slices.Contains(c.next.Spec.Operations, lost.op) {
		return false
	}
	added := without(c.next.listedAs(c.nextSource(lost), lost.field.Elements), c.base.listedAs(lost.source, lost.field.Elements))
	return slices.ContainsFunc(added, func(name string) bool { return stream.GlobMatches(lost.field.ArrayPath(), name) })
}

// listedAs returns the single values that a source lists by name, or the arrays that it lists to be aggregated in the way e.
func (v *version) listedAs(source int, e stream.Elementwise) (paths []string) {
	if e == stream.NoElements {
		return v.Listed(source)
	}
	for _, f := range v.Plan.ListedArrays(source) {
		if f.Elements == e {
			paths = append(paths, f.ArrayPath())
		}
	}
	return paths
}

// nextSource returns the source of the next version that would have a lost column, or the last one if that is removed.
func (c *change) nextSource(lost column) int {
	source := lost.source
	if c.base != nil {
		source = specfields.Counterparts(c.base.Spec.Sources, c.next.Spec.Sources)[source]
	}
	return min(source, len(c.next.Spec.Sources)-1)
}

// causeOf returns the setting of the next version that lacks a column.
func (c *change) causeOf(lost column) string {
	p := c.next.Spec
	switch {
	case stream.IsBound(lost.name) && (c.base == nil || c.base.Spec.Sink.Timestamps):
		return "sink.timestamps"
	case lost.op == "" && c.has(finding.GroupsChanged):
		return "group_by"
	case lost.op == "":
		return "aggregates"
	case !slices.Contains(p.Operations, lost.op):
		return "operations"
	case c.base != nil && c.base.Spec.Sink.Fields != p.Sink.Fields, c.base == nil && p.Sink.Fields != "":
		return "sink.fields"
	}
	s := p.Sources[c.nextSource(lost)]
	switch {
	case s.Map[lost.field.ArrayPath()] != "":
		return s.Path + ".map"
	case c.base != nil && c.base.Spec.Sources[lost.source].Booleans && !s.Booleans:
		return s.Path + ".booleans"
	case len(s.Fields) == 0:
		return s.Path + ".exclude_fields"
	}
	return s.Path + ".fields"
}

// checkSchema does offline what the sink's registry does at startup, with its usual level, BACKWARD.
func (c *change) checkSchema(sink string, old, next stream.Output) {
	if !c.base.Spec.Sink.NeedsRegistry() || !c.next.Spec.Sink.NeedsRegistry() || c.has(finding.SinkIncompatible) {
		return
	}
	registered, err := avro.SinkSchema(sink, c.base.SizeOf(sink).Spec.Sink, old)
	if err != nil {
		return
	}
	derived, err := records.New(c.next.Plan, nil, nil, nil).SinkSchema(sink, next, registered)
	if err != nil {
		return // names that are only mentioned can clash
	}
	if differences, ok := errors.AsType[avro.Differences](avro.Compatible(derived, registered)); ok {
		c.report(finding.New(finding.SinkIncompatible, "The new schema of %s is incompatible with that of the base, "+
			"so the registry would refuse it: %s. Write to another sink.topic.",
			sink, differences[0]).On(sink), c.causeOfIncompatible(old, next))
	}
}

// causeOfIncompatible returns the setting that has most likely made a schema incompatible with that of the base.
func (c *change) causeOfIncompatible(before, after stream.Output) string {
	for _, a := range after.Aggregates {
		if slices.ContainsFunc(before.Aggregates, func(was stream.Aggregate) bool { return was.Name == a.Name && was.List != a.List }) {
			return "aggregates." + a.Name
		}
	}
	old := c.base.Spec.Sink
	next := c.next.Spec.Sink
	switch {
	case !maps.Equal(old.Types, next.Types):
		return "sink.types"
	case old.Nulls == next.Nulls && old.Timestamps != next.Timestamps:
		return "sink.timestamps"
	}
	return "sink.nulls"
}
