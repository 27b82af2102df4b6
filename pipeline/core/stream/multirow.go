package stream

import (
	"cmp"
	"fmt"
	"slices"
)

// MultiRow describes a record that holds several objects, of which at least one is a row of its batch.
type MultiRow struct {
	Offset   int64
	Numbers  []int32 // of the objects that are rows; the first object of the record is 1
	Filtered int     // objects that are no rows, since they cannot be decoded and where leaves them out
	Deleted  int     // objects that are no rows, since they are deletions of a change stream
}

// OfObject returns the reason for a bad record, from the reason for its n-th object.
func OfObject(n int, reason string) string {
	return fmt.Sprintf("object %d of the record: %s", n, reason)
}

// RecordAt describes the record whose first row is from, and returns where its rows end.
func (b *Batch) RecordAt(from int) (m MultiRow, to int) {
	offset := b.Offsets[from]
	to = from + 1
	for to < len(b.Offsets) && b.Offsets[to] == offset {
		to++
	}
	if i, ok := slices.BinarySearchFunc(b.Multi, offset, func(m MultiRow, offset int64) int { return cmp.Compare(m.Offset, offset) }); ok {
		return b.Multi[i], to
	}
	return MultiRow{Offset: offset}, to
}

// Further is the number of rows, from one on, that are not the first of their record.
func (b *Batch) Further(from int) (n int64) {
	for i := from + 1; b.Several && i < len(b.Offsets); i++ {
		if b.Offsets[i] == b.Offsets[i-1] {
			n++
		}
	}
	return n
}

// DuplicatesIn returns the duplicates among the rows [from, to).
func (b *Batch) DuplicatesIn(from, to int) []int32 {
	first, _ := slices.BinarySearch(b.Duplicates, int32(from))
	end, _ := slices.BinarySearch(b.Duplicates, int32(to))
	return b.Duplicates[first:end]
}

// Count counts the records from an offset on that have a value, the objects in them, and the tombstones.
// A value without objects counts as one.
func (b *Batch) Count(start int64) (values, objects, tombstones int64) {
	within := func(offset int64) bool { return start <= offset && offset < b.Next }
	from, _ := slices.BinarySearch(b.Offsets, start)
	objects = int64(len(b.Offsets) - from)
	values = objects - b.Further(from)
	for i := range b.Multi {
		if m := &b.Multi[i]; within(m.Offset) {
			objects += int64(m.Filtered + m.Deleted)
		}
	}
	for i := range b.Bad {
		if r := &b.Bad[i]; within(r.Offset) {
			values, objects = values+1, objects+int64(r.Rows())
		}
	}
	for _, offset := range b.Tombstones {
		if within(offset) {
			tombstones++
		}
	}
	return values, objects, tombstones
}
