package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file finds pipelines that cannot continue the work of their base.

// pairRenamed joins a pipeline that is added with one that is removed, if they seem to be the same.
func (r *review) pairRenamed() {
	for _, added := range r.changes {
		if added.base != nil || added.next == nil {
			continue
		}
		i := slices.IndexFunc(r.changes, func(c *change) bool { return c.next == nil && c.base != nil && added.next.succeeds(c.base) })
		if i >= 0 {
			added.base, r.changes[i].base = r.changes[i].base, nil
		}
	}
	r.changes = slices.DeleteFunc(r.changes, func(c *change) bool { return c.base == nil && c.next == nil })
}

// succeeds reports whether v aggregates a topic of old into the same sink, or in the same way.
func (v *version) succeeds(old *version) bool {
	return len(v.keptSinks(old)) > 0 || v.Fingerprint == old.Fingerprint && len(v.topics) > 0 && slices.Equal(namesOf(v.topics), namesOf(old.topics))
}

func (c *change) checkIdentity() {
	if c.base.id() != c.next.id() {
		c.reportRenamed()
	} else if c.Offline {
		c.checkShards()
	}
}

// reportRenamed is an error if windows would be written twice. Online, that needs results in the sinks.
func (c *change) reportRenamed() {
	old := c.base.id()
	f := finding.New(finding.PipelineRenamed, "Pipeline %s was renamed from %s, and would start over with a new consumer group",
		c.name(), old)
	sinks := c.next.keptSinks(c.base)
	if len(sinks) > 0 {
		f.Message += ", though " + list(sinks) + " may already have its results"
	}
	id := c.next.Spec.Advise(advice.Set("id", old))
	f.Message += ". To continue where it left off, write " + id.String() + "."
	written := c.Offline || slices.ContainsFunc(c.next.findings, func(f finding.Finding) bool {
		return f.Code == finding.SinkShared || f.Code == finding.WindowsWrittenTwice
	})
	if len(sinks) == 0 || !written || c.next.Spec.Start.Kind == spec.StartLatest {
		f.Severity = finding.Warning
	}
	c.next.findings = slices.DeleteFunc(c.next.findings, func(f finding.Finding) bool { return f.Code == finding.SinkShared })
	c.report(f.Advising(id), "id")
}

// nextFingerprint returns the fingerprint that the next version has with its sources in the order of the base.
func (c *change) nextFingerprint() checkpoint.Fingerprint {
	p, _ := checkpoint.InOrderOf(c.next.Spec, c.base.Plan.Settings)
	return checkpoint.FingerprintOf(p)
}

// checkShards says offline what startup says of the commits online.
func (c *change) checkShards() {
	err := c.base.Fingerprint.MayTakeOver(c.nextFingerprint())
	if err == nil {
		return
	}
	path := "sink.topic"
	if c.base.Spec.Shard != c.next.Spec.Shard || c.base.Spec.Partitioner != c.next.Spec.Partitioner {
		path = "shard"
	}
	c.report(finding.New(finding.TakeoverRefused, "Workers would refuse to start with this change: %s",
		words.Stop(err.Error())), path)
}

// describeRemoved names what a pipeline leaves behind. Only aggrun reset deletes it.
func (c *change) describeRemoved() {
	name, sinks := c.base.Spec.Name, c.base.allSinksOf(c.base.topics)
	c.entry = Pipeline{Name: name, Action: Remove, Summary: "removed; its topics and its offsets stay"}
	f := finding.New(finding.PipelineRemoved, "Pipeline %s is removed.", name)
	c.detail("leaves", "consumer group %s, whose offsets expire after offsets.retention.minutes", groupname.Of(c.Group, c.base.id()))
	if len(sinks) > 0 {
		c.detail("wrote", "%s", list(sinks))
		f.Message += " It will write no more results to " + list(sinks) + "."
	}
	if len(sinks) > 0 && c.base.Spec.Sink.NeedsRegistry() {
		var subjects []string
		for _, sink := range sinks {
			subjects = append(subjects, sink+"-value")
		}
		c.detail("subjects", "%s, in the sink registry", list(subjects))
	}
	if c.base.Spec.OnError == spec.OnErrorDeadLetter || c.base.Spec.Late == spec.LateDeadLetter {
		c.detail("letters", "dead-letter topic %s, if it exists", c.base.DeadLetter())
	}
	if c.base.Plan.UsesState() {
		c.detail("state", "topic %s, if it exists; its records expire after 14 days",
			planner.StateTopic(groupname.Of(c.Group, c.base.id())))
	}
	if c.base.Spec.Export.Enabled() {
		c.detail("exported", "to %s, whose rows stay even after a reset", targetText(c.base))
	}
	c.detail("reset", "to delete these after the deployment, run `%s`", c.commands(c.base).Reset())
	c.findings = append(c.findings, f.At(c.base.Spec, ""))
}
