package engine

import (
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// shelf is a broker that keeps the last commit of each partition, and aborts some.
type shelf struct {
	random    *rand.Rand
	plan      *planner.Plan
	committed map[stream.Partition]checkpoint.Committed
	polls     []Fetch
	ends      map[int64]int
}

func (g *shelf) Poll(Request) (f Fetch, err error) {
	if len(g.polls) > 0 {
		f, g.polls = g.polls[0], g.polls[1:]
	}
	f.Now, f.Busy = 1e18, g.random.IntN(3) == 0
	return f, nil
}

func (g *shelf) Commit(c *Commit) (bool, error) {
	if g.random.IntN(4) == 0 {
		return false, nil
	}
	for _, r := range c.Results {
		g.ends[r.End]++
	}
	for _, o := range c.Offsets {
		g.committed[o.Partition] = checkpoint.Committed{Offset: o.At, Metadata: o.Metadata}
	}
	return true, nil
}

// Whatever the windows, the grace and the committed-through of an earlier commit are, a worker that reads to the
// end finishes within a bounded number of steps, and not before all windows that it closes are
// written.
func TestUntilEndIsReached(t *testing.T) {
	for seed := range uint64(testsize.Rounds(600, 3000)) {
		random := rand.New(rand.NewPCG(seed, 7))
		advance := 1 + random.Int64N(5)
		w := stream.Windows{Size: advance * (1 + random.Int64N(4)), Advance: advance, Offset: random.Int64N(advance)}
		plan := testkit.Compiled(t, nil)
		plan.Windows, plan.Grace, plan.MaxResults = w, random.Int64N(8), 1+random.IntN(3)
		closeOpen, closed := random.IntN(2) == 0, int64(stream.None)
		if random.IntN(2) == 0 {
			closed = random.Int64N(30) - 15 // may be inside a window
		}
		g := &shelf{random: random, plan: plan, committed: map[stream.Partition]checkpoint.Committed{}, ends: map[int64]int{}}
		first, second := Fetch{Generation: 1}, Fetch{Generation: 1}
		origin := checkpoint.Origin{Now: 1e18, Stops: map[stream.Partition]int64{}, UntilEnd: true}
		var assigned Assigned
		high, want := int64(stream.None), map[int64]bool{}
		var all []int64
		for _, id := range []stream.Partition{testkit.P0, testkit.P1} {
			n := random.Int64N(12)
			origin.Stops[id] = n
			if random.IntN(8) == 0 {
				delete(origin.Stops, id) // the partition was created later
				n = 0
			}
			k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Largest: stream.None, CommittedThrough: closed, Skipped: stream.None, Forgotten: stream.None}
			pos := checkpoint.Position{Partition: id, Stop: n, End: stream.End{Stable: n, High: n, Asked: 1e18}, Checkpoint: k, Committed: closed != stream.None}
			if pos.Committed {
				pos.Metadata = k.Encode(0)
				g.committed[id] = checkpoint.Committed{Metadata: pos.Metadata}
			}
			assigned.Positions = append(assigned.Positions, pos)
			var events []testkit.Event
			for range n {
				at := random.Int64N(60) - 30
				events, all, high = append(events, testkit.Event{At: at, Numbers: map[string]float64{"v0": 1}}), append(all, at), max(high, at)
			}
			if n > 0 {
				second.Batches = append(second.Batches, *testkit.BatchOf(plan, id, 0, events, "v0"))
			}
		}
		first.Events = []Event{Synced{Owned: []stream.Partition{testkit.P0, testkit.P1}, Counts: map[string]int32{"mount-az": 2}}, assigned}
		g.polls = []Fetch{first, {}, {}, {}, {}, {}, {}, {}, {}, {}, {}, {}, {}, second}
		for i := range g.polls {
			g.polls[i].Generation = 1
		}
		for _, at := range all {
			for end := w.FirstEnd(w.Pane(at)); end <= w.LastEnd(w.Pane(at)); end += w.Advance {
				if end > closed && (closeOpen || end <= high-plan.Grace) {
					want[end] = true
				}
			}
		}
		worker := NewWorker(plan, g, closeOpen)
		steps := 0
		for ; ; steps++ {
			if steps == 400 {
				t.Fatalf("seed %d: %+v, grace %d, committed-through %d, close-open %v: not through; committed %+v", seed, w, plan.Grace, closed, closeOpen, g.committed)
			}
			if err := worker.Step(); err != nil {
				t.Fatal(err)
			}
			if len(g.polls) == 0 && plan.Reached(origin, g.committed, closeOpen) && len(origin.Stops) == 2 {
				break // as a member without any part of the shard sees it
			}
			if worker.Finished() && plan.Reached(origin, g.committed, closeOpen) {
				break
			}
		}
		for end := range want {
			if g.ends[end] != 1 {
				t.Fatalf("seed %d: %+v, grace %d, committed-through %d, close-open %v: the window to %d was written %d times", seed, w, plan.Grace, closed, closeOpen, end, g.ends[end])
			}
		}
		if len(g.ends) != len(want) {
			t.Fatalf("seed %d: %+v, grace %d, committed-through %d, close-open %v: wrote %v, want %v", seed, w, plan.Grace, closed, closeOpen, g.ends, want)
		}
	}
}
