package preflight

import (
	"log/slog"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
)

// This file warns of compacted sinks and updates topics. The key of a result names its group but not its window, so
// compaction keeps only one window of each group. That is not refused, because some users want just the latest value.

// CompactedResults returns the warning of an existing topic that is compacted.
func CompactedResults(topic string, settings cluster.Settings) (_ Line, found bool) {
	if !settings.Compacted() {
		return Line{}, false
	}
	message := "the topic has cleanup.policy=" + settings.Value[cluster.CleanupPolicy] + " and the key of a result does not include its window, " +
		"so Kafka keeps only the last result of each group and removes those of other windows; unless that is intended, " +
		"check that its retention.ms is long enough, and run " + cluster.AlterCommand(topic, cluster.CleanupPolicy, "delete")
	return Line{nil, slog.LevelWarn, message, []any{"sink", topic}}, true
}

// warnOfCompactedResults checks the sinks of one window size, or their updates topics.
func (c *check) warnOfCompactedResults(all Topics) {
	for _, shared := range all.BySink() {
		sink := c.report.Sinks[shared[0].Sink]
		if line, found := CompactedResults(sink.Name, sink.Settings); found {
			c.warn(finding.ResultsCompacted, "sink.topic", line.Message, line.Attrs...)
		}
	}
}
