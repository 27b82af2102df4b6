package preflight

import (
	"log/slog"
	"slices"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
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
		line := ReplacedTimestamps(sinks)
		c.warn(finding.SinkTimestamps, "sink.topic", line.Message, line.Attrs...)
	}
}

// warnOfSourceTimestamps tells of sources whose records have no other event time than the broker's.
func (c *check) warnOfSourceTimestamps(all Topics) {
	if sources := all.where(func(a *Topic) bool { return !c.timed(a.Name) && replaces(a.Settings) }); len(sources) > 0 {
		c.warn(finding.SourceTimestamps, c.source(sources[0]).Path, "event time is when the broker wrote a record (message.timestamp.type=LogAppendTime); "+
			"if a field has the time of the measurement, name it in source.time", "topics", sources.Names())
	}
}

// ReplacedTimestamps returns the warning of sinks that do not keep the timestamps of results.
func ReplacedTimestamps(sinks []string) Line {
	return Line{nil, slog.LevelWarn, "the broker replaces the timestamps of results by the time at which it writes them (message.timestamp.type=LogAppendTime): " +
		"who reads these sinks sees results in the wrong windows",
		[]any{"sinks", sinks, "command", cluster.AlterCommand(sinks[0], cluster.TimestampType, cluster.CreateTime)}}
}
