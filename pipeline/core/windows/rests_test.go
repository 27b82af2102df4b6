package windows

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// Longs that have the same double are distinct values and groups, whether group states keep few
// records or many, and whether an operation, an aggregate or a derived name asks.
func TestDistinctLongs(t *testing.T) {
	often := spec.Named{Name: "often", Text: "mode(b) + 0 * mean(b)"}
	testDistinctLongs(t, often)
	testDistinctLongs(t, often, spec.Named{Name: "n", Text: "count_distinct(a)"}) // a text: no records are kept as they are
}

func testDistinctLongs(t *testing.T, aggregates ...spec.Named) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Operations, p.MinSample = []string{"max", "count_distinct", "mode"}, 1
		p.Window = spec.Window{Size: 2 * time.Second, Advance: time.Second}
		p.Aggregates = aggregates
		p.Sources[0].Derive = []spec.Named{{Name: "name", Text: "key"}, {Name: "id", Text: "name ?? 7"}, {Name: "other", Text: "gone ?? a"}}
		p.Sources[0].Where = "id != 1152921504606846978"
		p.GroupBy = []string{"id"}
	})
	r := rand.New(rand.NewPCG(1, 2))
	few, many := 0, 0
	for round := range 40 {
		f, fields := newFilled(plan, 2), []string{"a", "b"}
		seen := map[string]map[int64]int{} // by window and group
		for range 1 + round/4 {
			var events []testkit.Event
			for range r.IntN(20) {
				at, key, a := r.Int64N(3e9), 1<<60+r.Int64N(3), pickLong(r)
				e := testkit.Event{At: at, Numbers: map[string]float64{}, Rests: map[string]float64{}}
				for name, v := range map[string]int64{"key": key, "a": a, "b": a} {
					e.Numbers[name], e.Rests[name] = float64(v), functions.Rest(v)
				}
				events = append(events, e)
				if key == 1<<60+2 {
					continue // where leaves it out
				}
				for _, end := range []int64{at/1e9 + 1, at/1e9 + 2} {
					window := fmt.Sprint(end, " [", key, "]")
					if seen[window] == nil {
						seen[window] = map[int64]int{}
					}
					seen[window][a]++
				}
			}
			f.add(t, r.IntN(2), events, fields...)
		}
		f.states.ResetResults()
		layout := testkit.BatchOf(plan, f.panes[0].ID, 0, nil, fields...).Fields
		results, _, _ := f.states.Emit(f.panes, Emission{Fields: [][]stream.Field{layout}}, stream.None, 10e9, math.MaxInt)
		f.states.Compute(len(f.states.Results()))
		for _, result := range results {
			counts := seen[fmt.Sprint(result.End/1e9, " ", result.Key)]
			n, often := float64(len(counts)), mostFrequent(counts)
			for i, field := range layout {
				if got := result.Fields[0][3*i+1 : 3*i+3]; field.Name != "id" && field.Name != "name" && !slices.Equal(got, []float64{n, often}) {
					t.Fatalf("round %d, field %s: got %v, want %v and %v of %v", round, field.Name, got, n, often, counts)
				}
			}
			if !slices.Equal(result.Aggregates, []float64{often, n}[:len(aggregates)]) {
				t.Fatalf("round %d: got the aggregates %v, want %v and %v of %v", round, result.Aggregates, n, often, counts)
			}
			if result.Count > maxFewRecords {
				many++
			} else {
				few++
			}
		}
		if len(results) != len(seen) {
			t.Fatalf("round %d: %d results, want %d", round, len(results), len(seen))
		}
	}
	if min(few, many) < 20 {
		t.Errorf("%d results of few records and %d of many: want some of both", few, many)
	}
}

func pickLong(r *rand.Rand) int64 {
	return []int64{1 << 60, 1<<60 + 1, 1<<60 + 2, 1<<60 - 1, 7, 8}[r.IntN(6)]
}

// mostFrequent is the mode: of equally frequent values the least.
func mostFrequent(counts map[int64]int) float64 {
	most, mode := 0, int64(0)
	for v, n := range counts {
		if n > most || n == most && v < mode {
			most, mode = n, v
		}
	}
	return float64(mode)
}
