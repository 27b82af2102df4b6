package preflight

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file finds the topics that the sources match, and reads what several checks need of them.

// findTopics puts the topics into the report that match the source and are not read yet. It returns
// all topics that exist.
func (c *check) findTopics(ctx context.Context) (kadm.TopicDetails, error) {
	list, err := c.cluster.List(ctx, c.Limits.ListAge)
	if err != nil {
		return nil, cluster.Denied(err, "list topics")
	}
	var found Topics
	for name, d := range list {
		if !c.reads(name) && c.plan.Matches(name, c.Writers) && c.Known.IsSelected(c.plan, name) {
			found = append(found, c.newTopic(d))
		}
	}
	slices.SortFunc(found, func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
	c.report.Topics = append(c.unlisted(ctx, list), withoutOutputs(ctx, c, found, list)...)
	c.report.Follows = c.onlyFollows()
	if len(c.report.Topics) == 0 && c.Running == nil {
		c.noTopic(list)
	}
	return list, nil
}

// noTopic reports that no topic matches the source. That is no problem if another pipeline will create it.
func (c *check) noTopic(list kadm.TopicDetails) {
	const waits = "No topic matches the source yet, so the pipeline will wait for one."
	if c.report.Follows {
		c.report.NoTopic = finding.New(finding.NoTopic, waits)
		c.report.NoTopic.Severity = finding.Note
		return
	}
	ending := cmp.Or(didYouMean(c.plan.Spec.Sources[0].Topics, list), ".")
	c.report.NoTopic = finding.New(finding.NoTopic, waits+" Check the spelling%s", ending)
	c.find(c.topicsPath(0), c.report.NoTopic)
}

func (c *check) newTopic(d kadm.TopicDetail) *Topic {
	a := &Topic{Name: d.Topic, ID: d.ID, Sink: c.plan.Sink(d.Topic)}
	a.Source, _ = c.plan.SourceOf(d.Topic)
	for _, p := range d.Partitions.Sorted() {
		a.Partitions = append(a.Partitions, stream.Partition{Topic: d.Topic, ID: p.Partition})
		// A partition that is being reassigned lists its old and its new replicas, so the shortest list counts.
		if a.replicas == 0 || len(p.Replicas) < a.replicas {
			a.replicas = len(p.Replicas)
		}
	}
	if d.Err != nil {
		a.Err = cluster.Denied(d.Err, "describe topic "+d.Topic)
	}
	return a
}

// unlisted returns the topics that the spec names or that were read before, if brokers do not list them.
// Each has the reason: brokers do not list a topic that is denied to us, either. It leaves out those
// that one of the plans will create.
func (c *check) unlisted(ctx context.Context, list kadm.TopicDetails) (all Topics) {
	names := slices.AppendSeq(c.plan.Exact(), maps.Keys(c.Memory.read))
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		_, listed := list[name]
		return listed || c.reads(name) || !c.Known.IsSelected(c.plan, name) ||
			slices.ContainsFunc(c.Writers, func(p *planner.Plan) bool { return p.Writes(name) })
	})
	missing, errs := c.cluster.Missing(ctx, names)
	for _, name := range names {
		a := c.newTopic(kadm.TopicDetail{Topic: name})
		if a.Err = cmp.Or(errs[name], missing[name], errUnlisted); errors.Is(a.Err, kerr.UnknownTopicOrPartition) {
			if !slices.Contains(c.plan.Exact(), name) {
				delete(c.Memory.read, name)
				continue
			}
			a.deleted = c.Memory.read[name] != nil
			a.Err = &located{c.missingTopic(a, list)}
		}
		all = append(all, a)
	}
	return all
}

var errUnlisted = errors.New("the topic is new, and the brokers do not list it yet")

// onlyFollows reports whether every topic that the plan names is written by another plan.
func (c *check) onlyFollows() bool {
	names := c.plan.Exact()
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
		return !slices.ContainsFunc(c.Writers, func(p *planner.Plan) bool { return p != c.plan && p.Writes(name) })
	})
}

// readSettings reads the settings of topics and of their sinks, in one request.
func (c *check) readSettings(ctx context.Context, all Topics) {
	names := all.Names()
	for name, sink := range c.report.Sinks {
		if sink.Exists {
			names = append(names, name)
		}
	}
	found := c.cluster.Settings(ctx, names)
	for _, a := range all {
		a.Settings, a.Err = found[a.Name], found[a.Name].Err
	}
	for name, sink := range c.report.Sinks {
		sink.Settings = found[name]
	}
}

// readTails reads the last records of those topics that no check has read yet.
func (c *check) readTails(ctx context.Context, all Topics) {
	all = all.where(func(a *Topic) bool { return a.Tail == nil })
	tails := c.cluster.Tails(ctx, all.Names(), c.Sample)
	for _, a := range all {
		a.Tail = tails[a.Name]
	}
}

// commits returns the group's commits, as the first check that needed them has found them.
func (c *check) commits(ctx context.Context) (cluster.Commits, error) {
	if c.report.Commits == nil {
		commits, err := c.cluster.Commits(ctx, c.Group)
		if err != nil {
			return nil, err
		}
		c.report.Commits = commits
	}
	return c.report.Commits, nil
}

// allBad decodes the last records of a topic, and returns the bad ones. It returns none if one record can
// be used, or after an error: the worker meets that again, and reports it.
func (c *check) allBad(ctx context.Context, a *Topic) (bad []stream.BadRecord) {
	decoder := c.decoder(a)
	for _, rec := range a.Last() {
		b, ok := cluster.DecodeOne(ctx, decoder, rec)
		if !ok || len(b.Offsets) > 0 {
			return nil
		}
		bad = append(bad, b.Bad...)
	}
	return bad
}

// decoder returns a decoder of a topic's records that leaves no trace.
func (c *check) decoder(a *Topic) *records.Decoder {
	trial := c.schemas.Trial(slog.New(slog.DiscardHandler))
	trial.Count = func(string) int { return len(a.Partitions) }
	return trial.NewDecoder()
}

func (c *check) source(a *Topic) *spec.Source { return &c.plan.Spec.Sources[a.Source] }

// isPlain reports whether the records of a topic are plain JSON.
func (c *check) isPlain(a *Topic) bool { return c.source(a).Format.Schemaless() }

// timed reports whether a field holds the event time of a topic's records.
func (c *check) timed(topic string) bool {
	source, ok := c.plan.SourceOf(topic)
	return ok && c.plan.Spec.Sources[source].Time != nil
}

// topicsPath returns where a source names its topics.
func (c *check) topicsPath(source int) string {
	s := &c.plan.Spec.Sources[source]
	if s.Regex != "" {
		return s.Path + ".regex"
	}
	return s.Path + ".topics"
}
