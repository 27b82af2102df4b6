package planner

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// Sink is the topic that results of a source topic go to.
func (p *Plan) Sink(topic string) string { return p.sinkBy(p.Spec.Sink.Topic, topic) }

// HasSeveralSinks reports whether the sink of a plan depends on the source topic. Unlike OneSink, which decides whether
// results are named after their source topic, it counts capture groups too.
func (p *Plan) HasSeveralSinks() bool { return p.Sink("") != p.Spec.Sink.Topic }

// sinkBy fills in a template like sink.topic.
func (p *Plan) sinkBy(template, topic string) string {
	name := strings.ReplaceAll(template, stream.Placeholder, topic)
	if !stream.Captures.MatchString(name) {
		return name
	}
	var found []string
	if i, ok := p.SourceOf(topic); ok && p.Sources[i].regex != nil {
		found = p.Sources[i].regex.FindStringSubmatch(topic)
	}
	return stream.Captures.ReplaceAllStringFunc(name, func(c string) string {
		if n, err := strconv.Atoi(c[1 : len(c)-1]); err == nil && n < len(found) {
			return found[n]
		}
		return ""
	})
}

// Shard names what a partition moves between workers with: all partitions that feed its sink
// topic, or under shard: partition itself alone. Transactional ids are made from this name, so it must not be reworded.
func (p *Plan) Shard(id stream.Partition) string {
	if p.Spec.Shard == spec.ShardPartition {
		return fmt.Sprintf("topic %s, partition %d", id.Topic, id.ID)
	}
	return p.Sink(id.Topic)
}

// DeadLetter is the topic for records that cannot be used.
func (p *Plan) DeadLetter() string {
	return cmp.Or(p.Spec.DeadLetters, p.Spec.Identity()+"-dead-letter")
}

// SourceOf gives the source that a topic belongs to: the one that names it exactly, else the
// first whose patterns match it.
func (p *Plan) SourceOf(topic string) (int, bool) {
	for i, s := range p.Sources {
		if !matchesAny(s.Spec.Exclude, topic) && slices.Contains(s.Spec.Topics, topic) {
			return i, true
		}
	}
	for i, s := range p.Sources {
		if !matchesAny(s.Spec.Exclude, topic) && s.named(topic) {
			return i, true
		}
	}
	return 0, false
}

// SourceSpec returns the source with which a plan reads one of its topics.
func (p *Plan) SourceSpec(topic string) *spec.Source {
	source, _ := p.SourceOf(topic)
	return &p.Spec.Sources[source]
}

// CheckTopic refuses a topic that patterns of two sources match, or whose sink has another use.
func (p *Plan) CheckTopic(topic string) error {
	if err := p.checkSinkIsNoUpdates(topic); err != nil {
		return err
	}
	var by []string
	for _, s := range p.Sources {
		if matchesAny(s.Spec.Exclude, topic) {
			continue
		}
		if slices.Contains(s.Spec.Topics, topic) {
			return nil
		}
		if s.named(topic) {
			by = append(by, s.Spec.Path)
		}
	}
	if len(by) > 1 {
		return stream.StopAt(p.Spec.Errorf(by[1],
			"topic %s is also matched by %s. Exclude it from one of the two sources", topic, by[0]))
	}
	return nil
}

// Matches reports whether a source names the topic. A glob or a regex never matches a topic that
// one of the writers writes; an exact name may.
func (p *Plan) Matches(topic string, writers []*Plan) bool {
	i, ok := p.SourceOf(topic)
	if !ok {
		return false
	}
	if slices.Contains(p.Sources[i].Spec.Topics, topic) {
		return true
	}
	if strings.HasPrefix(topic, "__") || strings.HasPrefix(topic, statePrefix) {
		return false
	}
	return !slices.ContainsFunc(writers, func(w *Plan) bool { return w.Writes(topic) })
}

// Exact are the topics that the sources name without a pattern.
func (p *Plan) Exact() []string {
	var names []string
	for _, s := range p.Sources {
		names = append(names, s.exact()...)
	}
	return names
}

// Writes reports whether the topic is a sink of p, or has its updates or its dead letters.
func (p *Plan) Writes(topic string) bool {
	return topic == p.DeadLetter() || p.isSink(topic) || p.WritesUpdates(topic) ||
		slices.ContainsFunc(p.Rollups, func(r *Plan) bool { return r.isSink(topic) })
}

// WritesResults reports whether a topic has the final results of one of the plan's window sizes.
func (p *Plan) WritesResults(topic string) bool {
	return p.Writes(topic) && topic != p.DeadLetter() && !p.WritesUpdates(topic)
}

// isSink reports whether a topic that a source names leads to a sink of the first window size, whether that topic
// still exists or not.
func (p *Plan) isSink(topic string) bool {
	if stream.Captures.MatchString(p.Spec.Sink.Topic) {
		return slices.ContainsFunc(p.Sources, func(s *Source) bool {
			sinks, err := s.sinks(p.Spec.Sink.Topic)
			return err == nil && sinks.MatchString(topic) // Compile checked it
		})
	}
	before, after, found := strings.Cut(p.Spec.Sink.Topic, stream.Placeholder)
	if !found {
		return topic == p.Spec.Sink.Topic
	}
	if len(topic) < len(before)+len(after) || !strings.HasPrefix(topic, before) {
		return false
	}
	rest := topic[len(before):]
	for end := range len(rest) + 1 {
		source := rest[:end]
		if _, ok := p.SourceOf(source); ok && p.Sink(source) == topic {
			return true
		}
	}
	return false
}

// sinks gives an expression that matches every sink of the source under a template with
// captures. Each capture stands for whatever its group can match.
func (s *Source) sinks(template string) (*regexp.Regexp, error) {
	groups := map[int]string{}
	if s.regex != nil {
		parsed, _ := syntax.Parse(s.Spec.Regex, syntax.Perl)
		capturing(parsed, groups)
	}
	text := regexp.QuoteMeta(strings.ReplaceAll(template, stream.Placeholder, "{0}"))
	text = regexp.MustCompile(`\\\{[0-9]+\\\}`).ReplaceAllStringFunc(text, func(c string) string {
		n, _ := strconv.Atoi(c[2 : len(c)-2])
		if n == 0 {
			return ".*"
		}
		return "(?:" + groups[n] + ")?"
	})
	return regexp.Compile(`^(?:` + text + `)$`)
}

// capturing notes the expression of each group in re, by the number of the group.
func capturing(re *syntax.Regexp, groups map[int]string) {
	if re.Op == syntax.OpCapture {
		groups[re.Cap] = re.Sub[0].String()
	}
	for _, sub := range re.Sub {
		capturing(sub, groups)
	}
}

// checkTopics finds sinks that are also sources, and placeholders that stand for nothing.
func (p *Plan) checkTopics() (errs spec.Errors) {
	template := p.Spec.Sink.Topic
	for _, name := range append(p.Exact(), stream.Placeholder) {
		if p.Sink(name) == name {
			errs = append(errs, p.Spec.Errorf("sink.topic", "%q would be both read and written by this pipeline, so "+
				"its results would be aggregated in an endless loop. Give the sink a different name", name))
		}
	}
	literal := stream.Captures.ReplaceAllString(strings.ReplaceAll(template, stream.Placeholder, ""), "")
	if strings.ContainsAny(literal, "{}") {
		errs = append(errs, p.Spec.Errorf("sink.topic", "unknown placeholder in %q. Use {topic} for the source topic, "+
			"or {1} for the first capture group of the source's regex", template))
	}
	for _, c := range stream.Captures.FindAllString(template, -1) {
		n, _ := strconv.Atoi(c[1 : len(c)-1])
		for _, s := range p.Sources {
			if s.regex == nil || s.regex.NumSubexp() < n {
				errs = append(errs, p.Spec.Errorf("sink.topic",
					"%s has no capture group for %s. Give it a regex with enough groups, such as `regex: \"(.*)-raw\"`",
					s.Spec.Path, c))
			}
		}
	}
	if stream.Captures.MatchString(template) && literal == "" {
		errs = append(errs, p.Spec.Errorf("sink.topic",
			"%q could expand to the name of a source topic. Add some fixed text, as in `%s-aggregated`",
			template, template))
	}
	for _, name := range p.Exact() {
		if letters := p.DeadLetter(); letters == name || letters == p.Sink(name) {
			errs = append(errs, p.Spec.Errorf("dead_letter_topic",
				"%q is already a source or the sink of this pipeline. Choose a separate topic for dead letters", letters))
		}
	}
	return append(append(errs, p.checkCaptures()...), p.checkExact()...)
}

// checkCaptures finds a template whose captures make the expression of its sinks too large.
func (p *Plan) checkCaptures() (errs spec.Errors) {
	for _, s := range p.Sources {
		var wrong *syntax.Error
		if _, err := s.sinks(p.Spec.Sink.Topic); errors.As(err, &wrong) {
			errs = append(errs, p.Spec.Errorf("sink.topic", "cannot build a regular expression that matches the sink "+
				"topic names: %s. Use fewer or shorter capture groups", wrong.Code))
		}
	}
	return errs
}

// checkExact finds a topic that two sources name.
func (p *Plan) checkExact() (errs spec.Errors) {
	by := map[string]string{}
	for _, s := range p.Sources {
		for i, name := range s.Spec.Topics {
			if stream.IsGlob(name) {
				continue
			}
			if other, ok := by[name]; ok && other != s.Spec.Path {
				errs = append(errs, p.Spec.Errorf(fmt.Sprintf("%s.topics[%d]", s.Spec.Path, i),
					"topic %s is already listed in %s, and a topic can belong to only one source", name, other))
			}
			by[name] = s.Spec.Path
		}
	}
	return errs
}

func matchesAny(globs []string, name string) bool {
	return slices.ContainsFunc(globs, func(glob string) bool { return stream.GlobMatches(glob, name) })
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
