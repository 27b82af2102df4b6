package planner

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file compares the patterns of sources with topics, and with each other.

// Patterns returns the globs, or the regex, by which a source matches a topic. It returns none if the
// source names the topic exactly.
func (p *Plan) Patterns(topic string) []string {
	i, ok := p.SourceOf(topic)
	if !ok || slices.Contains(p.Sources[i].Spec.Topics, topic) {
		return nil
	}
	return slices.DeleteFunc(p.Sources[i].patterns(), func(pattern string) bool {
		return p.Sources[i].regex == nil && !matchesAny([]string{pattern}, topic)
	})
}

// HasPatterns reports whether a source has a glob or a regex, so that its topics can change while the pipeline runs.
func (p *Plan) HasPatterns() bool {
	return slices.ContainsFunc(p.Sources, (*Source).hasPattern)
}

// patterns returns the source's names and globs, or its regex between slashes.
func (s *Source) patterns() []string {
	if s.regex != nil {
		return []string{"/" + s.Spec.Regex + "/"}
	}
	return slices.Clone(s.Spec.Topics)
}

// SharedSink returns a sink that both plans write, because a pattern of one matches topics that the
// other reads. A pattern in the sink stands for its topics. writers are all plans of the spec.
func (p *Plan) SharedSink(q *Plan, writers []*Plan) (sink string, ok bool) {
	for _, p := range p.Sizes() {
		for _, q := range q.Sizes() {
			if sink, ok = p.coveredSink(q, writers); !ok {
				sink, ok = q.coveredSink(p, writers)
			}
			if ok {
				return sink, true
			}
		}
	}
	return "", false
}

// coveredSink returns the sink of a name or pattern of p whose topics q reads too, if both name their
// sinks alike.
func (p *Plan) coveredSink(q *Plan, writers []*Plan) (sink string, ok bool) {
	if !slices.ContainsFunc(q.Sources, (*Source).hasPattern) {
		return "", false
	}
	for _, name := range p.Exact() {
		if q.Sink(name) == p.Sink(name) && p.Matches(name, nil) && q.Matches(name, writers) {
			return p.Sink(name), true
		}
	}
	for _, s := range p.Sources {
		for _, pattern := range s.patterns() {
			covers := func(other *Source) bool { return other.covers(s, pattern) }
			if (s.regex != nil || stream.IsGlob(pattern)) && p.Spec.Sink.Topic == q.Spec.Sink.Topic && slices.ContainsFunc(q.Sources, covers) {
				return strings.ReplaceAll(p.Spec.Sink.Topic, stream.Placeholder, pattern), true
			}
		}
	}
	return "", false
}

// covers reports whether s is sure to read each topic that another source reads by a pattern. Only a
// glob of stars is compared with other globs: a star also matches whatever their wildcards stand for.
func (s *Source) covers(other *Source, pattern string) bool {
	if slices.ContainsFunc(s.Spec.Exclude, func(glob string) bool { return !slices.Contains(other.Spec.Exclude, glob) }) {
		return false
	}
	return slices.ContainsFunc(s.patterns(), func(own string) bool {
		return own == pattern || !strings.ContainsAny(own, `?[\/`) && !strings.ContainsAny(pattern, `[\/`) && matchesAny([]string{own}, pattern)
	})
}

func (s *Source) hasPattern() bool {
	return s.regex != nil || slices.ContainsFunc(s.Spec.Topics, stream.IsGlob)
}
