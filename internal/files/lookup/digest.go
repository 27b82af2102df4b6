package lookup

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"
)

// Digest identifies the content of a table. It does not depend on the order of rows or columns, nor on the name,
// format, encoding, separator or quotes of the file. It does depend on the text of each cell, because 0.30 and 0.3 are
// different groups. Workers compare digests, so the way in which they are computed must not change.
type Digest [16]byte

func (d Digest) String() string { return hex.EncodeToString(d[:]) }

// Digest returns the digest of all rows. That of a nil table is zero.
func (t *Table) Digest() Digest {
	if t == nil {
		return Digest{}
	}
	return t.digest
}

// String returns the digest, so that a printed spec does not list the rows.
func (t *Table) String() string { return t.Digest().String() }

// MarshalText returns the digest, which stands for the rows in the JSON form of a spec.
func (t *Table) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// digestOf adds up the hashes of the rows, since a sum does not depend on their order.
func digestOf(t *Table) Digest {
	var order []int
	for i := range t.columns {
		order = append(order, i)
	}
	slices.SortStableFunc(order, func(a, b int) int { return strings.Compare(t.columns[a].name, t.columns[b].name) })

	var low, high uint64
	var text []byte
	for row := range t.Len() {
		text = text[:0]
		for _, column := range order {
			text = appendText(text, t.Cell(row, column))
		}
		hash := sha256.Sum256(text)
		low += binary.BigEndian.Uint64(hash[:8])
		high += binary.BigEndian.Uint64(hash[8:])
	}

	text = binary.BigEndian.AppendUint64(text[:0], low)
	text = binary.BigEndian.AppendUint64(text, high)
	for _, column := range order {
		text = appendText(text, t.columns[column].name)
		text = appendText(text, t.notation.Choices(column))
	}
	hash := sha256.Sum256(text)
	return Digest(hash[:])
}

func appendText(to []byte, text string) []byte {
	return append(binary.AppendUvarint(to, uint64(len(text))), text...)
}
