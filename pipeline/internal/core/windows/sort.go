package windows

import "slices"

// sorter puts the shares of a window in the order of their groups, and those of a group in the
// order in which they are merged. It merges runs, each of one pane.
type sorter struct {
	shares  []share
	runEnds []int // where each run ends
	spare   []share
}

func (s *sorter) begin() { s.shares, s.runEnds = s.shares[:0], s.runEnds[:0] }

// keptShares bounds the memory that a sorter keeps from one commit to the next.
const keptShares = 1 << 16

// trim releases the memory of a large window.
func (s *sorter) trim() {
	if cap(s.shares) > keptShares || cap(s.spare) > keptShares {
		*s = sorter{}
	}
}

// addRun adds the states of a pane, which are in the order of their groups.
func (s *sorter) addRun(source int, states []*groupState) {
	s.shares = slices.Grow(s.shares, len(states))
	for _, c := range states {
		s.shares = append(s.shares, share{source, c})
	}
	s.runEnds = append(s.runEnds, len(s.shares))
}

// sorted gives all shares. It merges neighbouring runs until one is left. Of equal groups, the
// one of the earlier run comes first.
func (s *sorter) sorted() []share {
	for len(s.runEnds) > 1 && s.shares[0].state.group != nil {
		to, runs, from := slices.Grow(s.spare[:0], len(s.shares)), s.runEnds[:0], 0
		for i := 0; i < len(s.runEnds); i += 2 {
			middle, end := s.runEnds[i], s.runEnds[min(i+1, len(s.runEnds)-1)]
			to = merge(to, s.shares[from:middle], s.shares[middle:end])
			runs, from = append(runs, end), end
		}
		s.shares, s.spare, s.runEnds = to, s.shares, runs
	}
	return s.shares
}

// merge merges two runs and appends the result.
func merge(to, a, b []share) []share {
	for len(a) > 0 && len(b) > 0 {
		if a[0].state.compare(b[0].state) <= 0 {
			to, a = append(to, a[0]), a[1:]
		} else {
			to, b = append(to, b[0]), b[1:]
		}
	}
	return append(append(to, a...), b...)
}
