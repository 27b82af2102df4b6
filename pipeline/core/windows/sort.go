package windows

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// This file sorts the shares of a window by the ids of their groups. A share is the state of one group in one pane (a
// stretch of event time) of one partition.
//
// A group usually has several shares, so only the groups are sorted, and a counting sort then puts the shares in their
// order. That is stable: the shares of one group stay in the order in which their panes were added. They are later
// summed in that order, on which the bits of a result can depend. With the groups A to C in the panes 1 to 3:
//
//	added           C1 A1 | B2 C2 | A3
//	groups          C A B                  with 2, 2 and 1 shares
//	sorted groups   A B C                  whose shares begin at 0, 2 and 3
//	sorted shares   A1 A3 B2 C1 C2

// sorter sorts the shares of one window after another.
type sorter struct {
	// panes lists the panes of the window, which have shareCount states in all.
	panes      []sourcePane
	shareCount int
	// groups has each group of the window once. Until it is sorted, the index of a group in it is the group's place.
	// A pair has four bytes of the group's id, and its number. Sorting such integers is much faster than comparing ids
	// that are scattered in memory.
	groups []pair
	// next is indexed by place. It first counts the shares of a group, and then says where its next share goes.
	next []int32
	// left has the sorted shares that are not taken yet, which belong to groupsLeft groups. A pair has an index into
	// panes, and one into that pane's states. It overwrites groups, which is no longer needed by then.
	left       []pair
	groupsLeft int
	// shares is the memory of the result.
	shares []share
}

// sourcePane is a pane, and the position of its source in the spec.
type sourcePane struct {
	*pane
	source int32
}

// pair is two numbers in one integer. Pairs are ordered by their high number first.
type pair uint64

func pairOf(high, low uint32) pair { return pair(high)<<32 | pair(low) }

func (p pair) high() uint32 { return uint32(p >> 32) }

func (p pair) low() uint32 { return uint32(p) }

// group returns the group of an entry of sorter.groups.
func (p pair) group() groupNumber { return groupNumber(p.low()) }

// begin empties the sorter for another window.
func (st *sorter) begin() {
	st.panes = st.panes[:0]
	st.shareCount = 0
	st.groupsLeft = 0
	st.shares = st.shares[:0]
}

// maxSharesKept is the most shares for which a sorter always keeps memory from one commit to the next.
const maxSharesKept = 1 << 16

// trim releases the sorter's memory if a large window has made it grow beyond what the open windows, with their
// heldStates group states, are likely to need.
func (st *sorter) trim(heldStates int) {
	if max(cap(st.groups), cap(st.shares)) > max(maxSharesKept, 2*heldStates) {
		*st = sorter{}
	}
}

// addPane adds the states of a pane. source is the position of the pane's source in the spec.
func (st *sorter) addPane(source int, pn *pane) {
	st.panes = append(st.panes, sourcePane{pane: pn, source: int32(source)})
	st.shareCount += len(pn.states)
}

// sorted returns all shares in the order of their groups. The result is valid until the sorter is used again.
func (st *sorter) sorted(ix *groupIndex) []share {
	if st.shareCount == 0 || st.panes[0].groups == nil {
		return st.ungrouped()
	}
	st.sort(ix)
	return st.take(st.groupsLeft)
}

// sort puts the shares in order, for take. The spec must have groups.
func (st *sorter) sort(ix *groupIndex) {
	st.countShares(ix)
	sortGroups(ix, st.groups)
	total := int32(0)
	for _, key := range st.groups {
		next := &st.next[ix.entries[key.group()].place]
		count := *next
		*next = total
		total += count
	}

	st.groupsLeft = len(st.groups)
	st.left = st.groups[:st.shareCount]
	for paneIndex, pn := range st.panes {
		for i := range pn.states {
			next := &st.next[ix.entries[pn.states[i].group].place]
			st.left[*next] = pairOf(uint32(paneIndex), uint32(i))
			*next++
		}
	}
}

// take returns the shares of the next groups, but of no more than limit. The result is valid until the next call.
func (st *sorter) take(limit int) []share {
	shares := st.shares[:0]
	previous := wholePane
	taken := 0
	for _, position := range st.left {
		pn := st.panes[position.high()]
		index := int(position.low())
		gs := &pn.states[index]
		if gs.group != previous {
			if taken == limit {
				break
			}
			taken++
			previous = gs.group
		}
		shares = append(shares, share{source: pn.source, stay: pn.stayOf(index), state: gs})
	}
	st.left = st.left[len(shares):]
	st.groupsLeft -= taken
	st.shares = shares
	return shares
}

// ungrouped returns the shares of a spec without groups, which are in order already.
func (st *sorter) ungrouped() []share {
	st.shares = st.shares[:0]
	for _, pn := range st.panes {
		if gs := pn.ungrouped(); gs != nil {
			st.shares = append(st.shares, share{source: pn.source, state: gs})
		}
	}
	return st.shares
}

// countShares gives each group of the window a place in st.groups, and counts its shares in st.next.
func (st *sorter) countShares(ix *groupIndex) {
	st.groups = slices.Grow(st.groups[:0], st.shareCount)
	st.next = slices.Grow(st.next[:0], min(st.shareCount, ix.size))
	for _, pn := range st.panes {
		for i := range pn.states {
			g := pn.states[i].group
			entry := &ix.entries[g]
			hasPlace := int(entry.place) < len(st.groups) && st.groups[entry.place].group() == g
			if !hasPlace {
				entry.place = int32(len(st.groups))
				st.groups = append(st.groups, pairOf(0, uint32(g)))
				st.next = append(st.next, 0)
			}
			st.next[entry.place]++
		}
	}
}

// sortGroups sorts groups by their ids. It skips the bytes that all ids have in common, sorts by the next four, and then
// does the same for each run of groups in which these are equal.
func sortGroups(ix *groupIndex, keys []pair) {
	if len(keys) < 2 {
		return
	}
	common := commonPrefixLength(ix, keys)
	for i, key := range keys {
		var next [4]byte // An id that ends earlier is filled up with zeros.
		copy(next[:], ix.id(key.group())[common:])
		keys[i] = pairOf(binary.BigEndian.Uint32(next[:]), key.low())
	}
	slices.Sort(keys)

	for rest := keys; len(rest) > 0; {
		n := countLeading(rest, func(k pair) bool { return k.high() == rest[0].high() })
		switch {
		case n == 1:
		case n > len(keys)-len(keys)/64-1:
			// The four bytes have told hardly any ids apart. Comparing whole ids keeps the number of rounds small.
			slices.SortFunc(rest[:n], func(a, b pair) int { return ix.compare(a.group(), b.group()) })
		default:
			sortGroups(ix, rest[:n])
		}
		rest = rest[n:]
	}
}

// commonPrefixLength returns how many bytes at the start are the same in the ids of all groups. There must be a group.
func commonPrefixLength(ix *groupIndex, keys []pair) int {
	prefix := ix.id(keys[0].group())
	for _, key := range keys[1:] {
		id := ix.id(key.group())
		if bytes.HasPrefix(id, prefix) {
			continue
		}
		n := 0
		for n < len(id) && id[n] == prefix[n] {
			n++
		}
		prefix = prefix[:n]
	}
	return len(prefix)
}
