package plan

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file says what a deploy does to updates topics.

// updatesOf returns the updates topics of some source topics, in all window sizes.
func (v *version) updatesOf(topics []*topic) (all []string) {
	if !v.Spec.Updates.Enabled() {
		return nil
	}
	for _, sink := range v.allSinksOf(topics) {
		all = append(all, v.Spec.Updates.TopicOf(sink))
	}
	return all
}

// checkUpdates reports updates topics that get no more records, though their sinks do.
func (c *change) checkUpdates() {
	if left := c.base.updatesOf(realOnes(c.base.topics)); len(left) > 0 && c.base.Spec.Updates.Topic != c.next.Spec.Updates.Topic {
		c.report(finding.New(finding.UpdatesStopped, "Pipeline %s will no longer write to %s, so the windows that are "+
			"open now will never get a final result there. Move the consumers to the sink, or to the new updates topic.",
			c.name(), list(left)), "updates.topic")
	}
	if c.next.Spec.Updates.Revise < c.base.Spec.Updates.Revise {
		which := "any windows"
		if revise := c.next.Spec.Updates.Revise; revise > 0 {
			which = "the windows that ended more than " + words.Duration(revise) + " ago"
		}
		c.report(finding.New(finding.RevisionsEnded, "Pipeline %s will no longer revise %s. To apply late records to them, "+
			"run a backfill with --overwrite.", c.name(), which), "updates.revise")
	}
}
