package checkpoint

import (
	"cmp"
	"fmt"
	"hash/crc32"

	"github.com/aggrun/aggrun/spec"
)

// This file hashes the start of a spec, which says where a pipeline without commits begins to read.

// StartMark is a hash of a spec's start, or 0 if the start is not known. A start has no effect on a group with commits,
// so another start does not make another version of the pipeline. The hash is stored only so that a user who changes
// the start can be told that.
type StartMark uint32

// MarkOfStart returns the StartMark of a start, which is never 0. The hashed text is released, so it must not change.
func MarkOfStart(s spec.Start) StartMark {
	text := fmt.Append(nil, cmp.Or(s.Kind, spec.StartEarliest), s.Time.UnixMilli(), s.Ago)
	return StartMark(max(1, crc32.ChecksumIEEE(text)))
}
