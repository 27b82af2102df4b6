package localrun

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file lets input that cannot even be made into a record count as a bad record, such as a row of CSV with too many
// cells. Its windows then carry the warning that a worker would give them. No value is bad in every format, so such input
// is fed as a tombstone, which Setup.IsUnreadable recognizes.

// rejectUnreadable turns the tombstones of a batch that stand for unreadable input into bad records.
func (r *Rig) rejectUnreadable(b *stream.Batch) {
	if r.IsUnreadable == nil || len(b.Tombstones) == 0 {
		return
	}
	tombstones := b.Tombstones[:0]
	for _, offset := range b.Tombstones {
		if r.IsUnreadable(offset) {
			b.Bad = append(b.Bad, stream.BadRecord{Offset: offset, Reason: "the input cannot be read"})
		} else {
			tombstones = append(tombstones, offset)
		}
	}
	b.Tombstones = tombstones
	slices.SortFunc(b.Bad, func(x, y stream.BadRecord) int { return cmp.Compare(x.Offset, y.Offset) })
}
