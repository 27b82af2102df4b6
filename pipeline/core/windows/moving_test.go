package windows

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

const (
	movingEpoch  = 1_800_000_000 // seconds
	movingMeters = 3
)

// siteReading is a reading of a meter, with the site at which it was taken. at counts seconds from movingEpoch.
type siteReading struct {
	meter, site, at int64
	value           float64
}

// movingPlan has windows of 10 minutes by site. A meter is at the site of its last move.
func movingPlan(t *testing.T, moves []siteReading, advance time.Duration) *planner.Plan {
	t.Helper()
	var rows [][]string
	for _, m := range moves {
		since := time.Unix(movingEpoch+m.at, 0).UTC().Format(time.RFC3339)
		rows = append(rows, []string{fmt.Sprint(m.meter), since, fmt.Sprint(m.site)})
	}
	return testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Sources[0].Lookups = []spec.Lookup{{
			Name: "meter", File: "m.csv", Key: []spec.LookupKey{{Column: "m", Field: "m"}}, Since: "from",
			Table: lookup.Of("m.csv", []string{"m", "from", "site"}, rows...),
		}}
		p.Sources[0].Derive = []spec.Named{{Name: "site", Text: "meter.site + 0"}}
		p.GroupBy = []string{"site"}
		p.Series = []string{"m"}
		p.MaxGroups = movingMeters
		p.Baseline = spec.BaselineZero // A meter that arrives at a site must not count from 0 there.
		p.Window = spec.Window{Size: 10 * time.Minute, Advance: advance, Empty: true}
		p.Operations = nil
		for _, function := range []string{"increase", "delta", "integral", "rate"} {
			p.Aggregates = append(p.Aggregates, spec.Named{Name: function + "_x", Text: function + "(x)"})
		}
	})
}

func (f *filled) addReadings(t *testing.T, readings ...siteReading) {
	t.Helper()
	var events []testkit.Event
	for _, r := range readings {
		events = append(events, testkit.Event{At: (movingEpoch + r.at) * 1e9, Numbers: map[string]float64{"m": float64(r.meter), "x": r.value}})
	}
	f.add(t, 0, events)
}

func (f *filled) resultsThrough(second int64) []stream.Result {
	e := Emission{Fields: make([][]stream.Field, 1), Carry: carry.New()}
	results, _, _ := f.states.Emit(f.panes, e, stream.None, (movingEpoch+second)*1e9, math.MaxInt)
	f.states.Compute(len(results))
	return results
}

// truthAt returns what a site has in the seconds [start, end). A step belongs to the site of its later reading, and a
// value holds at its own site until the meter's next reading.
func truthAt(readings []siteReading, site, start, end int64) (growth, held float64) {
	for i, r := range readings {
		if r.site != site {
			continue
		}
		if i >= movingMeters && start <= r.at && r.at < end {
			growth += r.value - readings[i-movingMeters].value
		}
		until := end
		if i+movingMeters < len(readings) {
			until = min(end, readings[i+movingMeters].at)
		}
		held += r.value * float64(max(until-max(r.at, start), 0))
	}
	return growth, held
}

func TestMovingMetersCountOnce(t *testing.T) {
	for seed := range uint64(testsize.Rounds(30, 1000)) {
		d := rand.New(rand.NewPCG(seed, 57))
		step := []int64{2, 20, 300}[seed%3]
		var readings, moves []siteReading
		var last [movingMeters]siteReading
		for at := int64(0); at < 3600; at += step {
			for meter := range int64(movingMeters) {
				r := siteReading{meter, last[meter].site, at, max(last[meter].value, 1000) + float64(d.IntN(9))}
				if at == 0 || d.Int64N(400*(meter+1)) < 2*step {
					r.site = d.Int64N(3)
					moves = append(moves, r)
				}
				last[meter] = r
				readings = append(readings, r)
			}
		}
		f := newFilled(movingPlan(t, moves, []time.Duration{10, 5}[d.IntN(2)]*time.Minute), 1)
		for batch := range slices.Chunk(readings, 1+d.IntN(2000)) {
			f.addReadings(t, batch...)
		}
		results := f.resultsThrough(3600)
		if len(results) < 6 {
			t.Fatalf("seed %d has only %d results", seed, len(results))
		}
		for _, r := range results {
			start := r.Start/1e9 - movingEpoch
			growth, held := truthAt(readings, r.Group[0].Integer(), start, start+600)
			if want := []float64{growth, growth, held}; !slices.Equal(r.Aggregates[:3], want) {
				t.Fatalf("seed %d: site %s from %d s has %v, want %v", seed, r.Key, start, r.Aggregates[:3], want)
			}
			// From the second window on, the steps of each meter cover exactly one window's length.
			rate := r.Aggregates[3]
			if start > 0 && (math.Abs(rate*600-growth) > 1e-6 || math.IsNaN(rate) && growth > 0) {
				t.Fatalf("seed %d: site %s from %d s has the rate %v, want %v", seed, r.Key, start, rate, growth/600)
			}
		}
	}
}

// Samples with the same time keep the order in which they were read, even if an edit comes between them.
func TestEditBetweenSamplesOfOneInstant(t *testing.T) {
	f := newFilled(movingPlan(t, []siteReading{{site: 2}}, 10*time.Minute), 1)
	f.addReadings(t, siteReading{at: 1, value: 1}, siteReading{at: 5, value: 3})
	f.editTable(movingPlan(t, []siteReading{{site: 1}}, 10*time.Minute))
	f.addReadings(t, siteReading{at: 5, value: 10}, siteReading{at: 9, value: 12})
	results := f.resultsThrough(600)
	if got := []float64{results[0].Aggregates[0], results[1].Aggregates[0]}; !slices.Equal(got, []float64{9, 2}) {
		t.Errorf("the sites have used %v, want 9 and 2", got)
	}
}

// The old site has kept only its first and last samples, so the step to a late reading would cover most of the window.
func TestLateReadingAfterAnEdit(t *testing.T) {
	for _, late := range [][]int64{{200}, {1}, {100, 101, 250}} {
		f := newFilled(movingPlan(t, []siteReading{{site: 1}}, 10*time.Minute), 1)
		for at := range int64(401) {
			f.addReadings(t, siteReading{at: at, value: float64(at)})
		}
		f.editTable(movingPlan(t, []siteReading{{site: 2}}, 10*time.Minute))
		for _, at := range append(late, 410, 420) {
			f.addReadings(t, siteReading{at: at, value: float64(at)})
		}
		results := f.resultsThrough(600)
		got := slices.Concat(results[0].Aggregates[:2], results[1].Aggregates[:2])
		if want := []float64{400, 400, 20, 20}; !slices.Equal(got, want) {
			t.Errorf("after the late readings %v, increase and delta of the sites are %v, want %v", late, got, want)
		}
	}
}

// editTable evaluates further records by a plan whose lookup table has other rows. The open windows stay as they are.
func (f *filled) editTable(plan *planner.Plan) {
	edited := NewStore(plan)
	f.states.plan = edited.plan
	f.states.programs = edited.programs
}
