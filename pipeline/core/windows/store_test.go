package windows

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// filled has the open windows of a shard's partitions, as a worker fills them.
type filled struct {
	states        *Store
	panes         []*Panes
	next, largest []int64 // by partition: the next offset, the largest event time
	saved, closed int64   // windows that end by saved are decided, and those that end by closed wait to be
}

func newFilled(plan *planner.Plan, partitions int) *filled {
	f := &filled{states: NewStore(plan), saved: stream.None, closed: stream.None}
	for i := range partitions {
		f.panes = append(f.panes, &Panes{ID: stream.Partition{Topic: "mount-az", ID: int32(i)}})
		f.next, f.largest = append(f.next, 0), append(f.largest, stream.None)
	}
	return f
}

// add adds the records of events to a partition.
func (f *filled) add(t testing.TB, p int, events []testkit.Event, fields ...string) {
	t.Helper()
	f.apply(t, p, testkit.BatchOf(f.states.plan, f.panes[p].ID, f.next[p], events, fields...))
}

// apply adds the rows of a batch, in runs of one pane.
func (f *filled) apply(t testing.TB, p int, b *stream.Batch) {
	t.Helper()
	w := f.states.plan
	f.states.Evaluate(0, b)
	for i := 0; i < len(b.Times); {
		start, j := w.Pane(b.Times[i]), i
		for ; j < len(b.Times) && w.Pane(b.Times[j]) == start; j++ {
			f.largest[p] = max(f.largest[p], b.Times[j])
		}
		if w.LastEnd(start) > f.saved {
			if refused := f.states.Accumulate(f.panes[p], b, start, f.states.Passing(0, i, j)); len(refused) > 0 {
				t.Fatalf("rows refused: %v", refused)
			}
		}
		i = j
	}
	f.next[p] = b.Next
}

// waits estimates how many results wait, and how many group states their commit frees.
func (f *filled) waits() (results, states int) {
	for _, p := range f.panes {
		r, c := p.Waits(f.saved, f.closed, f.states.plan.Windows)
		results, states = max(results, r), states+c
	}
	return results, states
}

// commit writes the results of closed windows, until there are as many as most says.
func (f *filled) commit(most int) {
	f.states.ResetResults()
	_, through, all := f.states.Emit(f.panes, Emission{Fields: make([][]stream.Field, 1)}, f.saved, f.closed, most)
	f.states.Compute(len(f.states.Results()))
	if all {
		through = f.closed
	}
	f.forget(through)
}

// forget releases the windows that end by saved.
func (f *filled) forget(saved int64) {
	f.saved = saved
	for _, p := range f.panes {
		f.states.Forget(p, saved)
	}
}

// Where panes lie decides how many results wait, and how many group states they keep. If there
// are no panes, there are none. If windows are dense and have one group, the numbers are exact.
func TestWaits(t *testing.T) {
	r := rand.New(rand.NewPCG(11, 12))
	for _, c := range []struct {
		size  time.Duration
		keys  int
		gaps  int64 // ns between records, at most
		dense bool
	}{{time.Second, 0, 600e6, true}, {time.Second, 0, 9e9, true}, {4 * time.Second, 0, 600e6, true}, {4 * time.Second, 0, 20e9, false}, {4 * time.Second, 3, 600e6, false}} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Window = spec.Window{Size: c.size, Advance: time.Second}
			if c.keys > 0 {
				p.GroupBy = []string{"key"}
			}
		})
		tried := 0
		for range testsize.Rounds(10, 40) {
			f, at := newFilled(plan, 3), int64(0)
			for range 60 {
				var events []testkit.Event
				for range r.IntN(6) {
					at += r.Int64N(c.gaps)
					events = append(events, testkit.Event{At: at - r.Int64N(3e9), Numbers: map[string]float64{"key": float64(r.IntN(max(c.keys, 1))), "v0": 1}})
				}
				f.add(t, r.IntN(3), events, "v0")
				f.closed = max(f.closed, slices.Min(f.largest))
				results, states := f.waits()
				least, most, kept := waitsTwin(f)
				if results < least/max(c.keys, 1) || (results > 0) != (most > 0) || c.keys == 0 && states != kept {
					t.Fatalf("%+v: %d results wait and keep %d states, want %d to %d and %d", c, results, states, least, most, kept)
				}
				if c.dense && c.size == time.Second && results != least {
					t.Fatalf("%+v: %d results wait, want %d", c, results, least)
				}
				if tried += results; r.IntN(4) == 0 {
					f.commit(1 + r.IntN(10))
				}
			}
		}
		if tried == 0 {
			t.Errorf("%+v: nothing ever waited", c)
		}
	}
}

// waitsTwin counts windows and groups one by one. least is the number of results of the
// partition that has most. most is that of all partitions together. states is the number of group
// states that no other window needs.
func waitsTwin(f *filled) (least, most, states int) {
	type result struct {
		end   int64
		group groupNumber
	}
	all := map[result]bool{}
	for _, p := range f.panes {
		own := map[result]bool{}
		for _, pn := range p.open {
			for _, c := range pn.states {
				r := result{group: c.group}
				for r.end = f.states.plan.FirstEnd(pn.start); r.end <= f.states.plan.LastEnd(pn.start); r.end += f.states.plan.Advance {
					if r.end > f.saved && r.end <= f.closed {
						own[r], all[r] = true, true
					}
				}
			}
			if f.states.plan.LastEnd(pn.start) <= f.closed {
				states += len(pn.states)
			}
		}
		least = max(least, len(own))
	}
	return least, len(all), states
}

// Each window has another group with many values. The room that free accumulators keep is
// bounded all the same, and counted correctly.
func TestSamplesRoom(t *testing.T) {
	const groups, many = 100, 3000
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.GroupBy, p.Operations, p.Window.Size, p.MaxSamples = []string{"key"}, []string{"median"}, time.Second, 1<<14
	})
	f := newFilled(plan, 1)
	cs := f.states
	r := rand.New(rand.NewPCG(1, 2))
	for w := range int64(testsize.Rounds(100, 300)) {
		hot := r.IntN(groups)
		var events []testkit.Event
		for _, k := range r.Perm(groups) {
			n := 1
			if k == hot {
				n = many
			}
			for range n {
				events = append(events, testkit.Event{At: w * 1e9, Numbers: map[string]float64{"key": float64(k), "v0": 1}})
			}
		}
		f.add(t, 0, events, "v0")
		f.forget(w*1e9 + 1e9)
		room := int64(0)
		for _, c := range cs.freeSets[0] {
			room += c.measureRoom()
		}
		if room != cs.retainedRoom || room > plan.MaxSamples/4 {
			t.Fatalf("free states have room for %d values, counted %d, of %d at most", room, cs.retainedRoom, plan.MaxSamples/4)
		}
	}
}

// A backlog allocates nothing if each commit frees an eighth of max_samples, of group states
// that are alike.
func TestSteadySamplesAllocateNothing(t *testing.T) {
	const groups, each = 1000, 16
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.GroupBy, p.Operations, p.Window.Size, p.MaxSamples = []string{"key"}, []string{"median"}, time.Second, 8*2*groups*each
	})
	f := newFilled(plan, 1)
	var events []testkit.Event
	for i := range int64(groups * each / 4) {
		events = append(events, testkit.Event{At: 0, Numbers: map[string]float64{"key": float64(i % groups), "v0": 1}})
	}
	b := testkit.BatchOf(plan, f.panes[0].ID, 0, events, "v0")
	window := func() { // a window has four batches; two windows wait for each commit
		for range 4 {
			f.apply(t, 0, b)
			for i := range b.Offsets {
				b.Offsets[i] += int64(len(events))
			}
			b.Next += int64(len(events))
		}
		for i := range b.Times {
			b.Times[i] += 1e9
		}
		if end := b.Times[0]; end/1e9%2 == 0 {
			f.forget(end)
		}
	}
	for range 10 {
		window()
	}
	if n := testing.AllocsPerRun(20, window); n > 0 || f.states.retainedRoom == 0 {
		t.Errorf("%v allocations in a window, room for %d values", n, f.states.retainedRoom)
	}
}

// A group's place in an earlier run is not taken for its place in this one.
func TestPlacesOfEarlierRuns(t *testing.T) {
	f := newFilled(testkit.Compiled(t, func(p *spec.Pipeline) { p.GroupBy = []string{"key"} }), 1)
	for _, keys := range [][]float64{{1}, {2, 1, 3}, {3, 3, 2, 1, 1}} {
		var events []testkit.Event
		for _, k := range keys {
			events = append(events, testkit.Event{At: 1, Numbers: map[string]float64{"key": k, "v0": 1}})
		}
		f.add(t, 0, events, "v0")
	}
	var counts []int64
	for _, c := range f.panes[0].open[0].states {
		counts = append(counts, f.states.tables.count(&c))
	}
	if !slices.Equal(counts, []int64{4, 2, 3}) {
		t.Errorf("the groups have %v records, want 4, 2 and 3", counts)
	}
}
