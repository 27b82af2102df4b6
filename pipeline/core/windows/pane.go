package windows

import (
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has a single pane, and the free list of panes. A pane is a stretch of event time that no window boundary
// divides. It has a group state for each group with records in it.

// pane holds the records of one partition in one pane.
type pane struct {
	// start is the event time at which the pane begins, in ns.
	start int64
	// neededOffset is the offset of the first record that this pane or a later one of the partition has. A replay after a
	// restart has to begin there to rebuild them.
	neededOffset int64
	// states has the group states in the order in which their groups appeared. Without groups, it has at most one.
	states []groupState
	// firstState is the memory of states until there is a second one. It saves an allocation for each pane.
	firstState [1]groupState
	// groups finds the states by their groups. It is nil if the spec has neither group_by nor series.
	groups *paneGroups
	// span is the window that the pane belongs to, if another topic declares the windows. Otherwise it is nil.
	span *stream.Span
	// inherited is set if the pane was restored from the snapshot of another version of the spec, and is not what this
	// version would have made of the same records. For example, it may lack the earlier records in a new aggregate.
	inherited *shape.Inherited
}

// paneGroups indexes the states of a pane by their groups.
type paneGroups struct {
	// hashTable has the indexes in pane.states plus 1, by the hash of the group's number.
	hashTable
	// stays takes the place of hashTable if a lookup table can move series between groups. Otherwise it is nil.
	stays *stays
}

// noState is the index of a state that a pane does not have.
const noState = -1

// maxGroupsKept is the most groups that a pane may have had to be used again. Clearing its hash table costs as much as
// the largest number of groups that the table has ever held.
const maxGroupsKept = 1000

// getPane returns a pane without states.
func (s *Store) getPane(start, neededOffset int64) *pane {
	if len(s.freePanes) == 0 {
		s.makePanes()
	}
	n := len(s.freePanes)
	pn := s.freePanes[n-1]
	s.freePanes = s.freePanes[:n-1]
	pn.start = start
	pn.neededOffset = neededOffset
	pn.inherited = nil
	return pn
}

// makePanes allocates a slab of panes together, and adds them to the free list. Each slab is twice as large as the one
// before, up to a limit.
func (s *Store) makePanes() {
	s.lastPaneSlab = min(max(2*s.lastPaneSlab, smallestSlab), largestSlab)
	slab := make([]pane, s.lastPaneSlab)
	for i := range slab {
		pn := &slab[i]
		pn.states = pn.firstState[:0]
		if s.plan.Keys > 0 { // the spec has group_by or series
			pn.groups = &paneGroups{stays: newStays(s.plan.Moving, &s.tables.groups)}
		}
		s.freePanes = append(s.freePanes, pn)
	}
}

// putPane takes back a pane and its group states. source is the position in the spec of the pane's source, which has
// its own free accumulators. The pane goes to the free list, unless it has had many groups or the list is full.
func (s *Store) putPane(source int, pn *pane) {
	for i := range pn.states {
		s.putState(source, &pn.states[i])
	}
	if len(pn.states) > maxGroupsKept || len(s.freePanes) >= pn.freeLimit() {
		// The other panes of its slab keep a dropped pane in memory, so it must not point to anything.
		*pn = pane{}
		return
	}
	if pg := pn.groups; pg != nil {
		clear(pg.slots)
		if pg.stays != nil {
			pg.stays.reset()
		}
	}
	pn.states = pn.states[:0]
	s.freePanes = append(s.freePanes, pn)
}

// freeLimit returns how many panes like this one the free list may have. A pane without groups is small, and there is
// one for each group state, so the bound of group states applies, which is larger than maxFree.
func (pn *pane) freeLimit() int {
	if pn.groups == nil {
		return maxFreeStates
	}
	return maxFree
}

// ungrouped returns the only state of a pane without groups, or nil if it has none yet.
func (pn *pane) ungrouped() *groupState {
	if len(pn.states) == 0 {
		return nil
	}
	return &pn.states[0]
}

// add adds the state of a group that the pane does not have yet, and returns its index in pn.states.
func (pn *pane) add(gs groupState) int32 {
	index := int32(len(pn.states))
	pn.states = append(pn.states, gs)
	switch {
	case pn.groups == nil:
	case pn.groups.stays != nil:
		pn.groups.stays.begin(gs.group, index)
	case pn.groups.hasRoom(len(pn.states)):
		pn.groups.put(gs.group.hash(), uint32(index+1))
	default:
		pn.groups.hashTable = newHashTable(len(pn.states))
		for i := range pn.states {
			pn.groups.put(pn.states[i].group.hash(), uint32(i+1))
		}
	}
	return index
}

// indexOf returns the index of a group's state in pn.states, or noState if the pane has none.
func (pn *pane) indexOf(g groupNumber) int32 {
	if len(pn.states) == 0 { // the hash table may have no slots yet
		return noState
	}
	hash := g.hash()
	item, position := pn.groups.search(hash, hash)
	for item != noItem {
		if pn.states[item-1].group == g {
			return int32(item - 1)
		}
		item, position = pn.groups.search(hash, position)
	}
	return noState
}
