package windows

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// The sorter gives shares in the order of a stable sort by group. The ids extend parts of each other, and have many
// zeros, so that they differ late, or only in their length.
func TestSorter(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	var st sorter
	for round := range 500 {
		ix := newGroupIndex(round%2 == 0)
		groups := []groupNumber{ix.groupOf(nil)}
		for range r.IntN(300) {
			key := ix.key(groups[r.IntN(len(groups))])
			key = slices.Clone(key[:len(key)-r.IntN(len(key)/4+1)])
			for range r.IntN(7) {
				key = append(key, []byte{0, 0, 0, 1, 255}[r.IntN(5)])
			}
			groups = append(groups, ix.groupOf(key))
		}

		st.begin()
		var want []share
		for source := range 1 + r.IntN(9) {
			pn := &pane{groups: &paneGroups{}}
			for _, i := range r.Perm(len(groups))[:r.IntN(len(groups))] {
				if pn.indexOf(groups[i]) == noState {
					pn.add(groupState{group: groups[i]})
				}
			}
			st.addPane(source, pn)
			for i := range pn.states {
				want = append(want, share{source: int32(source), state: &pn.states[i]})
			}
		}
		slices.SortStableFunc(want, func(a, b share) int {
			return strings.Compare(ix.idString(a.state.group), ix.idString(b.state.group))
		})
		if got := st.sorted(&ix); !slices.Equal(got, want) {
			t.Fatalf("round %d: not the order of a stable sort", round)
		}
	}
}
