package windows

import (
	"encoding/binary"
	"math"
)

// This file keeps the stays of a device apart while its records are accumulated. movingseries.go puts them together
// again when a window closes.
//
// With group_by: meter.site and series: device, a lookup table decides which group a counter is in. A dated row or an
// edit can move it to another one. A device is a series whatever its group, and its key is that of the series without
// the values that come from tables (see plan.Moving). A stay is a sequence of records that a device has in one group.
//
// An accumulator of a counter keeps its first and its last sample, and drops most others. If a meter reads 10 to 20 at
// A, 21 to 50 at B, and 51 to 60 at A again, a single accumulator for A would keep 10 and 60, and forget when the meter
// left. So each stay gets a group state of its own, and a pane can have several states with the same key. Snapshots
// store the states in their order, so the last state of a device is that of its present stay.

// appendDevice appends the key of the device that a series belongs to. moving says which of its values come from tables.
func appendDevice(dst []byte, moving []bool, seriesKey string) []byte {
	for _, fromTable := range moving {
		end := lengthBytes + int(binary.BigEndian.Uint32([]byte(seriesKey[:lengthBytes])))
		if !fromTable {
			dst = append(dst, seriesKey[:end]...)
		}
		seriesKey = seriesKey[end:]
	}
	return dst
}

// stays has the state of the present stay of each device in one pane.
type stays struct {
	moving   []bool
	byDevice map[string]*groupState
	keyBuf   []byte
}

// newStays returns nil if no series of the plan can move.
func newStays(moving []bool) *stays {
	if moving == nil {
		return nil
	}
	return &stays{moving: moving, byDevice: map[string]*groupState{}}
}

// present returns the state in which the device of a series stays now, or nil if the pane does not have the device.
func (st *stays) present(g *group) *groupState {
	st.keyBuf = appendDevice(st.keyBuf[:0], st.moving, string(g.id))
	return st.byDevice[string(st.keyBuf)]
}

// begin makes a new state the present stay of its device. The state gets its own copy of the group, which has the number
// of the stay. That keeps the states of all other specs from growing by a field.
func (st *stays) begin(gs *groupState) {
	gs.group = &group{id: gs.group.id, skipNameCache: gs.group.skipNameCache}
	if before := st.present(gs.group); before != nil {
		gs.group.place = before.stay() + 1
	}
	st.keyBuf = appendDevice(st.keyBuf[:0], st.moving, string(gs.group.id))
	st.byDevice[string(st.keyBuf)] = gs
}

// stay returns how many stays the device of a state has had before it in the same pane.
func (gs *groupState) stay() int32 { return gs.group.place }

// findOrAddStay is findOrAddState for a pane whose series can move. max_groups counts devices, so that it never refuses
// a record because of a move.
func (s *Store) findOrAddStay(p *Panes, prog *program, pn *pane, g *group) *groupState {
	present := pn.groups.stays.present(g)
	switch {
	case present == nil:
		if pn.groupCount() >= s.plan.Spec.MaxGroups {
			return nil
		}
	case present.group.is(g):
		return present
	default:
		// The old group loses its place in this run of rows, so that a return within the run begins a new stay too.
		s.grouper.index.withID(string(present.group.id)).place = math.MaxInt32
	}
	return s.newState(p, prog, pn, g)
}

// groupCount returns the number that max_groups limits.
func (pn *pane) groupCount() int {
	if pn.groups != nil && pn.groups.stays != nil {
		return len(pn.groups.stays.byDevice)
	}
	return len(pn.states)
}

// counts reports whether groupCount includes a group already.
func (pn *pane) counts(g *group) bool {
	if st := pn.groups.stays; st != nil {
		return st.present(g) != nil
	}
	return pn.stateOf(g) != nil
}
