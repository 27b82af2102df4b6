package preflight

import (
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
)

// checkRetention refuses topics whose records cannot be read a second time, unless snapshots replace them.
func checkRetention(c *check, all Topics) {
	forReplay, withSnapshots := planner.Open(c.plan).Retention()
	replay, least := time.Duration(forReplay), time.Duration(withSnapshots)
	expiring := map[string]int64{}
	for _, a := range all {
		if policy := a.Settings.Value[cluster.CleanupPolicy]; strings.Contains(policy, "compact") {
			a.refuse(stopf(finding.SourceCompacted, "", "it is compacted (cleanup.policy=%s): records that open windows need would vanish before they are read again; aggregate from a topic with cleanup.policy=delete", policy))
		}
		switch kept, limited := a.Settings.Retention(); {
		case !limited || kept >= replay:
		case kept >= least:
			a.Expires, expiring[a.Name] = kept, int64(kept)
		case least == time.Minute && replay > least:
			a.refuse(stopf(finding.SourceRetention, "window", "its retention.ms is %d, less than a minute: records could be removed before a snapshot has them; raise retention.ms", kept.Milliseconds()))
		default:
			a.refuse(stopf(finding.SourceRetention, "window", "its retention.ms is %d, less than 4 x (window.size + window.grace) = %d: records could be removed before they are read again; raise retention.ms, or use a smaller window", kept.Milliseconds(), least.Milliseconds()))
		}
	}
	c.report.Origin.Retention = func(topic string) int64 { return expiring[topic] }
}
