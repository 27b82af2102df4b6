package checkpoint

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Workers can differ in their time zone data, and then in where a local day begins. So a commit of calendar
// windows says where the first undecided window begins. A worker that has it begin elsewhere takes over as
// after a change of the window: it reads that window again from its own start. If the source no longer has it,
// the window continues from the start that it had, which is where the last written one ended.

// zoneData is what Takeover.Changed names then.
const zoneData = "time zone data"

// CalendarMark is the SectionCalendar of a commit whose committed-through time is closed.
func CalendarMark(w stream.Windows, closed int64) string {
	if w.Calendar == nil || closed == stream.None {
		return ""
	}
	return string(binary.AppendVarint(nil, w.Undecided(closed)))
}

// otherZoneData reports whether the worker that made c had other boundaries for the same windows.
func (p Rules) otherZoneData(c *Checkpoint) bool {
	mark := c.Sections[SectionCalendar]
	return mark != "" && c.Fingerprint[aspectOf(specfields.HashWindow)] == p.Fingerprint[aspectOf(specfields.HashWindow)] && mark != CalendarMark(p.Windows, c.Closed)
}

// keepStart lets a position whose open windows continue do so across other time zone data. If the last written
// window ends a little later by this process's data, it must not count as open again.
func (p Rules) keepStart(pos *Position, closed int64) {
	if !slices.Contains(pos.Takeover.Changed, zoneData) {
		return
	}
	if pos.change == OtherLimits {
		pos.Takeover.Fate = OldStart
	}
	pos.Takeover.Closed, pos.keptStart = max(closed, p.Nearest(closed)), true
	pos.Checkpoint.Closed = pos.Takeover.Closed
}
