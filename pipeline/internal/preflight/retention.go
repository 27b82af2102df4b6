package preflight

import (
	"strings"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/cluster"
)

// checkRetention refuses topics whose records cannot be read a second time.
func checkRetention(c *check, all Topics) {
	need := 4 * (c.plan.Spec.Window.Size + c.plan.Spec.Window.Grace)
	for _, a := range all {
		if policy := a.Settings.Value[cluster.CleanupPolicy]; strings.Contains(policy, "compact") {
			a.refuse(stopf(finding.SourceCompacted, "", "it is compacted (cleanup.policy=%s): records that open windows need would vanish before they are read again; aggregate from a topic with cleanup.policy=delete", policy))
		}
		if kept, limited := a.Settings.Retention(); limited && kept < need {
			a.refuse(stopf(finding.SourceRetention, "window", "its retention.ms is %d, less than 4 x (window.size + window.grace) = %d: records could be removed before they are read again; raise retention.ms, or use a smaller window", kept.Milliseconds(), need.Milliseconds()))
		}
	}
}
