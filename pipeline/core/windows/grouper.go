package windows

import (
	"fmt"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file distributes rows to the states of their groups. It works on a run: some rows of one batch that are all in the
// same pane, which is a stretch of event time that no window boundary divides. A group state holds the records of one
// group in one pane of one partition.
//
// Each group of a run gets a place, in the order in which the groups appear. The rows are then sorted by place with a
// counting sort, which keeps the rows of each group in offset order. For a run of five rows, in which max_groups refuses C:
//
//	row          0   1   2   3         4
//	group        B   A   B   C         A
//	placeOfRow   0   1   0   noGroup   1      counts = [2, 2]
//	sortedRows   0   2   1   4                ranges = [{state of B, end 2}, {state of A, end 4}]

// grouper sorts one run after another by group.
type grouper struct {
	// index finds the group of a key. Unlike the rest, it lasts from run to run.
	index *groupIndex

	// These have an entry for each place.
	runGroups []groupNumber
	inPane    []int32     // the index of the group's state in pane.states
	ranges    []groupRows // the group's state and, after sort, where its rows end in sortedRows
	counts    []int       // the number of the group's rows

	// These have the group for each position in the run, or keyTooLong, and its place, or noGroup.
	groupOfRow []groupNumber
	placeOfRow []int32
	// sortedRows has the rows of the batch, group after group.
	sortedRows []int32
	// refused has the rows of the run that are in no group.
	refused []Refusal
	// keyBuf is the memory in which the keys of rows are built.
	keyBuf []byte
	// readAhead is the sum of what was read only to bring it into the processor's cache (see findgroups.go).
	readAhead uint32

	// maxKeyLength is the most bytes that the key of a row may have.
	maxKeyLength int
	// These are the reasons of refusals, for dead letters and the log.
	tooManyReason string
	tooLongReason string
}

// noGroup is the place of a row that is refused, because its group is one too many or its group values are too long.
const noGroup = -1

// maxGroupBytes limits the values of a group, including the length that is stored with each. The values are in the key
// of each result of the group, and a broker refuses records that are too large.
const maxGroupBytes = 16 << 10

func newGrouper(plan *planner.Plan, index *groupIndex) grouper {
	// A key of one value comes without its length, which counts too.
	maxKeyLength := maxGroupBytes
	if index.singleValue {
		maxKeyLength -= lengthBytes
	}
	// With series, each series has a state and counts against max_groups, except in sessions, which count their groups.
	counted := "groups"
	hasSeries := plan.Keys > len(plan.Groups)
	if hasSeries && plan.Spec.Window.Session == 0 {
		counted = "series"
	}
	return grouper{
		index:         index,
		maxKeyLength:  maxKeyLength,
		tooManyReason: fmt.Sprintf("its window has more %s than max_groups (%d)", counted, plan.Spec.MaxGroups),
		tooLongReason: fmt.Sprintf("its group values have more than %d bytes", maxGroupBytes),
	}
}

// begin starts a run of rowCount rows. heldStates is the number of group states in open windows, by which the index
// decides whether most of its groups are no longer needed.
func (gr *grouper) begin(rowCount, heldStates int) {
	if gr.index.shouldForget(heldStates) {
		gr.index.forgetUnused()
	}
	gr.index.census.rows += int64(rowCount)
	gr.runGroups = gr.runGroups[:0]
	gr.inPane = gr.inPane[:0]
	gr.refused = gr.refused[:0]
	gr.ranges = gr.ranges[:0]
	gr.counts = gr.counts[:0]
	gr.placeOfRow = resize(gr.placeOfRow, rowCount)
}

// placeOf returns the place that a group has in this run, or noGroup if it has none yet.
func (gr *grouper) placeOf(g groupNumber) int32 {
	place := gr.index.entries[g].place
	if int(place) < len(gr.runGroups) && gr.runGroups[place] == g {
		return place
	}
	return noGroup
}

// givePlace gives a group the next place of this run, and returns it.
func (gr *grouper) givePlace(g groupNumber) int32 {
	place := int32(len(gr.runGroups))
	gr.index.entries[g].place = place
	gr.runGroups = append(gr.runGroups, g)
	gr.counts = append(gr.counts, 0)
	return place
}

// refuse notes that the row at the position k of the run is in no group.
func (gr *grouper) refuse(rows Selection, k int, reason string) {
	gr.placeOfRow[k] = noGroup
	gr.refused = append(gr.refused, Refusal{Row: rows.At(k), Reason: reason})
}

// sort returns the rows of the run, sorted by place and without the refused ones. It also sets the ends in gr.ranges. The
// caller must have filled placeOfRow and counts.
func (gr *grouper) sort(rows Selection) Selection {
	// The end of each range starts out at the range's beginning. It is where the group's next row goes, and so has moved
	// to the real end when all rows are placed.
	total := 0
	for place, count := range gr.counts {
		gr.ranges[place].end = total
		total += count
	}
	gr.sortedRows = resize(gr.sortedRows, total)
	for k, place := range gr.placeOfRow {
		if place != noGroup {
			end := &gr.ranges[place].end
			gr.sortedRows[*end] = int32(rows.At(k))
			*end++
		}
	}
	return Selection{list: gr.sortedRows}
}

// Refusal is a row that is not aggregated, because its group is refused.
type Refusal struct {
	Row    int // in the batch
	Reason string
}

// Accumulate adds rows to the states of their groups, in the pane of a partition that begins at the event time paneStart.
// That time is in ns. There must be at least one row, and the rows must ascend. b must be the batch that was evaluated
// last, because the values to fold are in the program of the source, where Evaluate has left them.
//
// It returns the rows whose group is refused, in a slice that is valid until the next call. Which rows these are depends
// only on the records of the pane in the order of their offsets, so reading them again refuses the same ones.
func (s *Store) Accumulate(p *Panes, b *stream.Batch, paneStart int64, rows Selection) []Refusal {
	p.noteStrings(b, rows)
	prog := s.programs[p.Source]
	if len(prog.groups) > 0 { // it has a column for each name in group_by and series
		return s.accumulateGroups(p, prog, b, paneStart, rows)
	}
	// One state has all records of the pane. A new pane notes the offset of its first record, for a replay.
	pn := p.findOrAdd(s, paneStart, b.Offsets[rows.At(0)])
	gs := pn.ungrouped()
	if gs == nil {
		s.addState(p, pn, wholePane)
		gs = pn.ungrouped()
		s.expectAsMany(gs, p, prog)
	}
	s.foldIntoState(gs, prog, b, rows)
	return nil
}

// accumulateGroups is Accumulate for a spec with group_by or series.
func (s *Store) accumulateGroups(p *Panes, prog *program, b *stream.Batch, paneStart int64, rows Selection) []Refusal {
	gr := &s.grouper
	gr.begin(rows.Length(), s.Held)
	gr.findGroups(prog, rows)
	pn := p.find(paneStart)
	if pn != nil {
		gr.readAhead += pn.warm(gr.groupOfRow)
	}

	for k, g := range gr.groupOfRow {
		if g == keyTooLong {
			gr.refuse(rows, k, gr.tooLongReason)
			continue
		}
		place := gr.placeOf(g)
		if place == noGroup { // The group appears for the first time in the run.
			if pn == nil {
				pn = p.findOrAdd(s, paneStart, b.Offsets[rows.At(k)])
			}
			index := s.findOrAddState(p, pn, g)
			if index == noState {
				gr.refuse(rows, k, gr.tooManyReason)
				continue
			}
			place = gr.givePlace(g)
			gr.inPane = append(gr.inPane, index)
		}
		gr.placeOfRow[k] = place
		gr.counts[place]++
	}

	// Adding a state can move the others, so their addresses are only taken now.
	for _, index := range gr.inPane {
		gr.ranges = append(gr.ranges, groupRows{state: &pn.states[index]})
	}
	if len(gr.ranges) > 0 { // otherwise all rows are refused
		sorted := gr.sort(rows)
		s.fold(gr.ranges, prog, b, sorted)
	}
	return gr.refused
}

// findOrAddState returns the index of a group's state in a pane of the partition p, and makes the state if necessary. It
// returns noState if the pane has max_groups other groups.
func (s *Store) findOrAddState(p *Panes, pn *pane, g groupNumber) int32 {
	if pn.groups.stays != nil {
		return s.findOrAddStay(p, pn, g)
	}
	if index := pn.indexOf(g); index != noState {
		return index
	}
	if len(pn.states) >= s.plan.Spec.MaxGroups {
		return noState
	}
	return s.addState(p, pn, g)
}

// addState adds an empty state for a group to a pane of the partition p, and returns its index in the pane.
func (s *Store) addState(p *Panes, pn *pane, g groupNumber) int32 {
	gs := s.getState(g)
	p.Held++ // the number of the partition's group states
	return pn.add(gs)
}
