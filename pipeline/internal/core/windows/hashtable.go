package windows

// hashTable finds the items of a list by their hashes. It takes a third of the memory of a map, and has
// no pointers that the garbage collector would have to follow.
type hashTable struct{ slots []hashSlot }

// hashSlot is an entry of a table.
type hashSlot struct {
	hash uint32
	item uint32 // its place in the list, from 1; 0 if the slot is free
}

const fewestSlots = 8

// at is where the search for a hash is after some steps. The search ends at a free slot.
func (t *hashTable) at(hash, steps uint32) *hashSlot {
	return &t.slots[(hash+steps)&uint32(len(t.slots)-1)]
}

// add enters the last item of a list that has n items now.
func (t *hashTable) add(hash uint32, n int) {
	if 4*n > 3*len(t.slots) {
		t.grow()
	}
	t.put(hashSlot{hash, uint32(n)})
}

func (t *hashTable) put(s hashSlot) {
	steps := uint32(0)
	for t.at(s.hash, steps).item != 0 {
		steps++
	}
	*t.at(s.hash, steps) = s
}

func (t *hashTable) grow() {
	old := t.slots
	t.slots = make([]hashSlot, max(fewestSlots, 2*len(old)))
	for _, s := range old {
		if s.item != 0 {
			t.put(s)
		}
	}
}
