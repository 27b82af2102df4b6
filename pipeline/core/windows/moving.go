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

// stays keeps track of the stays of each device in one pane.
type stays struct {
	moving []bool
	groups *groupIndex
	// byDevice has the index in pane.states of the present stay of each device.
	byDevice map[string]int32
	// earlier says, for each state of the pane, how many stays its device has had before it.
	earlier []int32
	keyBuf  []byte
}

// newStays returns nil if no series of the plan can move.
func newStays(moving []bool, groups *groupIndex) *stays {
	if moving == nil {
		return nil
	}
	return &stays{moving: moving, groups: groups, byDevice: map[string]int32{}}
}

func (st *stays) reset() {
	clear(st.byDevice)
	st.earlier = st.earlier[:0]
}

// deviceOf returns the key of the device of a series, which is valid until the next call.
func (st *stays) deviceOf(g groupNumber) []byte {
	st.keyBuf = appendDevice(st.keyBuf[:0], st.moving, st.groups.idString(g))
	return st.keyBuf
}

// present returns the index of the state in which the device of a series stays now, or noState if the pane does not have
// the device.
func (st *stays) present(g groupNumber) int32 {
	if index, found := st.byDevice[string(st.deviceOf(g))]; found {
		return index
	}
	return noState
}

// begin makes the newest state of the pane, which has the given group and index, the present stay of its device.
func (st *stays) begin(g groupNumber, index int32) {
	earlier := int32(0)
	if before := st.present(g); before != noState {
		earlier = st.earlier[before] + 1
	}
	st.earlier = append(st.earlier, earlier)
	st.byDevice[string(st.deviceOf(g))] = index
}

// stayOf returns how many stays the device of pn.states[index] has had before it. The pane must have groups.
func (pn *pane) stayOf(index int) int32 {
	if pn.groups.stays == nil {
		return 0
	}
	return pn.groups.stays.earlier[index]
}

// findOrAddStay is findOrAddState for a pane whose series can move. max_groups counts devices, so that it never refuses
// a record because of a move.
func (s *Store) findOrAddStay(p *Panes, pn *pane, g groupNumber) int32 {
	present := pn.groups.stays.present(g)
	switch {
	case present == noState:
		if pn.groupCount() >= s.plan.Spec.MaxGroups {
			return noState
		}
	case pn.states[present].group == g:
		return present
	default:
		// The old group loses its place in this run of rows, so that a return within the run begins a new stay too.
		s.tables.groups.entries[pn.states[present].group].place = math.MaxInt32
	}
	return s.addState(p, pn, g)
}

// groupCount returns the number that max_groups limits.
func (pn *pane) groupCount() int {
	if pn.groups != nil && pn.groups.stays != nil {
		return len(pn.groups.stays.byDevice)
	}
	return len(pn.states)
}

// counts reports whether groupCount includes a group already.
func (pn *pane) counts(g groupNumber) bool {
	if st := pn.groups.stays; st != nil {
		return st.present(g) != noState
	}
	return pn.indexOf(g) != noState
}
