package join

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/internal/files/lookup"
)

// This file hashes the rows of a table that apply up to some event time. Checkpoints store these hashes, so the way in
// which they are computed must not change.

// History has an entry for each time at which rows of a table begin to apply, in ascending order.
type History []historyEntry

type historyEntry struct {
	since int64  // an event time, in ns
	sum   uint32 // of the hashes of all rows that begin by then; a sum does not depend on their order
}

// BeginsAfter reports whether a table has rows, and none of them applies at an event time.
func (h History) BeginsAfter(at int64) bool { return len(h) > 0 && h[0].since > at }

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
	return historyOf(x, header, func(text []byte, row int) []byte {
		for _, column := range columns {
			text = appendCounted(text, t.Cell(row, column))
		}
		return text
	})
}

// Reading is a column in one of the forms in which a spec reads it.
type Reading struct {
	Column string // its name in the spec
	Form   Form
	Cells  *Cells
}

// NewValueHistory is like NewHistory, but hashes what the spec gets from each cell instead of its text. So 3.5, 3.50 and
// $3.5 have the same hash as prices, and different ones as groups. The order of the readings makes a difference.
func NewValueHistory(x *Index, readings []Reading) History {
	var header []byte
	for _, r := range readings {
		header = appendCounted(header, r.Column)
		header = append(header, byte(r.Form))
	}
	return historyOf(x, header, func(text []byte, row int) []byte {
		for _, r := range readings {
			text = r.AppendValue(text, row)
		}
		return text
	})
}

// AppendValue appends bytes that are equal for two rows only if their values are.
func (r Reading) AppendValue(to []byte, row int) []byte {
	c := r.Cells
	if c.codes != nil {
		code := c.codes[row+1]
		value := c.texts[c.bounds[code]:c.bounds[code+1]]
		return append(binary.AppendUvarint(to, uint64(len(value))), value...)
	}
	number := 0.0
	if c.numbers != nil {
		number = c.numbers[row+1]
	}
	if math.IsNaN(number) {
		return append(to, 0) // The bits of a NaN depend on where it comes from.
	}
	return binary.BigEndian.AppendUint64(append(to, 1), math.Float64bits(number))
}

// historyOf hashes each row of an index: a header that all rows share, its key, its since, and what appendCells adds.
func historyOf(x *Index, header []byte, appendCells func(text []byte, row int) []byte) History {
	headerHash := sha256.Sum256(header)

	sums := map[int64]uint32{}
	var text []byte
	for key, versions := range x.Keys() {
		for _, v := range versions {
			text = append(text[:0], headerHash[:8]...)
			text = appendCounted(text, key)
			text = binary.AppendVarint(text, v.Since)
			text = appendCells(text, v.Row)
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
