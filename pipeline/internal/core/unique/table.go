package unique

import (
	"math/bits"
	"slices"
)

// This file has the remembered rows: a hash table with linear probing. A map would need a list of times for each
// identity, and could not drop what is forgotten in one pass through its memory.

// entry is a remembered row, of 24 bytes. Its id is zero if the slot is free.
type entry struct {
	id ID
	at int64
}

// table is two fifths full after a sweep, and is swept again when it is three quarters full.
type table struct {
	slots []entry
	used  int
	kept  int // how many entries the last sweep has kept

	loaded uint64 // what prefetch has read, so that the compiler keeps it
}

const leastSlots = 16

// slotsFor returns the size of the table for a number of entries. It uses most of a budget of 64 bytes per entry,
// because a smaller table would have to be swept more often.
func slotsFor(entries int) int { return max(12*entries/5, leastSlots) }

func (e *entry) free() bool { return e.id[1] == 0 }

func (t *table) full() bool { return 4*t.used >= 3*len(t.slots) }

// home is the first slot in which an id is looked for. It keeps the order of ids, so that moving all entries
// writes memory in order.
func (t *table) home(id ID) int {
	slot, _ := bits.Mul64(id[0], uint64(len(t.slots)))
	return int(slot)
}

func (t *table) next(slot int) int {
	if slot+1 == len(t.slots) {
		return 0
	}
	return slot + 1
}

// prefetch reads the cache lines in which ids will be looked for. These reads overlap, while each look-up
// would wait for its own.
func (t *table) prefetch(ids []ID) {
	if t.used == 0 {
		return
	}
	last := len(t.slots) - 1
	var sum uint64
	for _, id := range ids {
		i := t.home(id)
		sum += t.slots[i].id[1] + t.slots[min(i+2, last)].id[1] + t.slots[min(i+5, last)].id[1]
	}
	t.loaded = sum
}

// has reports whether there is an entry for id with a time in [first, at+within].
func (t *table) has(id ID, first, at, within int64) bool {
	for i := t.home(id); t.used > 0 && !t.slots[i].free(); i = t.next(i) {
		e := &t.slots[i]
		if e.id != id || e.at < first {
			continue
		}
		// The distance is compared as an unsigned number, because at+within could overflow.
		if e.at <= at || uint64(e.at-at) <= uint64(within) {
			return true
		}
	}
	return false
}

// add adds a row. Of those of an id in one period of the length within, only the earliest and the latest are
// kept: a time that is near enough to one between them is near enough to one of these. So an identity that
// comes all the time takes a few entries.
func (t *table) add(id ID, at, within int64) {
	var before, after *entry // the nearest on each side, in the period
	inPeriod := 0            // how many entries the id has in the period
	i := t.home(id)
	for ; !t.slots[i].free(); i = t.next(i) {
		e := &t.slots[i]
		if e.id != id || period(e.at, within) != period(at, within) {
			continue
		}
		inPeriod++
		if e.at == at {
			return
		}
		if e.at < at && (before == nil || e.at > before.at) {
			before = e
		} else if e.at > at && (after == nil || e.at < after.at) {
			after = e
		}
	}
	switch {
	case inPeriod < 2:
		t.slots[i] = entry{id, at}
		t.used++
	case after == nil: // The row is the latest of its period.
		before.at = at
	case before == nil: // The row is the earliest of its period.
		after.at = at
	}
}

// period returns the number of the period that contains at. Adding 2^63 keeps negative times in order.
func period(at, length int64) uint64 { return (uint64(at) + 1<<63) / uint64(length) }

// sweep drops the entries before a time. It keeps its memory if that has about the right size.
func (t *table) sweep(oldest int64) {
	t.kept = 0
	for i := range t.slots {
		e := &t.slots[i]
		t.kept += oneIf(!e.free()) & oneIf(e.at >= oldest) // a branch would be mispredicted half the time
	}
	old := t.slots
	want := slotsFor(t.kept)
	tooSmall := 20*len(old) < 17*want // below 85%
	tooLarge := 10*len(old) > 11*want // above 110%
	if tooSmall || tooLarge {
		t.slots = make([]entry, want)
	}
	// Moving begins at a free slot. Each entry then lands in a slot that has already been visited, so the table can be
	// rebuilt in place.
	first := 0
	for first < len(old) && !old[first].free() {
		first++
	}
	t.used = 0
	t.move(old[first:], oldest)
	t.move(old[:first], oldest)
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// move empties slots, which may be the table's own, and inserts those entries again whose time is at least oldest.
func (t *table) move(slots []entry, oldest int64) {
	var kept [64]entry
	for some := range slices.Chunk(slots, len(kept)) {
		n := 0
		for _, e := range some {
			kept[n] = e
			n += oneIf(!e.free()) & oneIf(e.at >= oldest)
		}
		clear(some)
		for _, e := range kept[:n] {
			t.put(e)
		}
	}
}

func (t *table) put(e entry) {
	i := t.home(e.id)
	for !t.slots[i].free() {
		i = t.next(i)
	}
	t.slots[i] = e
	t.used++
}
