package windows

import (
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"testing"
)

// The sorter gives shares in the order of a stable sort by group.
func TestSorter(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	groups := make([]*group, 40)
	for i := range groups {
		groups[i] = &group{id: groupID(fmt.Sprint(i / 2))} // two of each, since a group gets a new number after its old one is forgotten
	}
	var s sorter
	for range 500 {
		s.begin()
		for run := range 1 + r.IntN(9) {
			pn := pane{groups: &paneGroups{seed: maphash.MakeSeed()}}
			for _, i := range r.Perm(len(groups))[:r.IntN(len(groups))] {
				if pn.stateOf(groups[i]) == nil {
					pn.add(&groupState{}, groups[i])
				}
			}
			s.addRun(run, pn.byGroup())
		}
		want := slices.Clone(s.shares)
		slices.SortStableFunc(want, func(a, b share) int { return a.state.compare(b.state) })
		if got := s.sorted(); !slices.Equal(got, want) {
			t.Fatal("not the order of a stable sort")
		}
	}
}
