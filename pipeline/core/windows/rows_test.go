package windows

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// drawn is an event, and its partition.
type drawn struct {
	testkit.Event
	partition int
}

// drawEvents draws records of one window, with many ties. x is a string in some rounds.
func drawEvents(r *rand.Rand) (all []drawn) {
	strings := r.IntN(3) * r.IntN(4)
	for range r.IntN(150) {
		e := testkit.Event{At: r.Int64N(8), Numbers: map[string]float64{"key": float64(r.IntN(3)), "ok": float64(r.IntN(5))}, Texts: map[string]string{}}
		if r.IntN(20) < strings {
			e.Texts["x"] = fmt.Sprint("s", r.IntN(3))
		} else if r.IntN(5) > 0 {
			e.Numbers["x"] = float64(r.IntN(9))
		}
		if r.IntN(5) > 0 {
			e.Numbers["y"] = float64(r.IntN(4))
		}
		e.Arrays = map[string][]float64{}
		for _, name := range []string{"a[*]", "b[*]"} {
			for range r.IntN(4) {
				e.Arrays[name] = append(e.Arrays[name], []float64{1, 2, 7, nan}[r.IntN(4)])
			}
		}
		all = append(all, drawn{e, r.IntN(2)})
	}
	return all
}

// resultsOf feeds events in batches that are cut at random. It shows the aggregates by group, and gives
// how many values exact quantiles keep.
func resultsOf(t *testing.T, r *rand.Rand, aggregates string, events []drawn) (shown map[string]string, samples int64) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: mount-az, where: ok > 0}, window: 1s, group_by: key, aggregates: {"+aggregates+"}}}")
	f := newFilled(plan, 2)
	for len(events) > 0 {
		var batch [2][]testkit.Event
		for range 1 + r.IntN(len(events)) {
			batch[events[0].partition], events = append(batch[events[0].partition], events[0].Event), events[1:]
		}
		f.add(t, 0, batch[0])
		f.add(t, 1, batch[1])
	}
	results, _, _ := f.states.Emit(f.panes, Emission{}, stream.None, 1e9, math.MaxInt)
	f.states.Compute(len(results))
	shown = map[string]string{}
	for _, result := range results {
		for i := range result.Aggregates {
			if v, text := result.Aggregate(i); text != nil {
				shown[result.Key] += " " + string(text)
			} else {
				shown[result.Key] += fmt.Sprint(" ", v)
			}
		}
	}
	return shown, f.states.Samples
}

// byGroup gives the events that pass, in the order of time, partition and offset.
func byGroup(events []drawn) map[string][]drawn {
	groups := map[string][]drawn{}
	for _, e := range slices.SortedStableFunc(slices.Values(events), func(a, b drawn) int { return cmp.Or(cmp.Compare(a.At, b.At), a.partition-b.partition) }) {
		if key := fmt.Sprintf("[%v]", e.Numbers["key"]); e.Numbers["ok"] > 0 {
			groups[key] = append(groups[key], e)
		}
	}
	return groups
}

// Whether group states keep their records or fold them, and however these come, the chosen values are
// those of a loop over the sorted records.
func TestChosenValues(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for range testsize.Rounds(100, 3000) {
		events, want := drawEvents(r), map[string]string{}
		for key, group := range byGroup(events) {
			first, last, top, most, seen := "NaN", "NaN", "NaN", -1.0, map[string]bool{}
			for _, e := range group {
				x := e.Texts["x"]
				if v, ok := e.Numbers["x"]; ok {
					x = fmt.Sprint(v)
				} else if x == "" {
					continue
				}
				if len(seen) == 0 {
					first = x
				}
				if y, ok := e.Numbers["y"]; ok && y > most {
					top, most = x, y
				}
				last, seen[x] = x, true
			}
			want[key] = fmt.Sprintf(" %s %s %s %d", first, last, top, len(seen))
		}
		got, _ := resultsOf(t, r, `f: first(x), l: last(x), m: "max_by(x, y)", d: approx_count_distinct(x)`, events)
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("got %v, want %v of %v", got, want, events)
		}
	}
}

// Elements are folded like records, and exact quantiles count each one against max_samples.
func TestElements(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	for range testsize.Rounds(100, 3000) {
		events, want, kept := drawEvents(r), map[string]string{}, int64(0)
		for key, group := range byGroup(events) {
			n, last, least, products := 0, nan, nan, 0.0
			for _, e := range group {
				y, hasY := e.Numbers["y"]
				for i, a := range e.Arrays["a[*]"] {
					if a != a {
						continue
					}
					if n, last = n+1, a; n == 1 || a < least {
						least = a
					}
					if b := e.Arrays["b[*]"]; hasY && i < len(b) && b[i] == b[i] {
						products += a * b[i] * y
					}
				}
			}
			want[key], kept = fmt.Sprintf(" %d %v %v %v", n, last, least, products), kept+int64(n)
		}
		got, samples := resultsOf(t, r, `c: "count(a[*])", l: "last(a[*])", q: "quantile(a[*], 0)", p: "sum(a[*] * b[*] * y) ?? 0"`, events)
		if fmt.Sprint(got) != fmt.Sprint(want) || samples != kept {
			t.Fatalf("got %v and %d samples, want %v and %d of %v", got, samples, want, kept, events)
		}
	}
}
