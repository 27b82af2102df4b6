package windows

import (
	"encoding/hex"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// storingPlan is arrayPlan with snapshots.
func storingPlan(t testing.TB, change func(*spec.Pipeline)) *planner.Plan {
	t.Helper()
	plan, err := planner.Compile(arrayPlan(t, change).Spec, planner.Options{Snapshots: true})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// layoutOf returns the layout of records with the number v0 and the array wave.
func layoutOf(t testing.TB, plan *planner.Plan) *planner.Layout {
	t.Helper()
	layout := plan.NewLayout(0)
	if err := layout.Remember(testkit.BatchOf(plan, testkit.P0, 0, nil, "v0", wave).Fields); err != nil {
		t.Fatal(err)
	}
	return layout
}

// snapshot returns the two links of the snapshot of a partition.
func (f *filled) snapshot(t testing.TB, p int) (link, panes []byte) {
	layout := layoutOf(t, f.states.plan)
	var w state.Writer
	f.states.Encode(&w, f.panes[p], layout.Fields)
	return f.states.Describe(f.panes[p]).AppendTo(layout.Stored()), w.Bytes
}

// restore reads a snapshot into a partition, and returns the reader.
func (f *filled) restore(t testing.TB, p int, link, panes []byte) *state.Reader {
	t.Helper()
	layout := layoutOf(t, f.states.plan)
	if _, err := layout.Restore(link); err != nil {
		t.Fatal(err)
	}
	translation, err := f.states.plan.Translate(0, link, layout.Fields)
	if err != nil {
		t.Fatal(err)
	}
	r := state.NewReader(panes)
	f.states.Decode(r, f.panes[p], translation)
	return r
}

// restarted returns a worker of a plan that continues from the snapshots of f.
func (f *filled) restarted(t testing.TB, plan *planner.Plan) *filled {
	t.Helper()
	next := newFilled(plan, len(f.panes))
	for p := range f.panes {
		link, panes := f.snapshot(t, p)
		if r := next.restore(t, p, link, panes); r.Err() != nil || r.Left() > 0 {
			t.Fatalf("the snapshot gives %v, and %d bytes are left", r.Err(), r.Left())
		}
	}
	copy(next.next, f.next)
	return next
}

// Neither the sizes of batches, nor snapshots, nor partial results change a bit of a result.
func TestArraysDoNotDependOnBatchesOrSnapshots(t *testing.T) {
	r := rand.New(rand.NewPCG(57, 3))
	for round := range testsize.Rounds(45, 1000) {
		plan := storingPlan(t, drawArraySpec(r))
		partitions := 1 + r.IntN(3)
		calm := newFilled(plan, partitions)
		shaken := newFilled(plan, partitions)
		for range 1 + r.IntN(8) {
			events := drawWaves(r, 1+r.IntN([]int{2, 20, 300}[round%3]), r.Int64N(3))
			p := r.IntN(partitions)
			calm.add(t, p, events, "v0", wave)
			for len(events) > 0 {
				cut := 1 + r.IntN(len(events))
				shaken.add(t, p, events[:cut], "v0", wave)
				events = events[cut:]
				switch r.IntN(4) {
				case 0:
					shaken = shaken.restarted(t, plan)
				case 1:
					shaken.closeAll("v0", wave)
				}
			}
		}
		if got, want := testkit.Bits(shaken.closeAll("v0", wave)), testkit.Bits(calm.closeAll("v0", wave)); got != want {
			t.Fatalf("round %d: got\n%swant\n%s", round, got, want)
		}
		if shaken.states.Samples != calm.states.Samples {
			t.Fatalf("round %d: %d samples, want %d", round, shaken.states.Samples, calm.states.Samples)
		}
		if shaken.forget(10e9); shaken.states.tables.arrays.words != 0 || shaken.states.Samples != 0 {
			t.Fatalf("round %d: %d words and %d samples are left", round, shaken.states.tables.arrays.words, shaken.states.Samples)
		}
	}
}

// Another version of the spec continues what both versions compute. An operation that the snapshot lacks has no value.
func TestArraysAcrossChangedSpecs(t *testing.T) {
	planOf := func(fields, operations string) *planner.Plan {
		return storingPlan(t, func(p *spec.Pipeline) {
			p.Sources[0].Fields = strings.Fields(fields)
			p.Operations = strings.Fields(operations)
		})
	}
	for _, records := range []int{2, 200} {
		old := newFilled(planOf("v0 wave[:] wave[*]", "max count_distinct sum"), 1)
		old.add(t, 0, slices.Repeat([]testkit.Event{waveAt(0, 1, 2)}, records), "v0", wave)
		sums := []float64{float64(records) + 10, 2*float64(records) + 20, 30}

		next := old.restarted(t, planOf("wave[*] wave[:]", "median sum"))
		next.add(t, 0, []testkit.Event{waveAt(0, 10, 20, 30)}, "v0", wave)
		result := &next.closeAll("v0", wave)[0]
		if got := result.ArrayAt(0, 3); !slices.Equal(got, sums) || result.Fields[0][1] != sums[0]+sums[1]+sums[2] {
			t.Errorf("%d records: the sums are %v and %v, want %v and their total", records, got, result.Fields[0][1], sums)
		}
		if result.ArrayAt(0, 2) != nil || !missing(result.Fields[0][0]) {
			t.Errorf("%d records: the medians have values, although they lack the first records: %v", records, result)
		}

		without := old.restarted(t, planOf("v0", "sum"))
		if result := without.closeAll("v0", wave)[0]; result.Count != int64(records) || result.Arrays != nil {
			t.Errorf("%d records: without arrays, the result is %v", records, result)
		}
	}
}

// recordedWaves fills a window whose snapshot has folded positions, records that are not folded, and rests.
func recordedWaves(t *testing.T) *filled {
	f := newFilled(storingPlan(t, func(p *spec.Pipeline) {
		p.Operations = []string{"mean", "max", "count_distinct"}
		p.MinSample = 2
	}), 1)
	large := waveAt(5e8, 1<<60, 7)
	large.ArrayRests = map[string][]float64{wave: {1, 0}}
	events := append([]testkit.Event{waveAt(1e8, 1, nan, nan, 4)}, slices.Repeat([]testkit.Event{waveAt(2e8, 3, 5)}, maxArrayRecords)...)
	f.add(t, 0, append(events, large), "v0", wave)
	return f
}

// The file has the two links of a snapshot with arrays, as the first release with arrays has written them.
func TestStoredArrays(t *testing.T) {
	text, err := os.ReadFile("testdata/arrays-v3.hex")
	if err != nil {
		t.Fatal(err)
	}
	var links [2][]byte
	for i, line := range strings.Fields(string(text)) {
		if links[i], err = hex.DecodeString(line); err != nil {
			t.Fatal(err)
		}
	}
	calm := recordedWaves(t)
	next := newFilled(calm.states.plan, 1)
	if r := next.restore(t, 0, links[0], links[1]); r.Err() != nil || r.Left() > 0 {
		t.Fatalf("the snapshot gives %v, and %d bytes are left", r.Err(), r.Left())
	}
	if link, panes := next.snapshot(t, 0); !slices.Equal(link, links[0]) || !slices.Equal(panes, links[1]) {
		t.Errorf("this release writes other bytes:\n%x\n%x", link, panes)
	}
	if got, want := testkit.Bits(next.closeAll("v0", wave)), testkit.Bits(calm.closeAll("v0", wave)); got != want {
		t.Errorf("the snapshot gives\n%swant\n%s", got, want)
	}
	for n := range len(links[1]) {
		if newFilled(calm.states.plan, 1).restore(t, 0, links[0], links[1][:n]).Err() == nil {
			t.Errorf("the first %d bytes are taken for a snapshot", n)
		}
	}
}
