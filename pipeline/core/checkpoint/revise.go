package checkpoint

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/core/state"
)

// This file stores which written windows have missed late records of a partition, so that a revision run still computes
// them again after a restart. They are the windows that end in the range (after, through], of event times in
// nanoseconds.

// ReviseSection returns the content of SectionRevise for a range of window ends. It is "" if the range is empty.
func ReviseSection(after, through int64) string {
	if through <= after {
		return ""
	}
	b := binary.AppendVarint(nil, after)
	b = binary.AppendVarint(b, through)
	return string(b)
}

// Unrevised returns the range in a checkpoint's SectionRevise. Both times are 0 if no window has to be revised.
func (c *Checkpoint) Unrevised() (after, through int64) {
	r := state.NewReader([]byte(c.Sections[SectionRevise]))
	after = r.Int()
	through = r.Int()
	if r.Err() != nil { // This includes a checkpoint without the section.
		return 0, 0
	}
	return after, through
}
