package preflight

import (
	"fmt"
	"maps"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds sinks and updates topics that would refuse results because of their timestamps.
//
// The timestamp of a result is the middle of its window. So the result of a month is up to 15.5 days old when it is
// written, a revision of it with revise: 2d is up to 17.5 days old, and a first start writes results that are as old as
// the records that it reads. A topic with a message.timestamp.before.max.ms of one day refuses all of these.

// ResultAges says how old the timestamps of a topic's results are when they are written.
type ResultAges struct {
	final   time.Duration // of a worker without a backlog; partial results are younger
	revised time.Duration // 0 unless the topic gets revised results
	history time.Duration // of the first result of a first start; 0 for other starts
}

// AgesIn returns the ages of results in a sink of one window size, or in its updates topic.
func AgesIn(p spec.Pipeline, isUpdatesTopic bool) ResultAges {
	ages := ResultAges{final: ageOfResults(p.Window)}
	if isUpdatesTopic && p.Updates.Revise > 0 {
		ages.revised = sum(lengthOf(p.Window)/2, p.Updates.Revise)
	}
	return ages
}

// refusedBy says which results a topic with some settings refuses, and why. It returns "" if the topic accepts all.
func (a ResultAges) refusedBy(settings cluster.Settings) string {
	limit, names := settings.TimestampLimit()
	if len(names) == 0 {
		return ""
	}
	because := ", because " + names[0] + " is " + words.Duration(limit) + " and the timestamp of a result is the middle of its window"
	switch {
	case a.final >= limit:
		return "results" + because + ", which is up to " + roughly(a.final) + " in the past when the result is written"
	case a.revised >= limit:
		return "results of revisions" + because + ", which is up to " + roughly(a.revised) + " in the past with updates.revise"
	case a.history >= limit:
		return "results of the older records that this first start reads" + because
	}
	return ""
}

// roughly formats a duration, a long one as in "15.5 days" or "12.1 hours".
func roughly(d time.Duration) string {
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%.1f days", d.Hours()/24)
	case d >= 2*time.Hour:
		return fmt.Sprintf("%.1f hours", d.Hours())
	}
	return words.Duration(d)
}

// RefusedByAge returns the warning of an existing topic that does not accept the timestamps of its results.
func RefusedByAge(commands advice.Commands, ages ResultAges, topic string, settings cluster.Settings) (_ finding.Finding, found bool) {
	refused := ages.refusedBy(settings)
	if refused == "" {
		return finding.Finding{}, false
	}
	f := finding.New(finding.ResultsRefused, "In topic %s, the broker will refuse %s. To lift the limit, run `%s`.",
		topic, refused, cluster.LiftTimestampLimitCommand(commands, topic, settings))
	return f.On(topic).With("sink", topic), true
}

// LiftedLimits returns the settings that let a new sink accept timestamps of any age, given the broker's defaults.
// No finite limit would do, since a backfill or the end of an outage can write any window. A limit in sink.config is
// the user's choice, and stays.
func LiftedLimits(sink spec.Sink, defaults map[string]string) map[string]string {
	lifted := map[string]string{}
	settings := inherited(sink, defaults)
	if _, limiting := settings.TimestampLimit(); len(limiting) == 0 {
		return lifted
	}
	// Both settings are lifted if the broker has both. When Kafka 3.9 validates a new topic, it reports the newer one as
	// unlimited even though the topic will inherit the limit of log.message.timestamp.difference.max.ms in it.
	for _, name := range []string{cluster.TimestampBefore, cluster.TimestampDifference} {
		if _, exists := settings.Value[name]; exists {
			lifted[name] = cluster.NoTimestampLimit
		}
	}
	return lifted
}

// inherited returns those of the broker's defaults that sink.config does not override. The default
// message.timestamp.type does not count, because aggrun sets it unless sink.config does.
func inherited(sink spec.Sink, defaults map[string]string) cluster.Settings {
	values := map[string]string{}
	maps.Copy(values, defaults)
	for name := range sink.Config {
		delete(values, name)
	}
	values[cluster.TimestampType] = sink.Config[cluster.TimestampType]
	return cluster.Settings{Value: values}
}

// warnOfRefusedResults checks the sinks of one window size, and their updates topics.
func (c *check) warnOfRefusedResults(all Topics) {
	p := c.plan.Spec
	for _, shared := range all.BySink() {
		sink := c.report.Sinks[shared[0].Sink]
		outputs := []*Sink{sink}
		if p.Updates.Enabled() {
			outputs = append(outputs, c.report.Sinks[p.Updates.TopicOf(sink.Name)])
		}
		for _, topic := range outputs {
			ages := AgesIn(p, topic != sink)
			ages.history = c.ageOfHistory(sink)
			if !topic.Exists {
				c.findRefusedByNewTopic(ages, topic.Name, shared[0])
			} else if f, found := RefusedByAge(c.Commands, ages, topic.Name, topic.Settings); found {
				c.warn("sink.topic", f)
			}
		}
	}
}

// ageOfHistory returns about how old the first result is that a first start writes to a sink. It is 0 for other starts.
func (c *check) ageOfHistory(sink *Sink) time.Duration {
	if sink.Oldest == stream.None {
		return 0
	}
	oldest := time.Unix(0, sink.Oldest)
	if written := time.Unix(0, c.report.Origin.Written[sink.Name]); written.After(oldest) {
		oldest = written
	}
	return time.Since(oldest)
}

// findRefusedByNewTopic checks a topic that is yet to be created. It logs nothing, since a worker checks the settings
// that the topic really has once it exists.
func (c *check) findRefusedByNewTopic(ages ResultAges, topic string, source *Topic) {
	sink := c.plan.Spec.Sink
	if refused := ages.refusedBy(cluster.Settings{Value: sink.Config}); refused != "" {
		f := finding.New(finding.ResultsRefused, "In topic %s, the broker will refuse %s. "+
			"Raise that limit in sink.config, or remove it.", topic, refused)
		c.find("sink.config", f.On(topic).With("sink", topic))
		return
	}
	// Reading a broker's settings needs a permission for the cluster, so its defaults are taken from the source.
	if refused := ages.refusedBy(inherited(sink, source.Settings.Default)); refused != "" {
		f := finding.New(finding.TimestampLimitLifted, "By default, the broker would refuse %s. "+
			"aggrun will create topic %s without that limit, unless a policy of the cluster forbids it.", refused, topic)
		c.find("sink.topic", f.On(topic).With("sink", topic))
	}
}
