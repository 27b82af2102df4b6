// Package join finds the rows of a lookup table that belong to a batch of records, and copies their cells into columns.
//
//	lookup.Table -> NewIndex -> Index;   Index, keys of records -> Probe.Find -> a row of the table for each record
//	lookup.Table -> NewCells -> Cells;   Cells, these rows -> Cells.Numbers or Cells.Texts -> a column
//
// An Index and Cells are immutable, and all plans that use a table in the same way share them. Their large slices
// have no pointers, so a large table costs the garbage collector nothing.
package join

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"math"
	"math/bits"
	"slices"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
)

// None stands for a row or a column that does not exist.
const None = -1

// Definition says how the rows of a table are found.
type Definition struct {
	Key   []int // the columns of the key; none if the time alone selects a row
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

// Index is a hash table of the keys of a table. It identifies a key by a randomly seeded hash of 96 bits, because comparing
// the text would cost each record another cache miss. With a million rows, the chance that a key is taken for another one
// is about 1 in 10^23. Neither hashes nor the order of slots leave the index, so workers with different seeds agree.
type Index struct {
	table *lookup.Table
	key   []int // as in the Definition
	since int   // as in the Definition
	seeds [2]maphash.Seed
	// slots is searched linearly from the slot that a key's hash selects, and is less than half full.
	slots []slot
	// The rows of key number n of a dated index are versions[firstVersion[n]:firstVersion[n+1]], in the order of time.
	dated        bool
	firstVersion []int32
	versions     []Version
	// repeats has the rows that are left out because an earlier row has their key and their since (repeats.go).
	repeats []repeat
}

type slot struct {
	low  uint64 // of the hash
	high uint32 // of the hash
	// target is the row of the key, or the number of the key if the index is dated. It is None in an empty slot.
	target int32
}

// NewIndex returns the index of a table. Rows with an empty cell in their key match no record, and are left out. So are
// rows that repeat an earlier one, which the caller has to check with Disagreements.
func NewIndex(t *lookup.Table, d Definition) (*Index, []Mistake) {
	return shared(t, fmt.Sprint("index ", d.Key, d.Since, d.Zone.Name), func(wrong *mistakes) *Index {
		respelled := respelledKeys(t, d.Key)
		decomposed := decomposedKeys(t, d.Key)
		x := &Index{
			table: t,
			key:   d.Key,
			since: d.Since,
			seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
			slots: slices.Repeat([]slot{{target: None}}, 2<<bits.Len(uint(t.Len()+len(respelled)+len(decomposed)))),
			dated: d.Since != None,
		}
		if x.dated {
			x.addDatedRows(t, d, wrong)
		} else {
			x.addRows(t, d)
		}
		x.addPlainKeys(respelled)
		x.addComposedKeys(decomposed)
		return x
	})
}

func (x *Index) addRows(t *lookup.Table, d Definition) {
	for row, key := range keysOf(t, d.Key) {
		first := x.add(key, int32(row))
		if int(first) != row {
			x.repeats = append(x.repeats, repeat{first, int32(row)})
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
		since, err := cell{t, row, d.Since}.sinceOrYear(d.Zone)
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
	x.versions = make([]Version, 0, len(rows))
	for i, r := range rows {
		if i > 0 && rows[i-1].key == r.key && rows[i-1].Since == r.Since {
			first := x.versions[len(x.versions)-1].Row
			x.repeats = append(x.repeats, repeat{int32(first), int32(r.Row)})
			continue
		}
		x.versions = append(x.versions, r.Version)
		x.firstVersion[r.key+1] = int32(len(x.versions))
	}
}

// add gives a key a target unless it has one already, and returns the key's target.
func (x *Index) add(key []byte, target int32) int32 {
	wanted := x.hash(key)
	s := x.find(wanted)
	if s.target == None {
		*s = slot{wanted.low, wanted.high, target}
	}
	return s.target
}

// hash returns a slot with the hash of a key.
func (x *Index) hash(key []byte) slot {
	return slot{low: maphash.Bytes(x.seeds[0], key), high: uint32(maphash.Bytes(x.seeds[1], key))}
}

// find returns the slot that has a hash, or the empty slot where it belongs.
func (x *Index) find(wanted slot) *slot {
	for i := wanted.low; ; i++ {
		s := &x.slots[i&uint64(len(x.slots)-1)]
		if s.low == wanted.low && s.high == wanted.high || s.target == None {
			return s
		}
	}
}

func (x *Index) exactTarget(key []byte) int32 { return x.find(x.hash(key)).target }

// Versions returns the rows of a key in the order of time, or none. The caller must not change them.
func (x *Index) Versions(key string) []Version { return x.versionsOf(x.target([]byte(key))) }

// Has reports whether a key has a row at any time.
func (x *Index) Has(key []byte) bool { return x.target(key) != None }

func (x *Index) target(key []byte) int32 {
	if target := x.exactTarget(key); target != None {
		return target
	}
	return x.plainTarget(key)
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
		for row, key := range keysOf(x.table, x.key) {
			versions := x.versionsOf(x.exactTarget(key))
			isEarliest := len(versions) > 0 && versions[0].Row == row
			if isEarliest && !yield(string(key), versions) {
				return
			}
		}
	}
}
