package plan

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file checks pipelines that read the results of others. Startup compares such a second stage
// with what the first has written so far. Here it is compared with what the first will write.

// feed is a sink, and the pipeline that writes it.
type feed struct {
	*change
	sink string
}

// feeds are the sinks of some versions. Offline, a sink may be known only as a pattern.
type feeds struct {
	named    map[string]*change
	patterns []feed
	of       func(*change) *version // nil if the change has none
}

func (r *review) feedsOf(of func(*change) *version) feeds {
	all := feeds{named: map[string]*change{}, of: of}
	for _, c := range r.changes {
		if of(c) == nil {
			continue
		}
		for _, sink := range of(c).allSinksOf(of(c).topics) {
			if stream.IsGlob(sink) || strings.ContainsAny(sink, "/{") {
				all.patterns = append(all.patterns, feed{c, sink})
			} else {
				all.named[sink] = c
			}
		}
	}
	return all
}

// find returns the feed of a topic that a source names.
func (all feeds) find(name string) (feed, bool) {
	if c := all.named[name]; c != nil {
		return feed{c, name}, true
	}
	for _, f := range all.patterns {
		if v := all.of(f.change); !stream.IsGlob(name) && v.Plan.WritesResults(name) {
			return f, true
		}
	}
	return feed{}, false
}

func (r *review) checkStages() {
	next, before := r.feedsOf(func(c *change) *version { return c.next }), r.feedsOf(func(c *change) *version { return c.base })
	for _, reader := range r.changes {
		if reader.next == nil {
			continue
		}
		reader.restoreStageWarnings()
		reader.state = append(reader.state, reader.next.stageDelays()...)
		var from [][]feed
		for source, s := range reader.next.Spec.Sources {
			var own []feed
			for _, name := range s.Topics {
				if f, ok := next.find(name); ok {
					own = append(own, f)
				} else if f, ok := before.find(name); ok {
					reader.report(finding.New(finding.SinkInUse, "Pipeline %s reads %s, which %s will no longer write. "+
						"Keep that sink, or change both pipelines together.",
						reader.name(), name, f.base.Spec.Name).On(name), topicsPath(s))
				}
			}
			reader.checkStage(source, own)
			from = append(from, own)
		}
		reader.checkNeeds(from, next)
		reader.checkResized()
	}
}

// checkStage compares a source with the pipelines that write some of its topics.
func (c *change) checkStage(source int, from []feed) {
	s := c.next.Spec.Sources[source]
	for _, f := range from {
		if format := specfields.FormatText(f.next.Spec.Sink.Format); format != specfields.FormatText(s.Format) {
			c.report(finding.New(finding.SinkInUse, "Pipeline %s reads %s as %s, but %s writes it as %s. "+
				"Give both the same format.",
				c.name(), f.sink, specfields.FormatText(s.Format), f.name(), format).On(f.sink), s.Path+".format")
		}
		c.checkRegistry(s, f)
	}
	if len(from) > 0 && len(from) == len(s.Topics) && slices.ContainsFunc(from, func(f feed) bool { return f.entry.Action != Keep }) {
		c.dropOutdated()
	}
}

// checkRegistry finds a second stage that would look for the schemas of results in another registry.
func (c *change) checkRegistry(s spec.Source, f feed) {
	reads, writes := strings.TrimSuffix(c.Registries[s.Registry], "/"), strings.TrimSuffix(c.Registries[spec.SinkRegistry], "/")
	if !s.NeedsRegistry() || !f.next.Spec.Sink.NeedsRegistry() || reads == "" || writes == "" || reads == writes ||
		slices.ContainsFunc(c.state, func(known finding.Finding) bool { return known.Code == finding.WrongRegistry }) ||
		slices.ContainsFunc(c.next.topics, func(t *topic) bool { return t.name == f.sink && t.known() }) { // two addresses of one registry
		return
	}
	if c.same && c.Offline { // that cannot be ruled out
		return
	}
	c.report(finding.New(finding.WrongRegistry, "The schemas of %s are in the sink registry, but pipeline %s looks for "+
		"them in another registry. Write %s.",
		f.sink, c.name(), c.next.Spec.Advise(advice.Set(s.Path+".registry", spec.SinkRegistry))).On(f.sink), s.Path+".registry")
}

// dropOutdated removes what was found by looking at sinks as they are now. The deploy creates them,
// or gives them other fields.
func (c *change) dropOutdated() {
	c.state = slices.DeleteFunc(c.state, func(f finding.Finding) bool { return slices.Contains(ofPresentResults, f.Code) })
}

// ofPresentResults are the codes that depend on the fields and values that a topic has now.
var ofPresentResults = []finding.Code{
	finding.FieldMissing, finding.FieldNotSeen, finding.NameUnused, finding.NothingAggregated, finding.DefaultsIgnored,
	finding.AlwaysNull, finding.NoResults,
}

// ofBothStages are the warnings about a second stage that a change to its first stage alone can bring.
var ofBothStages = []finding.Code{finding.StageUnordered, finding.StageMisaligned}
