package windows

import "slices"

// This file sorts the shares of a window by group. A share is the state of one group in one pane (a stretch of event
// time) of one partition.
//
// The states of each pane are sorted already, and make one run. So a merge sort only has to merge the runs. It is
// stable: the shares of one group stay in the order in which their panes were added. They are later summed in that
// order, on which the bits of a result can depend. With the groups A to C in the panes 1 to 3:
//
//	added             A1 C1 | B2 C2 | A3       runEnds = [2, 4, 5]
//	after one round   A1 B2 C1 C2 | A3         runEnds = [4, 5]
//	after two         A1 A3 B2 C1 C2           runEnds = [5]

// sorter sorts the shares of one window after another.
type sorter struct {
	// shares has the runs, one after the other.
	shares []share
	// runEnds has, for each run, the index in shares after its last share.
	runEnds []int
	// spare is the memory into which a round merges. It then changes places with shares.
	spare []share
}

// begin empties the sorter for another window.
func (st *sorter) begin() {
	st.shares = st.shares[:0]
	st.runEnds = st.runEnds[:0]
}

// maxSharesKept is the most shares for which a sorter keeps memory from one commit to the next.
const maxSharesKept = 1 << 16

// trim releases the sorter's memory if a large window has made it grow beyond maxSharesKept.
func (st *sorter) trim() {
	if cap(st.shares) > maxSharesKept || cap(st.spare) > maxSharesKept {
		*st = sorter{}
	}
}

// addRun adds the states of one pane. There must be at least one, and they must be sorted by group. source is the
// position of the pane's source in the spec.
func (st *sorter) addRun(source int, states []*groupState) {
	st.shares = slices.Grow(st.shares, len(states))
	for _, gs := range states {
		st.shares = append(st.shares, share{source: source, state: gs})
	}
	st.runEnds = append(st.runEnds, len(st.shares))
}

// sorted returns all shares in the order of their groups. The result is valid until the sorter is used again.
func (st *sorter) sorted() []share {
	// Each round merges pairs of neighbouring runs. If the spec has no groups, the shares are in order already.
	for len(st.runEnds) > 1 && st.shares[0].state.group != nil {
		merged := slices.Grow(st.spare[:0], len(st.shares))
		mergedEnds := st.runEnds[:0] // this overwrites only ends that have been read
		from := 0
		for i := 0; i < len(st.runEnds); i += 2 {
			middle := st.runEnds[i]
			end := st.runEnds[min(i+1, len(st.runEnds)-1)] // a last run without a partner is merged with an empty one
			merged = appendMerged(merged, st.shares[from:middle], st.shares[middle:end])
			mergedEnds = append(mergedEnds, end)
			from = end
		}
		st.spare = st.shares
		st.shares = merged
		st.runEnds = mergedEnds
	}
	return st.shares
}

// appendMerged merges two runs that are sorted by group, and appends the result to dst. Of shares with the same group,
// those of earlier come first.
func appendMerged(dst, earlier, later []share) []share {
	for len(earlier) > 0 && len(later) > 0 {
		if earlier[0].state.compare(later[0].state) <= 0 {
			dst = append(dst, earlier[0])
			earlier = earlier[1:]
		} else {
			dst = append(dst, later[0])
			later = later[1:]
		}
	}
	dst = append(dst, earlier...)
	return append(dst, later...)
}
