package preflight

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stages"
)

func replaces(s cluster.Settings) bool {
	return s.Value[cluster.TimestampType] == cluster.LogAppendTime
}

// warnOfSinkTimestamps tells of sinks that were there before, and whose timestamps are the broker's.
func (c *check) warnOfSinkTimestamps(all Topics) {
	var sinks []string
	for _, shared := range all.BySink() {
		if sink := c.report.Sinks[shared[0].Sink]; replaces(sink.Settings) && !replaces(cluster.Settings{Value: c.plan.Spec.Sink.Config}) {
			sinks = append(sinks, sink.Name)
		}
	}
	if slices.Sort(sinks); len(sinks) > 0 {
		c.warn("sink.topic", ReplacedTimestamps(c.Commands, sinks))
	}
}

// warnOfSourceTimestamps tells of sources whose records have no other event time than the broker's.
func (c *check) warnOfSourceTimestamps(all Topics) {
	replaced := all.where(func(a *Topic) bool { return !c.timed(a.Name) && replaces(a.Settings) })
	if len(replaced) == 0 {
		return
	}
	// A second stage must not be told to set source.time, because it would then stop following its first stage.
	follower := stages.NewFollower(c.plan, c.Writers, false)
	if sinks := replaced.where(func(a *Topic) bool { return follower.Follows(a.Name) }); len(sinks) > 0 {
		c.warn(c.source(sinks[0]).Path, ReplacedTimestamps(c.Commands, sinks.Names()))
	}
	if sources := replaced.where(func(a *Topic) bool { return !follower.Follows(a.Name) }); len(sources) > 0 {
		f := finding.New(finding.SourceTimestamps, "In %s, event time is when the broker wrote a record "+
			"(message.timestamp.type=LogAppendTime). If a field holds the time of the measurement, name it in source.time.",
			named("topic", sources.Names()))
		c.warn(c.source(sources[0]).Path, f.With("topics", words.Few(sources.Names())))
	}
}

// ReplacedTimestamps returns the warning of sinks that do not keep the timestamps of results.
func ReplacedTimestamps(commands advice.Commands, sinks []string) finding.Finding {
	command := commands.AlterTopic(sinks[0], cluster.TimestampType+"="+cluster.CreateTime)
	f := finding.New(finding.SinkTimestamps, "In %s, the broker replaces the timestamps of results with the time of "+
		"the write (message.timestamp.type=LogAppendTime). Consumers that rely on these timestamps will put results "+
		"in the wrong windows. To fix that, run `%s`%s.",
		named("sink", sinks), command, words.Choose(len(sinks), "", ", and likewise for the other sinks"))
	return f.Keyed(sinks).With("sinks", words.Few(sinks), "command", command)
}
