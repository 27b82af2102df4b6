package windows

import (
	"fmt"
	"hash/maphash"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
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
	index groupIndex

	// These have an entry for each place.
	runGroups []*group
	ranges    []groupRows // the group's state and, after sort, where its rows end in sortedRows
	counts    []int       // the number of the group's rows

	// placeOfRow has the place of the group for each position in the run, or noGroup.
	placeOfRow []int32
	// sortedRows has the rows of the batch, group after group.
	sortedRows []int32
	// refused has the rows of the run that are in no group.
	refused []Refusal
	// keyBuf is the memory in which the key of a row is built.
	keyBuf []byte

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

func newGrouper(plan planner.Opened) grouper {
	// plan.Keys counts the names in group_by and series. A key of one value comes without its length, which counts too.
	singleValue := plan.Keys == 1
	maxKeyLength := maxGroupBytes
	if singleValue {
		maxKeyLength -= lengthBytes
	}
	// With series, each series has a state and counts against max_groups, except in sessions, which count their groups.
	counted := "groups"
	hasSeries := plan.Keys > len(plan.Groups)
	if hasSeries && plan.Spec.Window.Session == 0 {
		counted = "series"
	}
	return grouper{
		index:         groupIndex{seed: maphash.MakeSeed(), singleValue: singleValue},
		maxKeyLength:  maxKeyLength,
		tooManyReason: fmt.Sprintf("its window has more %s than max_groups (%d)", counted, plan.Spec.MaxGroups),
		tooLongReason: fmt.Sprintf("its group values have more than %d bytes", maxGroupBytes),
	}
}

// begin starts a run of rowCount rows. heldStates is the number of group states in open windows, by which the index
// decides whether most of its groups are no longer needed.
func (gr *grouper) begin(rowCount, heldStates int) {
	if gr.index.shouldForget(heldStates) {
		gr.index.clear()
	}
	gr.runGroups = gr.runGroups[:0]
	gr.refused = gr.refused[:0]
	gr.ranges = gr.ranges[:0]
	gr.counts = gr.counts[:0]
	gr.placeOfRow = resize(gr.placeOfRow, rowCount)
}

// hasPlace reports whether a group has a place in this run. g.place may be left over from an earlier run, so it counts
// only if the group really is at that place. That saves resetting all groups for each run.
func (gr *grouper) hasPlace(g *group) bool {
	return int(g.place) < len(gr.runGroups) && gr.runGroups[g.place] == g
}

// givePlace gives a group the next place of this run.
func (gr *grouper) givePlace(g *group) {
	g.place = int32(len(gr.runGroups))
	gr.runGroups = append(gr.runGroups, g)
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
	prog := s.programs[p.Source]
	if len(prog.groups) > 0 { // it has a column for each name in group_by and series
		return s.accumulateGroups(p, prog, b, paneStart, rows)
	}
	// One state has all records of the pane. A new pane notes the offset of its first record, for a replay.
	pn := p.findOrAdd(s, paneStart, b.Offsets[rows.At(0)])
	gs := pn.ungrouped()
	if gs == nil {
		gs = s.newState(p, prog, pn, nil)
	}
	s.foldIntoState(gs, prog, b, rows)
	return nil
}

// accumulateGroups is Accumulate for a spec with group_by or series.
func (s *Store) accumulateGroups(p *Panes, prog *program, b *stream.Batch, paneStart int64, rows Selection) []Refusal {
	gr := &s.grouper
	gr.begin(rows.Length(), s.Held)
	for k := range gr.placeOfRow {
		row := rows.At(k)
		key := prog.groupKey(&gr.keyBuf, row) // the row's encoded values of group_by and series
		place, reason := s.placeOf(p, prog, paneStart, b.Offsets[row], key)
		gr.placeOfRow[k] = place
		if place != noGroup {
			gr.counts[place]++
			continue
		}
		gr.refused = append(gr.refused, Refusal{Row: row, Reason: reason})
	}
	if len(gr.ranges) > 0 { // otherwise all rows are refused
		sorted := gr.sort(rows)
		s.fold(gr.ranges, prog, b, sorted)
	}
	return gr.refused
}

// placeOf returns the place in this run of the group with a key, for the record at an offset. A group that appears for
// the first time in the run gets the next place, and a state in the pane. If the group is refused, placeOf returns noGroup
// and the reason.
func (s *Store) placeOf(p *Panes, prog *program, paneStart, offset int64, key []byte) (place int32, reason string) {
	gr := &s.grouper
	if len(key) > gr.maxKeyLength {
		return noGroup, gr.tooLongReason
	}
	g := gr.index.groupOf(key)
	if gr.hasPlace(g) {
		return g.place, ""
	}
	gs := s.findOrAddState(p, prog, paneStart, offset, g)
	if gs == nil {
		return noGroup, gr.tooManyReason
	}
	gr.givePlace(g)
	gr.ranges = append(gr.ranges, groupRows{state: gs})
	gr.counts = append(gr.counts, 0)
	return g.place, ""
}

// findOrAddState returns the state of a group in the pane that begins at paneStart. It makes the state if necessary, and
// also the pane, whose first record is then the one at offset. It returns nil if the pane has max_groups other groups.
func (s *Store) findOrAddState(p *Panes, prog *program, paneStart, offset int64, g *group) *groupState {
	pn := p.find(paneStart)
	if pn == nil {
		pn = p.findOrAdd(s, paneStart, offset)
		return s.newState(p, prog, pn, g)
	}
	if pn.groups.stays != nil {
		return s.findOrAddStay(p, prog, pn, g)
	}
	if gs := pn.stateOf(g); gs != nil {
		return gs
	}
	if len(pn.states) >= s.plan.Spec.MaxGroups {
		return nil
	}
	return s.newState(p, prog, pn, g)
}

// newState adds an empty state for a group to a pane of the partition p. g is nil if the spec has no groups.
func (s *Store) newState(p *Panes, prog *program, pn *pane, g *group) *groupState {
	gs := s.getState(prog.width) // with memory for the inputs (columns of values) of the present batch
	pn.add(gs, g)
	p.Held++ // the number of the partition's group states
	return gs
}
