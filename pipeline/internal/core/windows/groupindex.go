package windows

import (
	"encoding/binary"
	"hash/maphash"
	mathbits "math/bits"
)

// This file finds the group of a row by its key, the encoded values of group_by and series. The lookup is done for each
// row, so it allocates nothing unless the group is new.
//
// The id of a group has each value after its length. A key is the same as the id, except that a key of a single value has
// no length.

// groupIndex finds the group of a key. It lasts from batch to batch, so that the states which a group has in all open
// windows share one group.
type groupIndex struct {
	// groups lists the groups in the order in which they appeared, and hashTable has their indexes in that list.
	groups []*group
	hashTable
	// seed is random. salt follows from it, and is set with the first lookup.
	seed maphash.Seed
	salt [2]uint64
	// keyBytes is the total length of the keys of all groups.
	keyBytes int
	// singleValue is true if a key is one value without its length.
	singleValue bool
}

// The index may grow to these bounds, however few group states are held. Forgetting a group is harmless, because a group
// state keeps its own pointer to it.
const (
	maxIndexedGroups = 1 << 16
	maxIndexedBytes  = 4 << 20
)

// maxCachedNames is how many groups cache the key of their results, which takes more memory than the group itself.
const maxCachedNames = 1 << 14

// firstSlots is the size at which the hash table starts. It leaves most slots free while there are few groups, so that a
// search usually takes one step.
const firstSlots = 1024

// shouldForget reports whether it is time to clear the index: it is large, and has more than twice as many groups as open
// windows hold states. Forgetting groups that are in open windows would not help, since their next record brings them back.
func (ix *groupIndex) shouldForget(heldStates int) bool {
	large := len(ix.groups) >= maxIndexedGroups || ix.keyBytes >= maxIndexedBytes
	return large && len(ix.groups) > 2*heldStates
}

// clear forgets all groups, and gives up the memory.
func (ix *groupIndex) clear() { *ix = groupIndex{seed: ix.seed, singleValue: ix.singleValue} }

// groupOf returns the group of a key, and adds it if it is new. It does not keep the memory of key.
func (ix *groupIndex) groupOf(key []byte) *group {
	if len(ix.slots) == 0 { // the index is new, or was cleared
		ix.salt = [2]uint64{maphash.String(ix.seed, "first"), maphash.String(ix.seed, "last")}
		ix.slots = make([]hashSlot, firstSlots)
	}
	hash := uint32(ix.hash(key))
	keyStart := 0 // where the key begins in the id of its group
	if ix.singleValue {
		keyStart = lengthBytes
	}
	for steps := uint32(0); ; steps++ {
		slot := ix.at(hash, steps)
		if slot.item == 0 { // a free slot ends the search; items count from 1
			return ix.addGroup(key, hash)
		}
		if slot.hash == hash {
			if g := ix.groups[slot.item-1]; string(g.id[keyStart:]) == string(key) {
				return g
			}
		}
	}
}

// hash returns the hash of a key. The usual key is an integer or a short text of 4 to 16 bytes, and is read as two words
// that may overlap. Each word is mixed with a random salt, so that nobody can choose keys with equal hashes. Then the two
// halves of their product are combined, as in Wang Yi's wyhash.
func (ix *groupIndex) hash(key []byte) uint64 {
	var first, last uint64
	switch n := len(key); {
	case 8 <= n && n <= 16:
		first = binary.LittleEndian.Uint64(key)
		last = binary.LittleEndian.Uint64(key[n-8:])
	case 4 <= n && n < 8:
		first = uint64(binary.LittleEndian.Uint32(key))
		last = uint64(binary.LittleEndian.Uint32(key[n-4:]))
	default:
		return maphash.Bytes(ix.seed, key)
	}
	high, low := mathbits.Mul64(first^ix.salt[0], last^ix.salt[1])
	return high ^ low
}

// addGroup adds the group of a key that the index does not have.
func (ix *groupIndex) addGroup(key []byte, hash uint32) *group {
	g := &group{id: ix.id(key), skipNameCache: len(ix.groups) >= maxCachedNames}
	ix.groups = append(ix.groups, g)
	ix.add(hash, len(ix.groups))
	ix.keyBytes += len(key)
	return g
}

// id returns the id of the group with a key, in memory of its own.
func (ix *groupIndex) id(key []byte) groupID {
	if !ix.singleValue {
		return groupID(key)
	}
	length := binary.BigEndian.AppendUint32(nil, uint32(len(key)))
	return groupID(append(length, key...))
}
