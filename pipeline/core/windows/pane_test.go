package windows

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// A pane that is not kept for later releases its groups, though it lies beside others that are
// kept.
func TestReleasedPanesAreEmpty(t *testing.T) {
	cs := NewStore(testkit.Compiled(t, nil))
	for _, groups := range []int{0, 1, maxGroupsKept, maxGroupsKept + 1} {
		p := cs.getPane(1, 2)
		p.groups = &paneGroups{}
		for i := range groups {
			p.add(cs.getState(cs.tables.groups.withID(fmt.Sprint(i))))
		}
		if cs.putPane(0, p); len(p.states) != 0 || p.groups != nil && slices.ContainsFunc(p.groups.slots, func(s uint32) bool { return s != 0 }) {
			t.Errorf("a pane of %d groups still has some", groups)
		}
		if kept := p.states != nil || groups == 0; kept != (groups <= maxGroupsKept) {
			t.Errorf("a pane of %d groups is kept: %v", groups, kept)
		}
	}
	if cs.Held != 0 {
		t.Errorf("%d states are held", cs.Held)
	}
}

// The first offset that open windows need is that of the earliest record in their panes, in
// whatever order event times come.
func TestFirstNeeded(t *testing.T) {
	r := rand.New(rand.NewPCG(13, 14))
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window = spec.Window{Size: 3 * time.Second, Advance: time.Second} })
	for range 100 {
		f, first, closed := newFilled(plan, 1), map[int64]int64{}, int64(stream.None)
		for at := range int64(60) {
			var events []testkit.Event
			for range 1 + r.IntN(5) {
				e := testkit.Event{At: (at + r.Int64N(20)) * 1e9, Numbers: map[string]float64{"v0": 1}}
				if _, met := first[e.At]; !met && e.At+3e9 > f.saved {
					first[e.At] = f.next[0] + int64(len(events))
				}
				events = append(events, e)
			}
			f.add(t, 0, events, "v0")
			if r.IntN(3) == 0 {
				closed = at * 1e9
				f.forget(closed)
			}
			asked, want := closed, f.next[0]
			if closed != stream.None {
				asked += r.Int64N(5) * 1e9
			}
			for start, offset := range first {
				if start+3e9 > asked {
					want = min(want, offset)
				}
			}
			if got := f.panes[0].FirstNeeded(asked, f.next[0], f.states.plan.Windows); got != want {
				t.Fatalf("after %d s the first offset needed is %d, want %d", asked/1e9, got, want)
			}
		}
	}
}
