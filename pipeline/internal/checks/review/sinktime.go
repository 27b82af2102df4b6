package review

import (
	"slices"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/spec"
)

// This file reports a change of sink.time, after which a sink has results of two kinds.

func (v *version) timeIsStart() bool { return v.Spec.Sink.Time == spec.SinkTimeStart }

// otherSinkTime returns the value of sink.time that v does not have.
func (v *version) otherSinkTime() spec.SinkTime {
	if v.timeIsStart() {
		return spec.SinkTimeMiddle
	}
	return spec.SinkTimeStart
}

// checkSinkTime compares sink.time with that of the base.
func (c *change) checkSinkTime(sinks []string) {
	if c.base.timeIsStart() != c.next.timeIsStart() {
		c.reportSinkTime(sinks)
	}
}

// checkDeployedSinkTime compares sink.time with that of the deployed version. The setting shares its hash with the names
// of results. If these change too, only the last results can tell.
func (c *change) checkDeployedSinkTime(d *deployed) {
	if c.has(finding.SinkTimeChanged) || !slices.Contains(d.otherSettings(c.next), specfields.HashSinkSchema) {
		return
	}
	isKnown := d.differsOnlyInSinkTime(c.next)
	var sinks []string
	for _, sink := range sortedKeys(c.next.existing) {
		last := d.last[sink]
		if isKnown || last != nil && last.timeIsStart != c.next.timeIsStart() {
			sinks = append(sinks, sink)
		}
	}
	if len(sinks) > 0 {
		c.reportSinkTime(sinks)
	}
}

// differsOnlyInSinkTime reports whether v would have the deployed HashSinkSchema with the other sink.time.
func (d *deployed) differsOnlyInSinkTime(v *version) bool {
	guess := v.Spec
	guess.Sink.Time = v.otherSinkTime()
	return !slices.Contains(checkpoint.SettingsOf(guess).Changed(d.settings), specfields.HashSinkSchema)
}

func (c *change) reportSinkTime(sinks []string) {
	f := finding.New(finding.SinkTimeChanged, "The time of new results in %s will be the %s of their window instead of "+
		"the %s. A database that upserts by time gets a second row for each earlier window that a backfill writes again.",
		list(sinks), specfields.Text(c.next.Spec, "sink.time"), c.next.otherSinkTime())
	if c.next.Spec.Updates.Every > 0 {
		f.Message += " The same happens to the windows that are open now, because their partial results have the old time."
	}
	if len(c.next.Spec.Rollups) > 0 {
		f.Message += " The sinks of the rollups change in the same way."
	}
	if c.next.Spec.Updates.Revise > 0 {
		f.Message += " Windows from before the change are no longer revised."
	}
	if window := c.next.Spec.Window; window.Advance < window.Size {
		f.Message += " Because the windows overlap, a new result can also have the time of an earlier one, and overwrite it."
	}
	f.Message += " Convert the existing rows and check the queries that use the time, or write to a new sink."
	c.report(f, "sink.time")
}
