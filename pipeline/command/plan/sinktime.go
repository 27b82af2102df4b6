package plan

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/spec"
)

// This file reports a change of sink.time, after which a sink has results of two kinds.

func timeOf(s spec.Sink) spec.SinkTime { return cmp.Or(s.Time, spec.SinkTimeMiddle) }

// checkSinkTime compares sink.time with that of the base.
func (c *change) checkSinkTime(sinks []string) {
	if old := timeOf(c.base.Spec.Sink); old != timeOf(c.next.Spec.Sink) {
		c.reportSinkTime(sinks, old)
	}
}

// checkDeployedSinkTime compares sink.time with that of the deployed version. The setting shares its hash with the names
// of results. If these change too, only the last results can tell.
func (c *change) checkDeployedSinkTime(d *deployed) {
	if c.has(finding.SinkTimeChanged) || !slices.Contains(d.otherSettings(c.next), specfields.HashSinkSchema) {
		return
	}
	next := timeOf(c.next.Spec.Sink)
	guess, isKnown := d.guessSink(c.next)
	var old spec.SinkTime
	var sinks []string
	for _, sink := range sortedKeys(c.next.existing) {
		was := next
		if isKnown {
			was = timeOf(guess)
		} else if last := d.last[sink]; last != nil {
			was = last.time
		}
		if was != next {
			old = was
			sinks = append(sinks, sink)
		}
	}
	if len(sinks) > 0 {
		c.reportSinkTime(sinks, old)
	}
}

func (c *change) reportSinkTime(sinks []string, old spec.SinkTime) {
	f := finding.New(finding.SinkTimeChanged, "The time of new results in %s will be the %s of their window instead of "+
		"the %s. A database that upserts by time gets a second row for each earlier window that a backfill writes again.",
		list(sinks), specfields.Text(c.next.Spec, "sink.time"), old)
	if c.next.Spec.Updates.Every > 0 {
		f.Message += " The same happens to the windows that are open now, because their partial results have the old time."
	}
	if len(c.next.Spec.Rollups) > 0 {
		f.Message += " The sinks of the rollups change in the same way."
	}
	if window := c.next.Spec.Window; window.Advance < window.Size {
		f.Message += " Because the windows overlap, a new result can also have the time of an earlier one, and overwrite it."
	}
	f.Message += " Convert the existing rows and check the queries that use the time, or write to a new sink."
	c.report(f, "sink.time")
}
