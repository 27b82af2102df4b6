package influx

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file fills the column stream.FieldNames. Its value is the sum of the hashes of a line's field names, so their
// order makes no difference. It becomes part of the identities that snapshots store, and must not change.

func hashOfName(name []byte) uint64 {
	sum := sha256.Sum256(name)
	return binary.LittleEndian.Uint64(sum[:])
}

// storeFieldNames stores as many bits of such a sum as a float64 holds exactly, if a column wants it.
func (d *decoder) storeFieldNames(sum uint64, row int, b *stream.Batch) {
	for _, slot := range d.fieldNames {
		b.Numbers[slot][row] = float64(int64(sum >> 11))
	}
}

// sumOfFieldNames returns the sum for the current line, after match has found its keys.
func (d *decoder) sumOfFieldNames() (sum uint64) {
	for _, k := range d.recent[d.line.tags:len(d.line.entries)] {
		sum += k.hash
	}
	return sum
}
