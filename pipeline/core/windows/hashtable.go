package windows

// This file has the hash table by which groups and their states are found.

// hashTable finds the items of a list by their hashes, with open addressing and linear probing. The list itself belongs
// to the caller, who also compares the items, and enters them again when the table grows. The table takes a sixth of
// the memory of a map, and has no pointers that the garbage collector would have to follow.
//
// Items are numbered from 1. The low bits of a hash choose the first slot, so a slot need not store them, and has the
// number of its item in their place. With 256 slots, item 7 with the hash 0x12345678 is stored as 0x12345607.
type hashTable struct {
	// slots is empty, or has a length that is a power of two. At least a quarter of them are 0, which means free.
	slots []uint32
}

// fewestSlots is the size of the smallest table.
const fewestSlots = 8

// noItem ends a search.
const noItem = 0

// newHashTable returns an empty table with room for the items 1 to lastItem.
func newHashTable(lastItem int) hashTable {
	size := fewestSlots
	for 4*lastItem > 3*size {
		size *= 2
	}
	return hashTable{slots: make([]uint32, size)}
}

// hasRoom reports whether the table is large enough for the items 1 to lastItem.
func (t *hashTable) hasRoom(lastItem int) bool { return 4*lastItem <= 3*len(t.slots) }

func (t *hashTable) mask() uint32 { return uint32(len(t.slots) - 1) }

// search returns the next item that may have a hash, or noItem. The first call has the hash as its position, and each
// further one the position that the last has returned. The table must have slots.
func (t *hashTable) search(hash, position uint32) (item, nextPosition uint32) {
	mask := t.mask()
	for {
		slot := t.slots[position&mask]
		position++
		if slot == 0 || slot&^mask == hash&^mask {
			return slot & mask, position
		}
	}
}

// put enters an item for which the table has room.
func (t *hashTable) put(hash, item uint32) {
	mask := t.mask()
	position := hash
	for t.slots[position&mask] != 0 {
		position++
	}
	t.slots[position&mask] = hash&^mask | item
}
