package join

import (
	"slices"
	"sort"
)

// This file searches an index for many keys at once. In a large table, the slot of a key is usually in no cache,
// and reading it takes longer than decoding the record. A processor can wait for many reads at the same
// time, but only if no unpredictable branch lies between them. So each kind of read has a short loop of its own.

// stride is the number of keys that go through the loops together. What one loop has read for them is still in the
// nearest cache for the next loop.
const stride = 128

// Probe has the memory for searching an index. It has one owner.
type Probe struct {
	// Rows has the row of the table for each key of the last call of Find, or None.
	Rows []int32

	hashes [stride]slot
	firsts [stride]int32
	starts [stride]int64
}

// Find fills p.Rows. times has the event time of each key in ns, and is read only if the index is dated.
func (p *Probe) Find(x *Index, keys [][]byte, times []int64) {
	p.Rows = resize(p.Rows, len(keys))
	for from := 0; from < len(keys); from += stride {
		to := min(from+stride, len(keys))
		p.findTargets(x, keys[from:to], p.Rows[from:to])
		if len(x.versions) > 0 {
			p.chooseVersions(x, times[from:to], p.Rows[from:to])
		}
	}
}

func (p *Probe) findTargets(x *Index, keys [][]byte, targets []int32) {
	hashes := p.hashes[:len(keys)]
	for i, key := range keys {
		hashes[i] = x.hash(key)
	}
	// This loop only brings the slots into the cache.
	slots := x.slots
	for i := range hashes {
		targets[i] = slots[hashes[i].low&uint64(len(slots)-1)].target
	}
	for i, hash := range hashes {
		targets[i] = x.find(hash).target
		if targets[i] == None {
			targets[i] = x.plainTarget(keys[i])
		}
	}
}

// chooseVersions replaces the number of each key by the last of its rows that starts at or before the time.
func (p *Probe) chooseVersions(x *Index, times []int64, targets []int32) {
	for i, target := range targets {
		p.firsts[i] = x.firstVersion[max(target, 0)]
	}
	for i := range targets {
		p.starts[i] = x.versions[p.firsts[i]].Since
	}
	for i, target := range targets {
		if target == None || times[i] < p.starts[i] {
			targets[i] = None
			continue
		}
		versions := x.versions[p.firsts[i]:x.firstVersion[target+1]]
		current := sort.Search(len(versions)-1, func(k int) bool { return versions[k+1].Since > times[i] })
		targets[i] = int32(versions[current].Row)
	}
}

func resize[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }
