package windows

import (
	"cmp"
	"hash/maphash"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/shape"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// pane is one pane of one partition.
type pane struct {
	start        int64          // ns
	neededOffset int64          // the first offset that it or a later pane needs
	states       []*groupState  // one, or none yet, if there is no group_by
	firstState   [1]*groupState // the memory of states, until there are more
	groups       *paneGroups    // nil if there is no group_by
	span         *stream.Span   // that it belongs to, if another topic declares windows

	inherited *shape.Inherited // nil, unless another version of the spec has begun it, and has left something
}

// paneGroups finds the states of a pane by their groups. The states stay in the order in which they
// came, so those that were made together are released together.
type paneGroups struct {
	hashTable
	seed   maphash.Seed
	sorted []*groupState // by group; out of date if they are fewer than the states
}

func (t *paneGroups) hash(g *group) uint32 { return uint32(maphash.String(t.seed, string(g.id))) }

// maxGroupsKept bounds the panes whose table of groups is kept for later. Clearing a table costs
// as much as the largest number of groups that it has held.
const maxGroupsKept = 1000

// getPane gives an empty pane.
func (cs *Store) getPane(start, needed int64) *pane {
	if len(cs.freePanes) == 0 {
		cs.makePanes()
	}
	n := len(cs.freePanes)
	p := cs.freePanes[n-1]
	cs.freePanes = cs.freePanes[:n-1]
	p.start, p.neededOffset, p.inherited = start, needed, nil
	return p
}

// makePanes makes panes side by side, each with room for the state of all records.
func (cs *Store) makePanes() {
	cs.lastPaneSlab = min(max(2*cs.lastPaneSlab, smallestSlab), largestSlab)
	all := make([]pane, cs.lastPaneSlab)
	for i := range all {
		if all[i].states = all[i].firstState[:0]; cs.plan.Keys > 0 {
			all[i].groups = &paneGroups{seed: cs.grouper.index.seed}
		}
		cs.freePanes = append(cs.freePanes, &all[i])
	}
}

// putPane takes a pane and its group states back.
func (cs *Store) putPane(source int, p *pane) {
	for _, c := range p.states {
		cs.putState(source, c)
	}
	if len(p.states) > maxGroupsKept || len(cs.freePanes) >= p.freeLimit() {
		*p = pane{} // it lies beside others, which keep it in memory
		return
	}
	if t := p.groups; t != nil {
		clear(t.slots)
		clear(t.sorted)
		t.sorted = t.sorted[:0]
	}
	clear(p.states)
	p.states = p.states[:0]
	cs.freePanes = append(cs.freePanes, p)
}

// freeLimit is how many panes like p are kept for later. Without groups a pane is small, and as many
// are needed as group states.
func (p *pane) freeLimit() int {
	if p.groups == nil {
		return maxFreeStates
	}
	return maxFree
}

// ungrouped is the state of a pane without groups.
func (p *pane) ungrouped() *groupState {
	if len(p.states) == 0 {
		return nil
	}
	return p.states[0]
}

// add adds a state to a pane, of a group or of all records.
func (p *pane) add(c *groupState, g *group) {
	p.states = append(p.states, c)
	if g != nil {
		c.group = g
		p.groups.add(p.groups.hash(g), len(p.states))
	}
}

// stateOf gives the state of a group; nil if the pane has none.
func (p *pane) stateOf(g *group) *groupState {
	if len(p.states) == 0 {
		return nil
	}
	for hash, steps := p.groups.hash(g), uint32(0); ; steps++ {
		s := p.groups.at(hash, steps)
		if s.item == 0 {
			return nil
		}
		if s.hash == hash && p.states[s.item-1].group.is(g) {
			return p.states[s.item-1]
		}
	}
}

// byGroup gives the states in the order of their groups.
func (p *pane) byGroup() []*groupState {
	if len(p.states) <= 1 {
		return p.states
	}
	t := p.groups
	if len(t.sorted) < len(p.states) {
		t.sorted = append(t.sorted, p.states[len(t.sorted):]...)
		slices.SortFunc(t.sorted, (*groupState).compare)
	}
	return t.sorted
}

// compare orders states by their groups.
func (c *groupState) compare(o *groupState) int {
	if c.group == o.group {
		return 0
	}
	return cmp.Compare(c.group.id, o.group.id)
}
