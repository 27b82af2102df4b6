package windows

// This file has the hash table by which groups and their states are found.

// hashTable finds the items of a list by their hashes, with open addressing and linear probing. The list itself belongs
// to the caller, who also compares the items. The table takes a third of the memory of a map, and has no pointers that
// the garbage collector would have to follow.
type hashTable struct {
	// slots is empty, or has a length that is a power of two. At least a quarter of them are free.
	slots []hashSlot
}

// hashSlot is one entry of a hashTable.
type hashSlot struct {
	hash uint32
	item uint32 // the index of the item in the list, plus 1; 0 if the slot is free
}

// fewestSlots is the size of a table when its first item is added.
const fewestSlots = 8

// at returns the slot that a search for a hash has reached after some steps. A search begins with 0 steps, and ends
// without a match at the first free slot. The table must have slots.
func (t *hashTable) at(hash, steps uint32) *hashSlot {
	return &t.slots[(hash+steps)&uint32(len(t.slots)-1)]
}

// add enters the item that the caller has just appended to its list, which now has listLength items. The table grows
// when it would be more than three quarters full.
func (t *hashTable) add(hash uint32, listLength int) {
	if 4*listLength > 3*len(t.slots) {
		t.grow()
	}
	t.put(hashSlot{hash: hash, item: uint32(listLength)})
}

// put stores an entry in the first free slot that a search for its hash reaches.
func (t *hashTable) put(entry hashSlot) {
	steps := uint32(0)
	for t.at(entry.hash, steps).item != 0 {
		steps++
	}
	*t.at(entry.hash, steps) = entry
}

// grow doubles the number of slots, and enters all items again.
func (t *hashTable) grow() {
	old := t.slots
	t.slots = make([]hashSlot, max(fewestSlots, 2*len(old)))
	for _, entry := range old {
		if entry.item != 0 {
			t.put(entry)
		}
	}
}
