// Package join finds the rows of a lookup table that belong to a batch of records, and copies their cells into columns.
//
//	lookup.Table -> NewIndex -> Index;   Index, keys of records -> Probe.Find -> a row of the table for each record
//	lookup.Table -> NewCells -> Cells;   Cells, these rows -> Cells.Numbers or Cells.Texts -> a column
//
// An Index and Cells are immutable, and all plans that use a table in the same way share them. They are flat slices
// without pointers, so a large table costs the garbage collector nothing.
package join

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"iter"
	"math"
	"math/bits"
	"slices"

	"github.com/aggrun/aggrun/internal/lookup"
	"github.com/aggrun/aggrun/pipeline/internal/core/timestring"
)

// None stands for a row or a column that does not exist.
const None = -1

// Definition says how the rows of a table are found.
type Definition struct {
	Key   []int // the columns of the key
	Since int   // the column with the time from which a row applies, or None
	Zone  Zone
}

// Zone is the time zone of cells that have no UTC offset.
type Zone struct {
	Name  string
	Clock *timestring.Zone
}

// Version is one of the rows of a key.
type Version struct {
	Since int64 // the event time from which it applies, in ns; math.MinInt64 if it has always applied
	Row   int
}

// Index is a hash table of the keys of a table.
type Index struct {
	seed maphash.Seed
	// slots is searched linearly from the slot that the low bits of a key's hash select, and is at most half full. A slot
	// has the upper half of the hash, and below it the position of the key's entry. An empty slot is 0.
	slots []uint64
	// entries has, for each key, its length in 4 bytes, its target in 4 bytes, and the key itself. The target is the key's
	// row, or the number of the key if the index is dated. Position 0 has an entry without a key, whose target is None.
	entries []byte
	// The rows of key number n of a dated index are versions[firstVersion[n]:firstVersion[n+1]], in the order of time.
	dated        bool
	firstVersion []int32
	versions     []Version
}

const entryHeader = 8

// NewIndex returns the index of a table. Rows with an empty cell in their key match no record, and are left out.
func NewIndex(t *lookup.Table, d Definition) (*Index, []Mistake) {
	return shared(t, fmt.Sprint("index ", d.Key, d.Since, d.Zone.Name), func(wrong *mistakes) *Index {
		x := &Index{seed: maphash.MakeSeed(), slots: make([]uint64, 2<<bits.Len(uint(t.Len()))), dated: d.Since != None}
		x.addEntry(nil, None)
		if x.dated {
			x.addDatedRows(t, d, wrong)
		} else {
			x.addRows(t, d, wrong)
		}
		x.entries = bytes.Clone(x.entries) // This frees the spare capacity.
		return x
	})
}

func (x *Index) addRows(t *lookup.Table, d Definition, wrong *mistakes) {
	for row, key := range keysOf(t, d.Key) {
		first := x.add(key, int32(row))
		if int(first) != row {
			wrong.add(row, "the key %s is on both line %d and line %d. Remove one of the rows, add a column to key that "+
				"tells them apart, or set since to the column that says from when each row applies",
				ShowKey(string(key)), t.Line(int(first)), t.Line(row))
		}
	}
}

func (x *Index) addDatedRows(t *lookup.Table, d Definition, wrong *mistakes) {
	type datedRow struct {
		key int32
		Version
	}
	rows := make([]datedRow, 0, t.Len())
	var keys int32
	for row, key := range keysOf(t, d.Key) {
		since, err := cell{t, row, d.Since}.since(d.Zone)
		if err != nil {
			wrong.add(row, "column %s: %v", t.Columns()[d.Since], err)
			continue
		}
		number := x.add(key, keys)
		keys = max(keys, number+1)
		rows = append(rows, datedRow{number, Version{since, row}})
	}
	slices.SortFunc(rows, func(a, b datedRow) int {
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.Since, b.Since), cmp.Compare(a.Row, b.Row))
	})
	x.firstVersion = make([]int32, keys+1)
	x.versions = make([]Version, len(rows))
	for i, r := range rows {
		x.versions[i] = r.Version
		x.firstVersion[r.key+1] = int32(i + 1)
		if i > 0 && rows[i-1].key == r.key && rows[i-1].Since == r.Since {
			wrong.add(r.Row, "the key %s has the same %s on both line %d and line %d. Remove one of the rows, or change its time",
				ShowKey(string(keyOf(nil, t, r.Row, d.Key))), t.Columns()[d.Since], t.Line(rows[i-1].Row), t.Line(r.Row))
		}
	}
}

// add gives a key a target unless it has one already, and returns the key's target.
func (x *Index) add(key []byte, target int32) int32 {
	hash := maphash.Bytes(x.seed, key)
	slot := x.slotOf(key, hash)
	if *slot == 0 {
		*slot = hash&^math.MaxUint32 | uint64(len(x.entries))
		x.addEntry(key, target)
	}
	return x.targetAt(uint32(*slot))
}

func (x *Index) addEntry(key []byte, target int32) {
	x.entries = binary.LittleEndian.AppendUint32(x.entries, uint32(len(key)))
	x.entries = binary.LittleEndian.AppendUint32(x.entries, uint32(target))
	x.entries = append(x.entries, key...)
}

func (x *Index) targetAt(entry uint32) int32 {
	return int32(binary.LittleEndian.Uint32(x.entries[entry+4:]))
}

func (x *Index) keyAt(entry uint32) []byte {
	return x.entries[entry+entryHeader:][:binary.LittleEndian.Uint32(x.entries[entry:])]
}

// slotOf returns the slot of a key, or the empty slot where it belongs.
func (x *Index) slotOf(key []byte, hash uint64) *uint64 {
	for i := hash; ; i++ {
		slot := &x.slots[i&uint64(len(x.slots)-1)]
		if *slot == 0 || *slot>>32 == hash>>32 && bytes.Equal(x.keyAt(uint32(*slot)), key) {
			return slot
		}
	}
}

// Versions returns the rows of a key in the order of time, or none. The caller must not change them.
func (x *Index) Versions(key string) []Version {
	slot := x.slotOf([]byte(key), maphash.String(x.seed, key))
	return x.versionsOf(x.targetAt(uint32(*slot)))
}

func (x *Index) versionsOf(target int32) []Version {
	switch {
	case target == None:
		return nil
	case x.dated:
		return x.versions[x.firstVersion[target]:x.firstVersion[target+1]]
	}
	return []Version{{math.MinInt64, int(target)}}
}

// Keys returns each key with its Versions, in the order of the file.
func (x *Index) Keys() iter.Seq2[string, []Version] {
	return func(yield func(string, []Version) bool) {
		for entry := uint32(entryHeader); int(entry) < len(x.entries); {
			key := x.keyAt(entry)
			if !yield(string(key), x.versionsOf(x.targetAt(entry))) {
				return
			}
			entry += entryHeader + uint32(len(key))
		}
	}
}
