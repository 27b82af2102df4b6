package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// There can be more groups than the index numbers by default. As long as all of them are in held
// group states, their records allocate nothing.
func TestManyGroupsAllocateNothing(t *testing.T) {
	const groups, rows = 70_000, 1000 // more than are numbered at once
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.GroupBy, p.Window.Size, p.MaxGroups = []string{"key"}, time.Hour, 1<<20
	})
	sh := emptyShard(plan, 1)
	p := sh.partitions[0]
	var batches []*stream.Batch
	for at := 0; at < groups; at += rows {
		var events []testkit.Event
		for i := range rows {
			events = append(events, testkit.Event{At: 1, Numbers: map[string]float64{"key": float64((at + i) % groups), "v0": 1}})
		}
		batches = append(batches, testkit.BatchOf(plan, p.ID, 0, events, "v0"))
	}
	read := func() {
		for _, b := range batches {
			for i := range b.Offsets {
				b.Offsets[i] = p.offsets.applied + int64(i)
			}
			b.Next = p.offsets.applied + rows
			if err := sh.applyBatch(p, b, 1e18); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range 17 { // until records are no longer few
		read()
	}
	if n := testing.AllocsPerRun(2, read); n > groups/100 || sh.store.Held != groups {
		t.Errorf("%v allocations for a record of each of %d groups", n, sh.store.Held)
	}
}
