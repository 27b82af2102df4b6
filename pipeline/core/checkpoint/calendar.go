package checkpoint

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file handles workers that differ in their time zone data, and so in where a local day begins.
//
// A commit of calendar windows says where its first open window begins. A worker that has it begin elsewhere takes over
// as after a change of the window: it reads that window again from its own start. If the source no longer has these
// records, the window continues from the start that it had, which is where the last written one ended.
//
// The committed-through time (Checkpoint.CommittedThrough) says that all windows which end by then are final, and later
// ones are open. It is an event time in nanoseconds, or None if no window is final.

// zoneData is what Takeover.Changed names if the time zone data differ.
const zoneData = "time zone data"

// CalendarMark returns the SectionCalendar of a commit, which is the start of its first open window. It is "" unless
// the windows are calendar windows, of which some are final.
func CalendarMark(w stream.Windows, committedThrough int64) string {
	if w.Calendar == nil || committedThrough == stream.None {
		return ""
	}
	firstOpenStart := w.EarliestOpenStart(committedThrough)
	return string(binary.AppendVarint(nil, firstOpenStart))
}

// otherZoneData reports whether the worker that made a checkpoint had the same window in its spec, but had the first
// open window begin at another time.
func (r Rules) otherZoneData(c *Checkpoint) bool {
	storedStart := c.Sections[SectionCalendar]
	if storedStart == "" {
		return false
	}
	window := aspectOf(specfields.HashWindow)
	sameWindowSpec := c.Fingerprint[window] == r.Fingerprint[window]
	return sameWindowSpec && storedStart != CalendarMark(r.Windows, c.CommittedThrough)
}

// keepStart adjusts a takeover whose open windows continue, if the commit was made with other time zone data.
//
// Say that the last written day ended at 22:00 UTC, and that it ends at 23:00 by this process's data. That day must not
// count as open again, so the committed-through time moves to 23:00. It never moves back.
func (r Rules) keepStart(pos *Position, committedThrough int64) {
	if !slices.Contains(pos.Takeover.Changed, zoneData) {
		return
	}
	// Outcome tells the user what becomes of the open windows. pos.change is the difference from the version that made the
	// commit, which is OtherLimits for other time zone data. After a larger change, that one is reported instead.
	if pos.change == OtherLimits {
		pos.Takeover.Outcome = OldStart
	}
	ownBoundary := r.Nearest(committedThrough)
	pos.Takeover.CommittedThrough = max(committedThrough, ownBoundary)
	pos.Checkpoint.CommittedThrough = pos.Takeover.CommittedThrough
	pos.keptStart = true // The move skips no window, so series keep their last samples (carry.go).
}
