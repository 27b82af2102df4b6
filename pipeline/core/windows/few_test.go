package windows

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// Results are the same to the last bit whether group states keep few records as they are or fold
// each record at once, and however the records are cut into batches. So they are also the same
// as those of versions that always fold at once.
func TestFewRecordsGiveTheSameBits(t *testing.T) {
	var operations []string
	for _, f := range functions.All() {
		if f.Operation && f.Kind != functions.Samples && !f.Kind.Carried() {
			operations = append(operations, f.Name)
		}
	}
	r := rand.New(rand.NewPCG(5, 6))
	values := []func() float64{
		r.NormFloat64,
		func() float64 { return float64(r.IntN(4)) },
		func() float64 { return 1e9 + r.Float64() },
		func() float64 { return math.Ldexp(r.NormFloat64(), r.IntN(2000)-1000) },
		func() float64 { return []float64{math.NaN(), math.Inf(1), 0, math.Copysign(0, -1)}[r.IntN(4)] },
	}
	light, all := 0, 0
	for round := range testsize.Rounds(12, 80) {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			if p.Operations, p.MinSample = operations, 1+r.IntN(4); round%4 < 2 {
				p.Operations = append(testkit.FirstWork, "range", "sum") // computed of the records at once
			}
			p.Window = spec.Window{Size: 3 * time.Second, Advance: time.Second}
			p.Aggregates = []spec.Named{{Name: "p90", Text: "approx_quantile(v0, 0.9)"}, {Name: "total", Text: "sum(v1 * 2)"},
				{Name: "at", Text: "min_by(v0, v1) + max_by(v2, v0 * 2)"}, {Name: "r", Text: "corr(v0, v2)"}}
			if round%8 >= 4 { // With the simple operations, nothing then needs the times of records.
				p.Aggregates = p.Aggregates[1:2]
				p.MinSample = 1 + round%3
			}
			if round%2 == 0 {
				p.GroupBy = []string{"key"}
			}
		})
		few, folded := newFilled(plan, 3), newFilled(plan, 3)
		folded.states.fewLimit = 0
		if few.states.emitter.merged.canComputeFew != (round%4 < 2) {
			t.Fatalf("round %d: operations are computed of the records: %v", round, few.states.emitter.merged.canComputeFew)
		}
		fields := []string{"v0", "v1", "v2"}
		for round%3 == 1 && len(fields) < functions.FewColumns+6 {
			fields = append(fields, "v"+strconv.Itoa(len(fields)))
		}
		for range 12 {
			var events []testkit.Event
			for range r.IntN(10 << (round % 5)) {
				e := testkit.Event{At: r.Int64N(5e9), Numbers: map[string]float64{"key": float64(r.IntN(5))}}
				for _, f := range fields {
					e.Numbers[f] = values[(round/2+r.IntN(2))%len(values)]()
				}
				events = append(events, e)
			}
			p, have := r.IntN(3), fields[:1+r.IntN(len(fields))] // fields join, and are missing again
			folded.add(t, p, events, have...)
			for len(events) > 0 {
				n := 1 + r.IntN(len(events))
				few.add(t, p, events[:n], have...)
				events = events[n:]
			}
		}
		light, all = light+few.states.fewStates, all+few.states.Held
		if folded.states.fewStates != 0 {
			t.Fatalf("%d states have few records where each is folded at once", folded.states.fewStates)
		}
		held := 0
		for _, p := range few.panes {
			held += few.states.Holds(p).Cells
		}
		if full := few.states.fullStates(); held > full || held <= full-len(few.panes) {
			t.Fatalf("states count as %d, those of each partition as %d", full, held)
		}
		layout := testkit.BatchOf(plan, few.panes[0].ID, 0, nil, fields...).Fields
		if got, want := filledBits(few, layout), filledBits(folded, layout); got != want {
			t.Fatalf("round %d: few records give\n%swant\n%s", round, got, want)
		}
	}
	if light < 50 || all-light < 50 {
		t.Errorf("%d of %d states have few records: want some of both", light, all)
	}
}

// filledBits gives the bits of the results of all open windows.
func filledBits(f *filled, fields []stream.Field) string {
	f.states.ResetResults()
	results, _, _ := f.states.Emit(f.panes, Emission{Fields: [][]stream.Field{fields}}, stream.None, slices.Max(f.largest)+10e9, math.MaxInt)
	f.states.Compute(len(f.states.Results()))
	return testkit.Bits(results)
}
