package preflight

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file checks what updates need.

// forOutputs is forSizes for a check of sinks. It runs once more for their updates topics, as if these were the sinks.
func (c *check) forOutputs(all Topics, run func(usable Topics)) {
	c.forSizes(all, func(usable Topics) {
		size := c.plan
		if run(usable); size.Spec.Updates.Enabled() {
			c.become(size.Companion())
			run(usable.Usable().where(func(a *Topic) bool { return !a.spoilsSink }))
			c.become(size)
		}
	})
}

// warnOfUnrevised tells of sources that lose the first records of a window, or those that they may repeat, before it is
// too old to be revised.
func (c *check) warnOfUnrevised(all Topics) {
	p, what := &c.plan.Spec, "updates.revise plus the window"
	within := time.Duration(c.plan.LongestWithin())
	if within > 0 {
		what += " and unique.within"
	}
	short := all.where(func(a *Topic) bool {
		kept, setting := a.Settings.Whole()
		return setting != "" && kept < sum(sum(p.Window.Size, within), p.Updates.Revise)
	})
	if p.Updates.Revise > 0 && len(short) > 0 {
		needed := p.Updates.Revise.Milliseconds() + p.Window.Size.Milliseconds() + within.Milliseconds()
		f := finding.New(finding.ReviseRetention, "The retention of %s is less than %s, so some windows of %s cannot be "+
			"revised when late records arrive. Raise retention.ms, or min.compaction.lag.ms of a compacted topic, to at least %d.",
			named("topic", short.Names()), what, p.Window.Length(), needed)
		c.warn("updates.revise", f.With("window", p.Window.Length(), "ms_needed", needed, "topics", words.Few(short.Names())))
	}
}
