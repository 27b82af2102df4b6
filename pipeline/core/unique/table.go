package unique

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the remembered rows: a hash table with linear probing. A map would need a list of times for each
// identity, and could not drop what is forgotten in one pass through its memory.

// entry is a remembered row, of 32 bytes. Its id is zero if the slot is free.
type entry struct {
	id ID
	at int64 // its event time
	// since is the time from which Within is counted. It is the deduplicator's time at the row's arrival if that is later
	// than at, and otherwise at.
	since int64
}

// table is half full after a sweep, and is swept again when it is three quarters full.
type table struct {
	slots   []entry
	used    int
	kept    int // how many entries the last sweep has kept
	overdue int // how many of these it would have dropped by their event time

	peers  []*entry // working memory of add
	loaded uint64   // what prefetch has read, so that the compiler keeps it
}

const leastSlots = 16

// slotsFor returns the size of the table for a number of entries. It uses a budget of 64 bytes per entry, because a
// smaller table would have to be swept more often.
func slotsFor(entries int) int { return max(2*entries, leastSlots) }

func (e *entry) free() bool { return e.id[1] == 0 }

// covers reports whether e is at least as late as another entry, and is remembered for at least as long.
func (e *entry) covers(other *entry) bool { return e.at >= other.at && e.since >= other.since }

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
		sum += t.slots[i].id[1] + t.slots[min(i+2, last)].id[1] + t.slots[min(i+4, last)].id[1]
	}
	t.loaded = sum
}

// has reports whether a row repeats an entry that is remembered since oldest or later.
//
// A row before oldest is not compared with the entries of later periods. Their earliest entry, which stands in for the
// others, may be forgotten, and the verdict must not depend on which of the others add has happened to keep.
func (t *table) has(id ID, at, oldest, within int64) bool {
	for i := t.home(id); t.used > 0 && !t.slots[i].free(); i = t.next(i) {
		e := &t.slots[i]
		if e.id != id || e.since < oldest || distance(e.at, at) > uint64(within) {
			continue
		}
		if at >= oldest || period(e.at, within) <= period(at, within) {
			return true
		}
	}
	return false
}

// distance returns how far apart two times are. It is unsigned, because the difference could overflow.
func distance(a, b int64) uint64 { return uint64(max(a, b) - min(a, b)) }

// add adds a row. Of those of an id in one period of the length within, it needs only the earliest, and those that no
// other one covers: a time that is near enough to any other row is near enough to one of these. So an identity that
// comes all the time takes a few entries.
func (t *table) add(row entry, within int64) {
	t.peers = t.peers[:0]
	i := t.home(row.id)
	for ; !t.slots[i].free(); i = t.next(i) {
		e := &t.slots[i]
		if e.id == row.id && period(e.at, within) == period(row.at, within) {
			t.peers = append(t.peers, e)
		}
	}
	if len(t.peers) > 0 && absorb(t.peers, row) {
		return
	}
	t.slots[i] = row
	t.used++
}

// absorb reports whether a row can do without an entry of its own. That is so if its peers, which are the entries with
// its id and period, make it needless, or if it makes one of them needless. It then takes the place of that one.
func absorb(peers []*entry, row entry) bool {
	earliest := slices.MinFunc(peers, func(a, b *entry) int { return cmp.Compare(a.at, b.at) })
	if row.at < earliest.at {
		isCovered := slices.ContainsFunc(peers, func(e *entry) bool { return e != earliest && e.covers(earliest) })
		if isCovered {
			*earliest = row
		}
		return isCovered
	}
	if slices.ContainsFunc(peers, func(e *entry) bool { return e.covers(&row) }) {
		return true
	}
	for _, e := range peers {
		if row.covers(e) && (e != earliest || e.at == row.at) {
			*e = row
			return true
		}
	}
	return false
}

// period returns the number of the period that contains at. Adding 2^63 keeps negative times in order.
func period(at, length int64) uint64 { return (uint64(at) + 1<<63) / uint64(length) }

// expireOverdue makes the next sweep drop the overdue entries. It returns their largest event time, or None.
func (t *table) expireOverdue(oldest int64) (latest int64) {
	latest = stream.None
	for i := range t.slots {
		e := &t.slots[i]
		if !e.free() && e.at < oldest && e.since >= oldest {
			latest = max(latest, e.at)
			e.since = e.at
		}
	}
	return latest
}

// sweep drops the entries that are remembered since a time before oldest. It keeps its memory if that has about the
// right size.
func (t *table) sweep(oldest int64) {
	kept, overdue := 0, 0
	for i := range t.slots {
		e := &t.slots[i]
		keeps := oneIf(!e.free()) & oneIf(e.since >= oldest) // a branch would be mispredicted half the time
		kept += keeps
		overdue += keeps & oneIf(e.at < oldest)
	}
	t.kept = kept
	t.overdue = overdue
	old := t.slots
	want := slotsFor(t.kept)
	tooSmall := 10*len(old) < 9*want  // below 90%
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

// move empties slots, which may be the table's own, and inserts the entries again that are not forgotten.
func (t *table) move(slots []entry, oldest int64) {
	var kept [64]entry
	for some := range slices.Chunk(slots, len(kept)) {
		n := 0
		for _, e := range some {
			kept[n] = e
			n += oneIf(!e.free()) & oneIf(e.since >= oldest)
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
