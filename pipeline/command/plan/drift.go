package plan

import (
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/spec"
)

// This file compares a version with the deployed one, if there is no base or the base is not what runs.
// It adds only codes that the base has not given.

// compareWithDeployed finds what it can without the old spec.
func (c *change) compareWithDeployed(d *deployed) {
	v := c.next
	aspects := d.differsIn(v)
	if all := slices.Concat(aspects, d.otherSettings(v)); len(all) > 0 {
		c.detail("deployed", "differs in %s", strings.Join(d.nameChanges(v, all...), "; "))
	}
	added := slices.DeleteFunc(slices.Clone(v.topics), func(t *topic) bool {
		k, committed := d.commits[t.name]
		isBack := namesSameTopics(k.Settings, v) // its commit is of a version to which this one goes back
		return d.namesSameTopics(v) || committed && !isBack || t.refused || t.partitions == 0
	})
	c.reportTopics(d.dropped, added)
	c.checkNewSinks(d)
	c.checkDeployedSinkTime(d)
	if old, ok := d.grace(v.Spec); ok && !c.has(finding.LimitTightened) {
		c.checkGrace(old, v.Spec.Window)
	}
	sinks := sortedKeys(d.last)
	if len(sinks) == 0 {
		return
	}
	c.checkLastFormat(d, sinks)
	c.checkLastWindows(d, sinks, d.withoutSeries(v, aspects))
	guess, isKnown := d.guessSink(v)
	changesTimestamps := isKnown && guess.Timestamps != v.Spec.Sink.Timestamps
	if len(aspects) > 0 || d.mayRenameAvro(v) || changesTimestamps {
		c.checkLastFields(d, sinks, aspects)
	}
	c.checkDeployedSinkTypes(d, sinks)
	if !c.has(finding.ValuesChanged) && len(added)+len(d.dropped) == 0 {
		c.checkLastValues(d, sinks)
	}
}

// nameChanges turns the names of the hashes in which v differs into those of its settings.
func (d *deployed) nameChanges(v *version, hashes ...string) []string {
	return checkpoint.NameChanges(new(d.inItsOrder(v.Spec)), d.fingerprint, hashes)
}

// checkNewSinks finds topics that were committed with another sink, or whose sink has been deleted or created again.
// Commits of the first releases do not have the sink's name; then a change shows only if the sink has never had a result.
func (c *change) checkNewSinks(d *deployed) {
	var moved, deleted, emptied []*topic
	for _, t := range c.next.topics {
		sink := c.next.sinkOf(t)
		k, committed := d.commits[t.name]
		_, exists := c.next.existing[sink]
		renamed := slices.Contains(checkpoint.SettingsOf(c.next.Spec).Changed(k.Settings), specfields.HashSink)
		switch {
		case !committed || t.refused:
		case exists && !renamed && !(d.empty[sink] && d.isOf(c.next) && c.next.hasResultsThrough(sink, k)):
		case renamed || c.next.mayRenameSinks(k.Settings):
			moved = append(moved, t)
		case exists:
			emptied = append(emptied, t)
		default:
			deleted = append(deleted, t)
		}
	}
	if sinks := c.next.sinksOf(deleted); len(sinks) > 0 {
		f := finding.New(finding.SinkMissing, "Pipeline %s has written to %s, which no longer %s. If a running worker still writes "+
			"there, it holds its results back until you create the %s. Earlier results come back only with a backfill.",
			c.name(), list(sinks), words.Choose(len(sinks), "exists", "exist"), words.Noun(len(sinks), "topic"))
		c.report(as(finding.Warning, f), "sink.topic") // A worker that starts creates its sinks.
	}
	if len(moved) > 0 && !c.has(finding.SinkChanged) {
		sinks := list(c.next.sinksOf(moved))
		c.detail("sink", "now %s", sinks)
		c.report(finding.New(finding.SinkChanged, "Pipeline %s will write to %s from now on. Switch its consumers to the new topic. "+
			"Earlier results are not copied.", c.name(), sinks), "sink.topic")
	}
	if sinks := c.next.sinksOf(emptied); len(sinks) > 0 {
		c.report(finding.New(finding.SinkChanged, "Pipeline %s has committed results, but %s %s never had a record, as when a "+
			"topic is deleted and created again. Earlier results come back only with a backfill.",
			c.name(), list(sinks), words.Choose(len(sinks), "has", "have")), "sink.topic")
	}
}

// mayRenameSinks reports whether a sink may have had another name under some committed settings, although they show no
// change of sink.topic.
func (v *version) mayRenameSinks(old checkpoint.Settings) bool {
	hasCaptures := stream.Captures.MatchString(v.Spec.Sink.Topic)
	return old == checkpoint.Settings{} || hasCaptures && !namesSameTopics(old, v)
}

// hasResultsThrough reports whether recent records give results of windows that are committed as written.
func (v *version) hasResultsThrough(sink string, k checkpoint.Checkpoint) bool {
	return !v.leavesOutResults() && v.sample != nil && v.sample.Sinks[sink] != nil &&
		slices.ContainsFunc(v.sample.Sinks[sink].Results, func(r localrun.Result) bool { return k.Skipped < r.End && r.End <= k.CommittedThrough })
}

func (c *change) checkLastFormat(d *deployed, sinks []string) {
	want := c.next.Spec.Sink
	other := slices.DeleteFunc(slices.Clone(sinks), func(sink string) bool { return string(d.last[sink].format) == specfields.FormatText(want.Format) })
	last := d.last[sinks[0]]
	_, isGuessed := d.guessSink(c.next)
	switch {
	case c.has(finding.FormatChanged) || c.has(finding.SchemaChanged):
	case len(other) > 0:
		c.detail("sink.format", "now %s", specfields.FormatText(want.Format))
		c.reportFormat(other, d.last[other[0]].format)
	case !want.NeedsRegistry() && c.base == nil && slices.Contains(d.otherSettings(c.next), specfields.HashSinkSchema) && !isGuessed:
		c.reportOtherNames(sinks)
	case last.schema == nil:
	case last.hasOtherNulls(want):
		c.detail("sink.nulls", "now %s", want.Nulls)
		c.reportNulls(sinks)
	case last.schema.Names()[0] != recordName(want, sinks[0]):
		c.detail("sink.name", "%s", arrow(last.schema.Names()[0], recordName(want, sinks[0])))
		c.reportRecordName(sinks, last.schema.Names()[0])
	}
}

// reportOtherNames reports a change of sink.name, sink.fields or sink.types in a format whose results have no schema.
func (c *change) reportOtherNames(sinks []string) {
	what, path := "the names or types of the fields", "sink.fields"
	if c.next.Spec.Sink.Format == spec.FormatInflux {
		what = "the measurement or " + what
	}
	if !c.next.hasSetting(path) {
		path = "sink.name"
	}
	if !c.next.hasSetting(path) {
		path = "sink.types"
	}
	c.report(finding.New(finding.SchemaChanged, "Compared with the deployed version, %s in %s will change, "+
		"which can break queries. Pass the deployed specs as --base to see the difference.", what, list(sinks)), path)
}

// mayRenameAvro reports whether v may give the fields of an Avro sink other names by sink.fields.
func (d *deployed) mayRenameAvro(v *version) bool {
	return v.Spec.Sink.NeedsRegistry() && slices.Contains(d.otherSettings(v), specfields.HashSinkSchema)
}

// hasOtherNulls looks at the last field, which is a value unless there are only groups. A field with a type in sink.types
// is a union under either setting, so then it looks at the last field without one. The same goes for the field of
// top.rank, which is the only value that is an integer without such a type.
func (l *lastResult) hasOtherNulls(want spec.Sink) bool {
	fields := l.schema.All()
	if last := len(fields) - 1; last >= 0 && slices.Equal(fields[last].KeyTypes, []stream.KeyType{stream.KeyInteger}) {
		fields = fields[:last]
	}
	for _, f := range slices.Backward(fields) {
		if want.Types[f.Name] == "" {
			isValue := slices.Contains(l.names, f.Name) && !(want.Timestamps && stream.IsBound(f.Name))
			return isValue && (f.Type == "double") != (want.Nulls == spec.NullsNaN)
		}
	}
	return false
}

func (c *change) checkLastWindows(d *deployed, sinks, aspects []string) {
	last := d.last[sinks[0]]
	if slices.Contains(aspects, specfields.HashWindow) && !c.has(finding.WindowChanged) {
		old := "its existing windows"
		if was := d.windowText(c.next.Spec, last.size); was != "" {
			old = "windows of " + was
			c.detail("window", "%s", arrow(was, windowText(c.next.Spec.Window)))
		}
		c.reportWindow(sinks, old)
	}
	if slices.Contains(aspects, specfields.HashGroups) && !c.has(finding.GroupsChanged) {
		old := groupsText(spec.Pipeline{})
		if strings.HasPrefix(string(last.key), "[") {
			old = "results that are grouped differently"
		}
		c.reportGroups(sinks, old)
	}
}

func (c *change) checkLastFields(d *deployed, sinks, aspects []string) {
	if len(c.lost) > 0 {
		return
	}
	// Unless one of these differs, an operation lacks a field only because recent records do.
	selects := len(without(aspects, []string{specfields.HashFields, specfields.HashMap, specfields.HashDerive, specfields.HashGroups, specfields.HashTime, specfields.HashAggregates})) < len(aspects)
	selects = selects || c.next.Spec.Sink.Fields != "" && d.mayRenameAvro(c.next)
	var gained []string
	topics := c.next.bySink()
	for _, sink := range sinks {
		_, columns, err := c.next.output(topics[sink], c.next)
		if err != nil || d.last[sink].names == nil || !slices.ContainsFunc(topics[sink], (*topic).known) {
			continue
		}
		names := columnNames(columns)
		if d.last[sink].format != spec.FormatInflux { // a line leaves out the fields without a value
			gained = append(gained, without(names, d.last[sink].names)...)
		}
		for _, name := range without(d.last[sink].names, names) {
			if lost := c.next.columnLike(name, aspects); selects || !slices.Contains(c.next.Spec.Operations, lost.op) {
				c.lost[sink] = append(c.lost[sink], lost)
			}
		}
	}
	c.reportResults(gained)
}

// columnLike guesses from its name how a field of the last results was computed.
func (v *version) columnLike(name string, aspects []string) column {
	if op, field := v.naming().Split(name, v.Spec.Operations); op != "" {
		return column{name: name, op: op, field: stream.Field{Path: field}}
	}
	if op, _, ok := strings.Cut(name, "_"); ok && slices.Contains(aspects, specfields.HashOperations) {
		return column{name: name, op: op}
	}
	return column{name: name}
}

// checkLastValues reports the aspects that change values, unless the spec has only gained something.
func (c *change) checkLastValues(d *deployed, sinks []string) {
	var names []string
	for _, sink := range sinks {
		names = append(names, d.last[sink].names...)
	}
	if len(names) == 0 { // their schema is in a registry that this version does not use
		return
	}
	source := c.next.Spec.Sources[0].Path
	paths := map[string]string{
		specfields.HashWhere: source + ".where", specfields.HashTime: source + ".time", specfields.HashDerive: source + ".derive", specfields.HashMap: source + ".map",
		specfields.HashAggregates: "aggregates", specfields.HashSmallSample: "min_sample_size",
	}
	if !c.next.naming().HasOperation() {
		paths[specfields.HashOperations] = "operations"
	}
	for _, lost := range slices.Concat(slices.Collect(maps.Values(c.lost))...) { // these explain a difference, and are reported
		if lost.op == "" || slices.Contains(c.next.Spec.Operations, lost.op) {
			paths[specfields.HashAggregates], paths[specfields.HashDerive], paths[specfields.HashMap] = "", "", ""
		}
	}
	for _, aspect := range d.differsBeyondAdditions(c.next.Spec, without(names, nil)) {
		if paths[aspect] != "" && slices.Contains(d.differsIn(c.next), aspect) { // the last results may be older than the deployed version
			c.report(finding.New(finding.ValuesChanged, "The %s setting differs from the deployed version, so the values "+
				"in %s may change. Pass the deployed specs as --base to see the difference.",
				d.nameChanges(c.next, aspect)[0], list(sinks)), paths[aspect])
		}
	}
}
