package preflight

import (
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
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
			a.refuse(stopf(finding.SourceRetention, "window", "its retention.ms is %d, less than %s = %d: records could be removed before they are read again; raise retention.ms, or use %s",
				kept.Milliseconds(), retentionFormula(c.plan.Spec.Window), least.Milliseconds(), smallerWindow(c.plan.Spec.Window)))
		}
	}
	c.report.Origin.Retention = func(topic string) int64 { return expiring[topic] }
}

// retentionFormula says how the retention that sources need follows from the spec.
func retentionFormula(w spec.Window) string {
	if w.Kind() == spec.KindSessions {
		return "2 x (2 x window.max + window.session + window.grace)"
	}
	if w.Kind() == spec.KindSpans {
		return "4 x (window.wait + window.grace)"
	}
	return "4 x (window.size + window.grace)"
}

// smallerWindow names what makes a replay shorter.
func smallerWindow(w spec.Window) string {
	if w.Kind() == spec.KindSessions {
		return "a smaller window.max"
	}
	if w.Kind() == spec.KindSpans {
		return "a smaller window.wait"
	}
	return "a smaller window"
}
