package plan

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file finds topics that are no longer read, or newly read, and patterns without an effect.

func (c *change) checkTopics() {
	dropped, unsure := onlyIn(c.base, c.next)
	if len(unsure) > 0 {
		c.report(as(finding.Note, finding.New(finding.TopicsDropped, "Pipeline %s no longer selects its topics by the "+
			"pattern %s. Any topics that only this pattern matches will no longer be read.",
			c.name(), list(unsure))), c.topicsPath(nil))
	}
	added, unsure := onlyIn(c.next, c.base)
	if len(unsure) > 0 {
		c.report(as(finding.Note, finding.New(finding.TopicsAdded, "Pipeline %s now selects its topics by the pattern "+
			"%s. Any additional topics that it matches will be read too.", c.name(), list(unsure))), c.topicsPath(nil))
	}
	dropped = slices.DeleteFunc(dropped, func(t *topic) bool { return t.refused })
	names := namesOf(dropped)
	for i, t := range dropped {
		if c.Offline && !t.pattern && !t.known() && !slices.Contains(c.base.Exact(), t.name) { // only exclude names it
			names[i] += " (if it exists)"
		}
	}
	c.reportTopics(names, added)
}

func (c *change) reportTopics(dropped []string, added []*topic) {
	if len(dropped) > 0 && !c.has(finding.TopicsDropped) {
		c.detail("topics", "- %s", list(dropped))
		c.report(finding.New(finding.TopicsDropped, "Pipeline %s no longer reads %s.", c.name(), list(dropped)), c.topicsPath(nil))
	}
	if len(added) > 0 && !c.has(finding.TopicsAdded) {
		c.detail("topics", "+ %s", list(namesOf(added)))
		c.report(finding.New(finding.TopicsAdded, "Pipeline %s now reads %s, and writes the results to %s.",
			c.name(), list(namesOf(added)), list(c.next.sinksOf(added))), c.topicsPath(added[0]))
	}
}

func (c *change) topicsPath(t *topic) string {
	if t == nil {
		return topicsPath(c.next.Spec.Sources[0])
	}
	return topicsPath(c.next.Spec.Sources[t.source])
}

// onlyIn returns the topics that a reads and b does not. unsure are patterns of a that b may have
// written out as names, or in another way: only a list of the topics can tell.
func onlyIn(a, b *version) (topics []*topic, unsure []string) {
	for _, t := range a.topics {
		switch {
		case b.reads(t):
		case t.pattern && a.isBase && a.matchesKnown(t): // the known topics stand for it
		case t.pattern && (a.isWrittenOut(t, b) || a.matchesKnown(t) && b.hasRewritten(t)):
			unsure = append(unsure, t.name)
		default:
			topics = append(topics, t)
		}
	}
	return topics, unsure
}

// matchesKnown reports whether a pattern of v matches a topic with a known schema.
func (v *version) matchesKnown(pattern *topic) bool {
	return slices.ContainsFunc(v.topics, func(t *topic) bool { return t.known() && v.matches(pattern.source, pattern.name, t.name) })
}

// isWrittenOut reports whether other names a topic that v reads only by a pattern.
func (v *version) isWrittenOut(pattern *topic, other *version) bool {
	return slices.ContainsFunc(without(other.Exact(), v.Exact()), func(name string) bool { return v.matches(pattern.source, pattern.name, name) })
}

// hasRewritten reports whether v has a glob for a regex, or a regex for a glob, that begins alike.
// One that begins otherwise is likely to match topics that have no file yet.
func (v *version) hasRewritten(pattern *topic) bool {
	prefix := func(t *topic) (literal string) {
		if re, err := regexp.Compile(asRegex(t.name)); err == nil {
			literal, _ = re.LiteralPrefix()
		}
		return literal
	}
	return slices.ContainsFunc(v.topics, func(t *topic) bool {
		return t.pattern && isRegex(t.name) != isRegex(pattern.name) && prefix(t) == prefix(pattern)
	})
}

// matches reports whether a glob or the regex of a source matches a topic.
func (v *version) matches(source int, pattern, name string) bool {
	if isRegex(pattern) {
		i, ok := v.SourceOf(name)
		return ok && i == source
	}
	return stream.GlobMatches(pattern, name)
}

// unusedPatterns finds globs and entries of exclude that match none of the topics that exist. If no
// topic is read at all, startup says so.
func (v *version) unusedPatterns(exist []string) (found []finding.Finding) {
	if len(v.topics) == 0 {
		return nil
	}
	for i, s := range v.Spec.Sources {
		for _, pattern := range patterns(s) {
			if !slices.ContainsFunc(v.topics, func(t *topic) bool { return v.matches(i, pattern, t.name) }) {
				found = append(found, finding.New(finding.PatternUnused, "The pattern %s matches no topic that pipeline "+
					"%s can read. Check the spelling.", pattern, v.Spec.Name).At(v.Spec, topicsPath(s)))
			}
		}
		for j, glob := range s.Exclude {
			if !slices.ContainsFunc(exist, func(name string) bool { return stream.GlobMatches(glob, name) }) {
				f := finding.New(finding.PatternUnused, "The exclude entry %s matches no topic. Check the spelling.", glob)
				if stream.IsGlob(glob) || preflight.Misspelled(glob, namesOf(v.topics)) == "" { // it may be there for topics to come
					f.Severity = finding.Note
				}
				found = append(found, f.At(v.Spec, fmt.Sprintf("%s.exclude[%d]", s.Path, j)))
			}
		}
	}
	return found
}
