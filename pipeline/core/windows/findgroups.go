package windows

// This file looks up the groups of many rows together.
//
// Finding a group takes three reads that depend on each other: its slot in the hash table, its entry, and its key. With
// many groups, each of them misses the processor's cache. But a processor can wait for several independent reads at
// once. So each step is first done for a few dozen rows in a tight loop, which only brings the memory into the cache.
//
// A key of several parts has to be built before it can be looked up, which takes long for the labels of a series. But
// metrics are usually sent in the same order each time. So the index remembers which group has followed which, and a
// row is first compared with the successor of the group before it.

const (
	// lookupBatch is the number of rows whose groups are looked up together.
	lookupBatch = 64
	// fitsInCache is about the number of groups or group states up to which reading ahead does not pay.
	fitsInCache = 4096
)

// keyTooLong takes the place of the group of a row whose group values are too long.
const keyTooLong groupNumber = -1

// findGroups fills gr.groupOfRow with the group of each selected row, and adds new groups to the index.
func (gr *grouper) findGroups(prog *program, rows Selection) {
	gr.groupOfRow = resize(gr.groupOfRow, rows.Length())
	for from := 0; from < len(gr.groupOfRow); {
		// The first lookups only have to find a group to go on from, if the order holds.
		to := min(from+lookupBatch, len(gr.groupOfRow))
		if from == 0 && !gr.index.singleValue {
			to = 1
		}
		gr.findSomeGroups(prog, rows, from, gr.groupOfRow[from:to])
		if !gr.index.singleValue {
			gr.index.noteOrder(gr.groupOfRow[max(from-1, 0):to])
			to = gr.followOrder(prog, rows, to)
		}
		from = to
	}
}

// followOrder fills gr.groupOfRow from the position from on, for as long as each row is in the successor of the group
// before it. It returns the position at which it has stopped. There must be an earlier row.
func (gr *grouper) followOrder(prog *program, rows Selection, from int) (next int) {
	ix := gr.index
	g := gr.groupOfRow[from-1]
	for next = from; next < len(gr.groupOfRow); next++ {
		g = ix.successorOf(g)
		if g == wholePane || !prog.hasKey(&gr.keyBuf, rows.At(next), ix.key(g)) {
			break
		}
		gr.groupOfRow[next] = g
	}
	return next
}

// noteOrder makes each of some groups the successor of the one before it.
func (ix *groupIndex) noteOrder(groups []groupNumber) {
	ix.successors = append(ix.successors, make([]groupNumber, len(ix.entries)-len(ix.successors))...)
	for i, next := range groups[1:] {
		if g := groups[i]; g != keyTooLong && next != keyTooLong {
			ix.successors[g] = next
		}
	}
}

// successorOf returns the group that has last followed g, or wholePane if there is none. g may be keyTooLong.
func (ix *groupIndex) successorOf(g groupNumber) groupNumber {
	if g == keyTooLong {
		return wholePane
	}
	return ix.successors[g]
}

// findSomeGroups fills dst with the groups of up to lookupBatch rows, from the position from of the selection on.
func (gr *grouper) findSomeGroups(prog *program, rows Selection, from int, dst []groupNumber) {
	ix := gr.index
	var keys [lookupBatch][]byte
	var hashes [lookupBatch]uint32
	gr.keyBuf = gr.keyBuf[:0]
	for i := range dst {
		keys[i] = prog.appendGroupKey(&gr.keyBuf, rows.At(from+i))
		hashes[i] = ix.hash(keys[i])
	}
	if ix.size > fitsInCache {
		gr.readAhead += ix.warm(hashes[:len(dst)])
	}
	for i := range dst {
		if len(keys[i]) > gr.maxKeyLength {
			dst[i] = keyTooLong
		} else {
			dst[i] = ix.findOrAdd(keys[i], hashes[i])
		}
	}
}

// warm reads the memory that the lookups of up to lookupBatch hashes will need. Its result means nothing, but the caller
// has to store it, so that the compiler does not remove the reads.
func (ix *groupIndex) warm(hashes []uint32) (sum uint32) {
	for _, hash := range hashes {
		sum += ix.slots[hash&ix.mask()]
	}
	var candidates [lookupBatch]uint32
	for i, hash := range hashes {
		candidates[i], _ = ix.search(hash, hash)
	}
	for _, g := range candidates[:len(hashes)] {
		sum += uint32(ix.keys[ix.entries[g].keyStart])
	}
	return sum
}

// warm reads the slots in which a pane looks for the states of some groups. Its result is like that of groupIndex.warm.
func (pn *pane) warm(groups []groupNumber) (sum uint32) {
	if len(pn.groups.slots) <= fitsInCache {
		return 0
	}
	for _, g := range groups {
		sum += pn.groups.slots[g.hash()&pn.groups.mask()]
	}
	return sum
}
