package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file warns of a deploy that changes the windows of a first stage whose results a second stage adds up. If hours
// become windows of 6 hours at 14:00, the first new window begins at 12:00, and the records of two hours count twice.

// checkResized looks at the first stages of a pipeline. The finding belongs to the first stage that changes.
func (c *change) checkResized() {
	for _, link := range preflight.SummedLinks(c.next.Plan, c.next.writers) {
		i := slices.IndexFunc(c.changes, func(other *change) bool { return other.next != nil && other.next.Plan == link.Writer })
		writer := c.changes[i]
		if !writer.resizes(link.Topic) {
			continue
		}
		f := finding.New(finding.StageResized, "The windows in %s are changing, and pipeline %s adds them up. The first "+
			"new window can overlap windows that are already written, so %[2]s would count their records twice. Its "+
			"window then carries the warning stage-rewritten until you backfill both stages with --overwrite and "+
			"--withdraw. To avoid that, write the new windows to another sink, and add them up in a new second stage.",
			link.Topic, c.name())
		writer.report(f.On(link.Topic), "window")
	}
}

// resizes reports whether the deploy changes the size or the alignment of the clock windows in one of its topics.
func (c *change) resizes(topic string) bool {
	next := c.next.SizeOf(topic)
	if next.Spec.Window.Kind() != spec.KindClock {
		return false
	}
	if c.base != nil && c.base.Writes(topic) {
		old := c.base.SizeOf(topic)
		if specfields.WindowText(old.Spec.Window) != specfields.WindowText(next.Spec.Window) {
			return true
		}
	}
	return next == c.next.Plan && c.resizesDeployed(topic)
}

// resizesDeployed is like resizes, but compares the first window size with the commits and the last result of a sink.
func (c *change) resizesDeployed(sink string) bool {
	d := c.next.deployed
	if d == nil || d.last[sink] == nil || !slices.Contains(d.differsIn(c.next), specfields.HashWindow) {
		return false
	}
	// That hash also covers max_gap and window.empty, which matter only to a pipeline that carries series state.
	hadOtherWindows := d.windowText(c.next.Spec, d.last[sink].size) != ""
	return hadOtherWindows || !c.next.Plan.Carries
}
