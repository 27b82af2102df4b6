package avro

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/format"
)

// blocks reads an array or a map, which is a sequence of blocks that ends with an
// empty one. It reads the elements of a and skips all other items.
func (t *target) blocks(a *blocks, b []byte) ([]byte, error) {
	seen, elements := 0, a.elements
	for {
		count, size, b2, err := block(b)
		if b = b2; err != nil {
			return b, err
		}
		if count == 0 {
			return b, t.missingElements(elements)
		}
		if err = a.item.bound(count, seen, len(b)); err != nil {
			return b, err
		}
		before, end := len(b), seen+int(count)
		for len(elements) > 0 && elements[0].at < end {
			if b, err = t.element(a, elements[0], elements[0].at-seen, b); err != nil {
				return b, err
			}
			seen, elements = elements[0].at+1, elements[1:]
		}
		if b, err = t.skipItems(a, end-seen, b); err != nil {
			return b, err
		}
		if seen = end; size >= 0 && size != int64(before-len(b)) {
			return b, errBlock
		}
	}
}

// maxEntries limits the entries of one map that are read.
const maxEntries = 256

// entries reads a map. If a key comes twice, the last value counts.
func (t *target) entries(m *blocks, b []byte) ([]byte, error) {
	var met [maxEntries / 64]uint64 // which entries the map has
	for seen := 0; ; {
		count, size, b2, err := block(b)
		if b = b2; err != nil {
			return b, err
		}
		if count == 0 {
			return b, t.missingEntries(m.entries, met[:])
		}
		if err = m.item.bound(count, seen, len(b)); err != nil {
			return b, err
		}
		before := len(b)
		for range count {
			key, rest, err := stretch(b)
			if err != nil {
				return rest, err
			}
			program := m.program
			for i := range m.entries {
				if string(key) == m.entries[i].key {
					program = m.entries[i].program
					met[i/64] |= 1 << (i % 64)
				}
			}
			if b, err = t.call(program, rest); err != nil {
				return b, err
			}
		}
		if seen += int(count); size >= 0 && size != int64(before-len(b)) {
			return b, errBlock
		}
	}
}

// missingEntries stores no value for entries that a map does not have.
func (t *target) missingEntries(entries []entry, met []uint64) error {
	for i := range entries {
		if met[i/64]&(1<<(i%64)) != 0 {
			continue
		}
		if err := t.Missing(entries[i].columns); err != nil {
			return err
		}
	}
	return nil
}

// block reads the head of a block: the number of its items, and their size in bytes
// or -1. A negative count means that the size follows it.
func block(b []byte) (count, size int64, rest []byte, err error) {
	count, n := long(b)
	switch {
	case n <= 0:
		return 0, 0, b, varintError(n)
	case count >= 0:
		return count, -1, b[n:], nil
	case count == math.MinInt64:
		return 0, 0, b, errLength
	}
	size, m := long(b[n:])
	switch {
	case m <= 0:
		return 0, 0, b, varintError(m)
	case size < 0:
		return 0, 0, b, errLength
	}
	return -count, size, b[n+m:], nil
}

// bound returns an error if the bytes left cannot hold count more items. Items that
// take no bytes are limited in number, over all blocks of the array.
func (e extent) bound(count int64, seen, left int) error {
	switch {
	case e.min > 0 && count > int64(left/e.min):
		return errShort
	case e.min == 0 && count > int64(maxEmpty-seen):
		return errItems
	}
	return nil
}

// element skips the items before an element, then reads it.
func (t *target) element(a *blocks, e element, after int, b []byte) ([]byte, error) {
	b, err := t.skipItems(a, after, b)
	if err != nil {
		return b, err
	}
	return t.call(e.program, b)
}

func (t *target) skipItems(a *blocks, count int, b []byte) ([]byte, error) {
	if a.item.fixed >= 0 {
		return skip(b, count*a.item.fixed)
	}
	switch a.kind {
	case format.KindInt:
		return skipInts(b, count)
	case format.KindLong:
		return skipLongs(b, count)
	}
	for range count {
		var err error
		if b, err = t.call(a.program, b); err != nil {
			return b, err
		}
	}
	return b, nil
}

// missingElements stores no value for elements beyond an array's end.
func (t *target) missingElements(elements []element) error {
	for i := range elements {
		if err := t.Missing(elements[i].columns); err != nil {
			return err
		}
	}
	return nil
}
