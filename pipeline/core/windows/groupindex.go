package windows

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	mathbits "math/bits"
)

// This file finds the group of a row by its key, the encoded values of group_by and series. The lookup is done for each
// row, so it allocates nothing unless the group is new.
//
// The id of a group has each value after its length. A key is the same as the id, except that a key of a single value has
// no length.

// groupNumber identifies a group for as long as any state has it. Afterwards, the index may give it to another group.
type groupNumber int32

// wholePane is the group of a spec with neither group_by nor series, whose one state has all records of a pane.
const wholePane groupNumber = 0

// hash spreads a number over 32 bits.
func (g groupNumber) hash() uint32 {
	product := uint32(g) * 0x9e3779b1
	return product ^ product>>16
}

// groupIndex finds the group of a key. It lasts from batch to batch, so that the states which a group has in all open
// windows have the same number.
type groupIndex struct {
	// entries is indexed by the number of the group, and hashTable has these numbers. The entry of wholePane is unused.
	entries []groupEntry
	hashTable
	// size is the number of groups. freeNumbers lists the entries that have none, with the lowest last.
	size        int
	freeNumbers []groupNumber
	// keys has the key of each group after its length. Its bytes never change, so results can point into it.
	keys []byte
	// details is indexed like entries, but is filled only on demand (see detailsOf).
	details []*groupDetails
	// successors has, for each group, the group of the row that has last followed one of its rows (see findgroups.go).
	// It is empty if singleValue is true.
	successors []groupNumber
	// census also counts the groups that are forgotten.
	census census
	// tally is nil until an estimate of memory needs it, and again whenever keys is rebuilt.
	tally *groupTally

	// seed is random, and salt follows from it.
	seed maphash.Seed
	salt [2]uint64
	// singleValue is true if a key is one value without its length.
	singleValue bool
}

// groupEntry is what the index knows of each group.
type groupEntry struct {
	// keyStart is where the length of the key begins in groupIndex.keys.
	keyStart int
	// states is the number of group states that the group has.
	states int32
	// place is the index that the group had in the last list into which the grouper or the sorter has put it. It counts
	// only if the group really is at that place in the present list, which saves resetting it.
	place int32
}

func newGroupIndex(singleValue bool) groupIndex {
	seed := maphash.MakeSeed()
	return groupIndex{
		entries:     make([]groupEntry, 1),
		hashTable:   newHashTable(firstRoom),
		seed:        seed,
		salt:        [2]uint64{maphash.String(seed, "first"), maphash.String(seed, "last")},
		singleValue: singleValue,
	}
}

// The index may grow to these bounds, however few group states are held.
const (
	maxIndexedGroups = 1 << 16
	maxIndexedBytes  = 4 << 20
)

// maxCachedNames is how many groups cache the key of their results, which takes more memory than the group itself.
const maxCachedNames = 1 << 14

// firstRoom is the number of groups for which the hash table has room at first. It leaves most slots free while there
// are few groups, so that a search usually takes one step.
const firstRoom = 768

// shouldForget reports whether it is time for forgetUnused: the index is large, and has more than twice as many groups as
// open windows hold states.
func (ix *groupIndex) shouldForget(heldStates int) bool {
	large := ix.size >= maxIndexedGroups || len(ix.keys) >= maxIndexedBytes
	return large && ix.size > 2*heldStates
}

// forgetUnused removes the groups that have no state, and gives up their memory. The others keep their numbers.
func (ix *groupIndex) forgetUnused() {
	length := len(ix.entries)
	for length > 1 && ix.entries[length-1].states == 0 {
		length--
	}
	old := *ix
	ix.entries = make([]groupEntry, length)
	ix.details = make([]*groupDetails, min(length, len(old.details)))
	ix.hashTable = newHashTable(max(length, firstRoom))
	ix.size = 0
	ix.freeNumbers = nil
	ix.keys = nil
	ix.successors = nil
	ix.tally = nil
	for g := groupNumber(length - 1); g > wholePane; g-- {
		if old.entries[g].states == 0 {
			ix.freeNumbers = append(ix.freeNumbers, g)
			continue
		}
		key := old.key(g)
		ix.enter(g, key, ix.hash(key))
		ix.entries[g].states = old.entries[g].states
		if int(g) < len(ix.details) {
			ix.details[g] = old.details[g]
		}
	}
}

// groupOf returns the group of a key, and adds it if it is new. It does not keep the memory of key.
func (ix *groupIndex) groupOf(key []byte) groupNumber { return ix.findOrAdd(key, ix.hash(key)) }

// findOrAdd is groupOf for a key whose hash is known.
func (ix *groupIndex) findOrAdd(key []byte, hash uint32) groupNumber {
	item, position := ix.search(hash, hash)
	for item != noItem {
		if g := groupNumber(item); string(ix.key(g)) == string(key) {
			return g
		}
		item, position = ix.search(hash, position)
	}

	g := takeSlot(&ix.entries, &ix.freeNumbers)
	if !ix.hasRoom(int(g)) { // g is a new number, so all lower ones are in use.
		ix.hashTable = newHashTable(int(g))
		for earlier := wholePane + 1; earlier < g; earlier++ {
			ix.put(ix.hash(ix.key(earlier)), uint32(earlier))
		}
	}
	ix.enter(g, key, hash)
	ix.census.add(hash)
	return g
}

// hash returns the hash of a key. The usual key is an integer or a short text of 4 to 16 bytes, and is read as two words
// that may overlap. Each word is mixed with a random salt, so that nobody can choose keys with equal hashes. Then the two
// halves of their product are combined, as in Wang Yi's wyhash.
func (ix *groupIndex) hash(key []byte) uint32 {
	var first, last uint64
	switch n := len(key); {
	case 8 <= n && n <= 16:
		first = binary.LittleEndian.Uint64(key)
		last = binary.LittleEndian.Uint64(key[n-8:])
	case 4 <= n && n < 8:
		first = uint64(binary.LittleEndian.Uint32(key))
		last = uint64(binary.LittleEndian.Uint32(key[n-4:]))
	default:
		return uint32(maphash.Bytes(ix.seed, key))
	}
	high, low := mathbits.Mul64(first^ix.salt[0], last^ix.salt[1])
	return uint32(high ^ low)
}

// enter adds a key that the index does not have, under an unused number.
func (ix *groupIndex) enter(g groupNumber, key []byte, hash uint32) {
	ix.entries[g] = groupEntry{keyStart: len(ix.keys)}
	ix.keys = binary.BigEndian.AppendUint32(ix.keys, uint32(len(key)))
	ix.keys = append(ix.keys, key...)
	ix.size++
	ix.put(hash, uint32(g))
}

// keyWithLength returns the key of a group, preceded by its length.
func (ix *groupIndex) keyWithLength(g groupNumber) []byte {
	rest := ix.keys[ix.entries[g].keyStart:]
	end := lengthBytes + int(binary.BigEndian.Uint32(rest))
	return rest[:end:end]
}

func (ix *groupIndex) key(g groupNumber) []byte { return ix.keyWithLength(g)[lengthBytes:] }

// id returns the bytes of a group's groupID. The caller must not change them.
func (ix *groupIndex) id(g groupNumber) []byte {
	if g == wholePane {
		return nil
	}
	id := ix.keyWithLength(g)
	if ix.singleValue {
		return id
	}
	return id[lengthBytes:]
}

// compare orders groups by their ids.
func (ix *groupIndex) compare(a, b groupNumber) int { return bytes.Compare(ix.id(a), ix.id(b)) }
