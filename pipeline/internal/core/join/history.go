package join

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/internal/lookup"
)

// This file hashes the rows of a table that apply up to some event time. Checkpoints store these hashes, so the way in
// which they are computed must not change.

// History has an entry for each time at which rows of a table begin to apply, in ascending order.
type History []historyEntry

type historyEntry struct {
	since int64  // an event time, in ns
	sum   uint32 // of the hashes of all rows that begin by then; a sum does not depend on their order
}

// NewHistory hashes the key, the since and the named columns of each row of an index.
func NewHistory(t *lookup.Table, x *Index, names []string) History {
	var columns []int
	var header []byte
	for _, name := range slices.Sorted(slices.Values(names)) {
		column := t.Column(name)
		columns = append(columns, column)
		header = appendCounted(header, name)
		header = appendCounted(header, t.Choices(column))
	}
	headerHash := sha256.Sum256(header)

	sums := map[int64]uint32{}
	var text []byte
	for key, versions := range x.Keys() {
		for _, v := range versions {
			text = append(text[:0], headerHash[:8]...)
			text = appendCounted(text, key)
			text = binary.AppendVarint(text, v.Since)
			for _, column := range columns {
				text = appendCounted(text, t.Cell(v.Row, column))
			}
			hash := sha256.Sum256(text)
			sums[v.Since] += binary.BigEndian.Uint32(hash[:])
		}
	}

	h := make(History, 0, len(sums))
	for since, sum := range sums {
		h = append(h, historyEntry{since, sum})
	}
	slices.SortFunc(h, func(a, b historyEntry) int { return cmp.Compare(a.since, b.since) })
	for i := 1; i < len(h); i++ {
		h[i].sum += h[i-1].sum
	}
	return h
}

func appendCounted(to []byte, text string) []byte {
	return append(binary.AppendUvarint(to, uint64(len(text))), text...)
}

// Through returns the hash of the rows that begin to apply at or before an event time.
func (h History) Through(eventTime int64) uint32 {
	count := sort.Search(len(h), func(i int) bool { return h[i].since > eventTime })
	if count == 0 {
		return 0
	}
	return h[count-1].sum
}
