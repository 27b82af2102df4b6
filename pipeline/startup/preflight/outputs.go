package preflight

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
)

// This file keeps patterns from taking the results and dead letters of other specs. A pattern that
// matches nothing else is meant for them, and takes them.

// content is what a topic holds.
type content uint8

const (
	undecided content = iota // it has no records
	original                 // what producers write
	output                   // results or dead letters
)

// skippedTopic tells a topic from one that was recreated with its name.
type skippedTopic struct {
	name string
	id   kadm.TopicID
}

// Sources returns the topics that a start would take for the sources of a plan, without checking them.
func Sources(ctx context.Context, plan *planner.Plan, from Cluster, schemas Schemas, known Known) (Topics, error) {
	c := newCheck(plan, from, schemas, known)
	if _, err := c.commits(ctx); err != nil { // whoever lists topics need not be permitted to see the group
		c.report.Commits = cluster.Commits{}
	}
	_, err := c.findTopics(ctx)
	return c.report.Topics.where(func(a *Topic) bool { return len(a.Partitions) > 0 }), err
}

// withoutOutputs removes the topics that other specs write. list holds the topics that exist.
func withoutOutputs(ctx context.Context, c *check, found Topics, list kadm.TopicDetails) Topics {
	isKnownOutput := func(a *Topic) bool { return c.Memory.skipped[skippedTopic{a.Name, a.ID}] == output }
	c.report.skippedBefore = found.where(isKnownOutput).Names()
	found = found.where(func(a *Topic) bool { return !isKnownOutput(a) })
	suspects := mayBeOutputs(c, found)
	findContents(ctx, c, suspects)
	if c.Selects != nil && slices.ContainsFunc(suspects.Usable(), looksWritten) { // The other topics tell what the patterns mean.
		findContents(ctx, c, c.unselected(list))
	}
	skipped := neverRead(ctx, c, suspects.Usable().where(func(a *Topic) bool { return !isMeant(c, a, list) }))
	skip(c, skipped, output, "Patterns in the source skip topics that hold results or dead letters of aggrun: %s. "+
		"To read such a topic, list it by its exact name.")
	skip(c, skipped, undecided, "Patterns in the source skip empty topics that are named like sinks, until their first "+
		"record arrives: %s.")
	c.report.Skipped = skipped.Names()
	return found.where(func(a *Topic) bool { return !slices.Contains(skipped, a) })
}

// findContents finds what topics hold. Their last records are read only if their schemas do not tell.
func findContents(ctx context.Context, c *check, all Topics) {
	findLatest(ctx, c, all)
	unclear := func(a *Topic) bool { return a.latest == nil || isResultSchema(a.latest) }
	c.readTails(ctx, all.Usable().where(unclear))
	for _, a := range all.Usable() {
		if a.content = original; unclear(a) {
			a.content, a.Err = contentOf(a)
		}
	}
	for _, a := range all.Usable() {
		for _, pattern := range patterns(c, a.Name) {
			c.Memory.mixed[pattern] = c.Memory.mixed[pattern] || a.content == original
		}
	}
}

// contentOf judges the last records of a topic. Whoever reads the topic reports a missing permission.
func contentOf(a *Topic) (content, error) {
	switch last := a.Last(); {
	case cluster.IsStop(a.Tail.Err) || slices.ContainsFunc(last, isOriginal):
		return original, nil
	case a.Tail.Err != nil || len(last) == 0:
		return undecided, a.Tail.Err
	}
	return output, nil
}

func patterns(c *check, topic string) []string { return c.plan.Patterns(topic) }

func isResultSchema(s *format.Schema) bool {
	_, ok := s.Number("window_size")
	return ok
}

// isOriginal reports whether a record is neither a result nor a dead letter. A dead letter that was
// written to its source again is an original.
func isOriginal(r *kgo.Record) bool {
	_, from, _, _ := records.Origin(r)
	return from.Topic == r.Topic || !slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderPipeline })
}

// isMeant reports whether one of the patterns takes a topic. A sink is created before its first
// result, so only its name tells at first. Otherwise two specs would make sinks of each other's sinks
// without end.
func isMeant(c *check, a *Topic, list kadm.TopicDetails) bool {
	return a.content == original || slices.ContainsFunc(patterns(c, a.Name), func(pattern string) bool {
		return (!looksWritten(a) || !c.Memory.mixed[pattern]) && !extendsMatch(c, a.Name, pattern, list)
	})
}

// looksWritten reports whether a topic holds results or dead letters, or is named like one that does.
func looksWritten(a *Topic) bool {
	isNamedSo := strings.HasSuffix(strings.TrimSuffix(a.Name, "-updates"), "-aggregated") || strings.HasSuffix(a.Name, "-dead-letter")
	return a.content == output || a.content == undecided && isNamedSo
}

// unselected returns the topics that the sources match, but that Known.Selects leaves out.
func (c *check) unselected(list kadm.TopicDetails) (others Topics) {
	for name, d := range list {
		if c.plan.Matches(name, c.Writers) && !c.Known.IsSelected(c.plan, name) {
			others = append(others, c.newTopic(d))
		}
	}
	return mayBeOutputs(c, others)
}

// mayBeOutputs returns the topics that a pattern matches, unless their source asks for results.
func mayBeOutputs(c *check, all Topics) Topics {
	return all.Usable().where(func(a *Topic) bool { return len(patterns(c, a.Name)) > 0 && c.source(a).Registry != spec.SinkRegistry })
}

// extendsMatch reports whether a topic is named after another one that the pattern matches.
func extendsMatch(c *check, topic, pattern string, list kadm.TopicDetails) bool {
	matches := func(name string) bool { return list.Has(name) && slices.Contains(patterns(c, name), pattern) }
	for i, c := range topic {
		if strings.ContainsRune("-._", c) && (matches(topic[:i]) || matches(topic[i+1:])) {
			return true
		}
	}
	return false
}

// neverRead returns the topics of which the group has no commit. The others stay sources, since a
// shard needs all of its topics.
func neverRead(ctx context.Context, c *check, all Topics) Topics {
	if len(all) == 0 {
		return nil
	}
	commits, err := c.commits(ctx)
	return all.where(func(a *Topic) bool {
		a.Err = err
		return err == nil && !slices.ContainsFunc(a.Partitions, commits.Has)
	})
}

// skip remembers the topics with a content, and reports each once. format has a %s for their names.
func skip(c *check, all Topics, with content, format string) {
	var news Topics
	for _, a := range all {
		if had, ok := c.Memory.skipped[skippedTopic{a.Name, a.ID}]; a.content == with && (!ok || had != with) {
			c.Memory.skipped[skippedTopic{a.Name, a.ID}] = with
			news = append(news, a)
		}
	}
	if len(news) > 0 {
		f := finding.New(finding.OutputsSkipped, format, words.List(news.Names(), mostListed))
		c.warn(c.topicsPath(news[0].Source), f.With("topics", words.Few(news.Names())))
	}
}
