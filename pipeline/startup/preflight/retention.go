package preflight

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/spec"
)

// checkRetention refuses topics whose records cannot be read a second time, unless snapshots replace them.
func checkRetention(c *check, all Topics) {
	forReplay, withSnapshots := c.plan.Retention()
	replay, least := time.Duration(forReplay), time.Duration(withSnapshots)
	within, plusWithin := time.Duration(c.plan.LongestWithin()), ""
	if within > 0 {
		plusWithin = " + unique.within"
	}
	forWait := time.Duration(c.plan.WaitRetention())
	expiring := map[string]int64{}
	for _, a := range all {
		kept, setting := a.Settings.Whole()
		if setting != "" && kept < max(replay, forWait) {
			a.Retention = kept
			expiring[a.Name] = int64(kept)
		}
		switch {
		case setting == "" || kept >= replay, setting == cluster.CompactionLag && kept == 0:
		case kept >= least:
			a.Expires = kept
		case least == sum(time.Minute, within) && replay > least:
			a.refuse(stopf(finding.SourceRetention, "window", "%s, less than a minute%s, so records could be removed "+
				"before a snapshot includes them. Raise %s", a.Keeps(), plusWithin, setting))
		default:
			a.refuse(stopf(finding.SourceRetention, "window", "%s, less than %s = %d, so records of open windows could "+
				"be removed before a restart reads them again. Raise %s, or use %s",
				a.Keeps(), retentionFormula(c.plan.Spec.Window)+plusWithin, least.Milliseconds(), setting, smallerWindow(c.plan.Spec.Window)))
		}
		if a.Settings.Compacted() && a.Settings.Lag() == 0 {
			a.refuse(stopf(finding.SourceCompacted, "", "it is compacted (cleanup.policy=%s) without a compaction lag, "+
				"so records of open windows could be removed before a restart reads them again. "+
				"Set its min.compaction.lag.ms to the longest time that workers may be down, at least %d, and wait for that "+
				"time to pass. Alternatively, aggregate from a topic with cleanup.policy=delete, which is the only way on "+
				"services that do not offer this setting, such as MSK Serverless",
				a.Settings.Value[cluster.CleanupPolicy], least.Milliseconds()))
		}
	}
	c.report.Origin.Retention = func(topic string) int64 { return expiring[topic] }
}

// Keeps says how long the topic keeps all records, for a message: its retention.ms is 1000.
func (a *Topic) Keeps() string {
	kept, setting := a.Settings.Whole()
	return fmt.Sprintf("its %s is %d", setting, kept.Milliseconds())
}

// retentionFormula says how the retention that sources need follows from the spec.
func retentionFormula(w spec.Window) string {
	grace := "window.grace"
	if w.HasDefaultGrace() { // The default gives way to the retention.
		grace = words.Duration(w.LeastGrace())
	}
	if w.Kind() == spec.KindSessions {
		return "2 x (2 x window.max + window.session + " + grace + ")"
	}
	if w.Kind() == spec.KindSpans {
		return "4 x (window.wait + " + grace + ")"
	}
	return "4 x (window.size + " + grace + ")"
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
