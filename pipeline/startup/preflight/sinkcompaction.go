package preflight

import (
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

// This file warns of compacted sinks and updates topics. The key of a result names its group but not its window, so
// compaction keeps only one window of each group. That is not refused, because some users want just the latest value.

// CompactedResults returns the warning of an existing topic that is compacted.
func CompactedResults(commands advice.Commands, topic string, settings cluster.Settings) (_ finding.Finding, found bool) {
	if !settings.Compacted() {
		return finding.Finding{}, false
	}
	f := finding.New(finding.ResultsCompacted, "Topic %s has cleanup.policy=%s. The key of a result does not include "+
		"its window, so Kafka keeps only the last result of each group and removes those of other windows. "+
		"Unless that is intended, check that the topic's retention.ms is long enough, and run `%s`.",
		topic, settings.Value[cluster.CleanupPolicy], commands.AlterTopic(topic, cluster.CleanupPolicy+"=delete"))
	return f.On(topic).With("sink", topic), true
}

// warnOfCompactedResults checks the sinks of one window size, or their updates topics.
func (c *check) warnOfCompactedResults(all Topics) {
	for _, shared := range all.BySink() {
		sink := c.report.Sinks[shared[0].Sink]
		if f, found := CompactedResults(c.Commands, sink.Name, sink.Settings); found {
			c.warn("sink.topic", f)
		}
	}
}
