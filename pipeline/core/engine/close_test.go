package engine

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// The cost of closing a window, whether its records are read or not: BenchmarkClose/WORK, ns a
// result and ns a merged group state, with 10 fields in 4 partitions.
func BenchmarkClose(b *testing.B) {
	for _, c := range []struct {
		name string
		size time.Duration
		keys int
	}{{"tumbling", time.Second, 0}, {"groups", time.Second, 100}, {"hopping10", 10 * time.Second, 0}, {"hopping120", 120 * time.Second, 0}} {
		b.Run(c.name, func(b *testing.B) {
			sh := openWindows(b, c.size, c.keys)
			results := 0
			b.ReportAllocs()
			for b.Loop() {
				sh.store.ResetResults()
				sh.store.Emit(sh.panes, windows.Emission{Sink: sh.sink, Key: sh.resultKey(), Fields: sh.fields}, sh.closedThrough-11e9, sh.closedThrough-1e9, math.MaxInt)
				sh.store.Compute(len(sh.store.Results()))
				results = len(sh.store.Results())
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*results), "ns/result")
		})
	}
}

// openWindows is a shard that has read 200 s, with 100 records a second in each partition.
func openWindows(b *testing.B, size time.Duration, keys int) *shard {
	plan := testkit.Compiled(b, func(p *spec.Pipeline) {
		p.Operations, p.Window = testkit.FirstWork, spec.Window{Size: size, Advance: time.Second}
		if keys > 0 {
			p.GroupBy = []string{"key"}
		}
	})
	r := rand.New(rand.NewPCG(1, 2))
	var fields []string
	for i := range 10 {
		fields = append(fields, fmt.Sprint("v", i))
	}
	sh := emptyShard(plan, 4)
	for _, p := range sh.partitions {
		var events []testkit.Event
		for i := range int64(20_000) {
			e := testkit.Event{At: i * 10e6, Numbers: map[string]float64{"key": float64(r.IntN(max(keys, 1)))}}
			for _, f := range fields {
				e.Numbers[f] = r.NormFloat64()
			}
			events = append(events, e)
		}
		if err := sh.applyBatch(p, testkit.BatchOf(plan, p.ID, 0, events, fields...), 1e18); err != nil {
			b.Fatal(err)
		}
	}
	sh.closedThrough = 200e9
	return sh
}

// Committed-through of a commit is the end of a window. Otherwise a record before committed-through could be in open windows
// only, and a version with smaller windows would take the record's windows for decided.
func TestClosedThroughWholeWindows(t *testing.T) {
	for _, w := range []stream.Windows{{Size: 10, Advance: 10, Offset: 0}, {Size: 10, Advance: 10, Offset: 3}, {Size: 12, Advance: 4, Offset: 1}} {
		plan := testkit.Compiled(t, nil)
		plan.Windows = w
		for closed := int64(-40); closed < 40; closed++ {
			ends := int64(stream.None)
			for end := w.Offset - 60; end <= closed; end += w.Advance {
				ends = end
			}
			for _, saved := range []int64{stream.None, ends - w.Advance, ends, closed} {
				sh := emptyShard(plan, 1)
				sh.committedThrough, sh.closedThrough = saved, closed
				_, through := sh.emit(1)
				if want := max(saved, ends); through != want {
					t.Fatalf("%+v: commits %d after %d, closed through %d: want %d", w, through, saved, closed, want)
				}
				if sh.raiseCommittedThrough(through); sh.committedThrough != sh.committableThrough() {
					t.Fatalf("%+v: more is closed than %d, which was all", w, sh.committedThrough)
				}
			}
		}
		sh := emptyShard(plan, 1)
		if sh.committedThrough, sh.closedThrough = stream.None, stream.None; sh.committableThrough() != stream.None {
			t.Error("nothing is closed, and yet there is a committed-through")
		}
	}
}
