package kafka

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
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

// outputs is what is known about the topics that patterns match. Discovery uses it.
type outputs struct {
	mixed map[string]bool       // the patterns that match a topic of original records
	left  map[leftTopic]content // the topics that are not read
}

// leftTopic tells a topic from one that was made anew with its name.
type leftTopic struct {
	name string
	id   kadm.TopicID
}

// withoutOutputs removes the topics that other specs write. list holds the topics that exist.
func (r *run) withoutOutputs(ctx context.Context, found []*newTopic, list kadm.TopicDetails) []*newTopic {
	if r.outputs.left == nil {
		r.outputs = outputs{map[string]bool{}, map[leftTopic]content{}}
	}
	found = slices.DeleteFunc(found, func(a *newTopic) bool { return r.outputs.left[leftTopic{a.Topic, a.ID}] == output })
	suspects := slices.DeleteFunc(slices.Clone(found), func(a *newTopic) bool {
		return a.Err != nil || len(r.patterns(a.Topic)) == 0 || r.plan.Spec.Sources[a.source].Registry == spec.SinkRegistry
	})
	r.findContents(ctx, suspects)
	left := r.neverRead(ctx, slices.DeleteFunc(usable(suspects), func(a *newTopic) bool { return r.isMeant(a, list) }))
	r.leave(left, output, "these topics hold results or dead letters of aggrun, so patterns do not take them; to read one, name it exactly")
	r.leave(left, undecided, "these topics are empty and named like sinks, so patterns take them only after their first record")
	return slices.DeleteFunc(found, func(a *newTopic) bool { return slices.Contains(left, a) })
}

func (r *run) patterns(topic string) []string { return planner.Open(r.plan).Patterns(topic) }

// findContents finds what topics hold. Their last records are read only if their schemas do not tell.
func (r *run) findContents(ctx context.Context, all []*newTopic) {
	each(all, func(a *newTopic) {
		if r.source[a.source] != nil {
			a.schema, a.err = r.latest(ctx, a)
		}
	})
	var names []string
	for _, a := range usable(all) {
		if a.schema == nil || isResultSchema(a.schema) {
			names = append(names, a.Topic)
		}
	}
	tails := r.tails(ctx, names)
	for _, a := range usable(all) {
		a.content, a.err = contentOf(tails[a.Topic])
	}
	for _, a := range usable(all) {
		for _, pattern := range r.patterns(a.Topic) {
			r.outputs.mixed[pattern] = r.outputs.mixed[pattern] || a.content == original
		}
	}
}

func isResultSchema(s *codec.Schema) bool {
	_, ok := s.Number("window_size")
	return ok
}

// contentOf judges the last records of a topic; nil: they were not needed. Whoever reads the topic
// reports a missing permission.
func contentOf(t *tail) (content, error) {
	switch {
	case t == nil || errors.As(t.err, new(*stream.Stop)) || slices.ContainsFunc(t.records, isOriginal):
		return original, nil
	case t.err != nil || len(t.records) == 0:
		return undecided, t.err
	}
	return output, nil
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
func (r *run) isMeant(a *newTopic, list kadm.TopicDetails) bool {
	written := a.content == output || strings.HasSuffix(a.Topic, "-aggregated") || strings.HasSuffix(a.Topic, "-dead-letter")
	return a.content == original || slices.ContainsFunc(r.patterns(a.Topic), func(pattern string) bool {
		return (!written || !r.outputs.mixed[pattern]) && !r.extendsMatch(a.Topic, pattern, list)
	})
}

// extendsMatch reports whether a topic is named after another one that the pattern matches.
func (r *run) extendsMatch(topic, pattern string, list kadm.TopicDetails) bool {
	matches := func(name string) bool { return list.Has(name) && slices.Contains(r.patterns(name), pattern) }
	for i, c := range topic {
		if strings.ContainsRune("-._", c) && (matches(topic[:i]) || matches(topic[i+1:])) {
			return true
		}
	}
	return false
}

// neverRead returns the topics of which the group has no commit. The others stay sources, since a
// shard needs all of its topics.
func (r *run) neverRead(ctx context.Context, all []*newTopic) []*newTopic {
	if len(all) == 0 {
		return nil
	}
	commits, err := r.commits(ctx)
	return slices.DeleteFunc(all, func(a *newTopic) bool {
		a.err = err
		return err != nil || slices.ContainsFunc(a.Partitions.Numbers(), func(id int32) bool { return begun(commits, stream.Partition{Topic: a.Topic, ID: id}) })
	})
}

// leave remembers the topics with a content, and logs each once.
func (r *run) leave(all []*newTopic, with content, message string) {
	var names []string
	for _, a := range all {
		if had, ok := r.outputs.left[leftTopic{a.Topic, a.ID}]; a.content == with && (!ok || had != with) {
			r.outputs.left[leftTopic{a.Topic, a.ID}] = with
			names = append(names, a.Topic)
		}
	}
	if len(names) > 0 {
		r.log.Info(message, "topics", stream.Few(names))
	}
}
