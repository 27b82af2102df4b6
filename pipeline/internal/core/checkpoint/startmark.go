package checkpoint

import (
	"cmp"
	"fmt"
	"hash/crc32"

	"github.com/aggrun/aggrun/spec"
)

// StartMark tells a spec's start from others. It is no part of a version, since a start has no effect
// on a group with commits. It is stored only to say so when it changes. 0: not known.
type StartMark uint32

// MarkOfStart returns the mark of a start.
func MarkOfStart(s spec.Start) StartMark {
	return StartMark(max(1, crc32.ChecksumIEEE(fmt.Append(nil, cmp.Or(s.Kind, spec.StartEarliest), s.Time.UnixMilli(), s.Ago))))
}
