package functions

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// exactTotal computes a function of one series in fractions, sample by sample.
func exactTotal(name string, t Total, points []Point) float64 {
	sum, held := new(big.Rat), new(big.Rat)
	of := func(v float64) *big.Rat { return new(big.Rat).SetFloat64(v) }
	for i, p := range points {
		if t.Kind == Held {
			until := min(p.Time+t.MaxGap, t.End)
			if i+1 < len(points) {
				until = min(until, points[i+1].Time)
			}
			seconds := big.NewRat(max(until-max(p.Time, t.Start), 0), 1e9)
			held.Add(held, seconds)
			sum.Add(sum, seconds.Mul(seconds, of(p.Value)))
		} else if i > 0 && p.Time-points[i-1].Time <= t.MaxGap {
			if sum.Add(sum, of(p.Value)); t.Kind == Gauge || p.Value >= points[i-1].Value {
				sum.Sub(sum, of(points[i-1].Value))
			}
		}
	}
	switch name {
	case "rate":
		sum.Quo(sum, big.NewRat(rateTime(t, points), 1e9))
	case "time_weighted_mean":
		sum.Quo(sum, held)
	}
	v, _ := sum.Float64()
	return v
}

// rateTime is the time by which the rate of a series with steps in the window is divided.
func rateTime(t Total, points []Point) int64 {
	first, last := 1, len(points)-1
	for points[first].Time-points[first-1].Time > t.MaxGap {
		first++
	}
	span, longest := points[last].Time-points[first-1].Time, int64(0)
	for i := first; i <= last; i++ {
		if step := points[i].Time - points[i-1].Time; step <= t.MaxGap {
			longest = max(longest, step)
		}
	}
	if span+2*longest < t.End-t.Start {
		return t.End - t.Start
	}
	return span
}

// rateByPartitions is the rate of a series that alternates between n partitions, if it is judged to cover the window by
// the longest step that one partition sees. Once their tracks have dropped samples, no shorter bound on the series' own
// longest step is known. That is a documented limit, which counter-in-partitions reports.
func rateByPartitions(t Total, points []Point, n int) float64 {
	longest := int64(0)
	for i := n; i < len(points); i++ {
		if step := points[i].Time - points[i-n].Time; step <= t.MaxGap {
			longest = max(longest, step)
		}
	}
	covered := t
	covered.End = t.Start // Every series covers an empty window, so its rate is divided by the span of its steps.
	if len(points)/n < FreeSamples || rateTime(covered, points)+2*longest < t.End-t.Start {
		return math.NaN()
	}
	return exactTotal("rate", covered, points)
}

// randomCounter has rare resets and gaps. Its first sample is before the time 0.
func randomCounter(r *rand.Rand, n int, maxGap int64) (points []Point) {
	p, scale := Point{-1 - r.Int64N(maxGap), 1e12 * float64(r.IntN(2))}, math.Ldexp(1, r.IntN(40)-20)
	for i := range n {
		points = append(points, p)
		p = Point{max(p.Time, 0) + 1 + r.Int64N(maxGap/20), p.Value + scale*(1+r.Float64())}
		switch {
		case i%50 == 49 && r.IntN(2) == 0:
			p.Value = scale * r.Float64()
		case r.IntN(100) == 0:
			p.Time += maxGap - 1
		}
	}
	return points
}

// The samples are dealt to partitions, in which neighbours may change places. The tracks drop most of them.
func TestSeriesAgainstFractions(t *testing.T) {
	for seed := range uint64(testsize.Rounds(20, 1000)) {
		r := rand.New(rand.NewPCG(seed, 7))
		maxGap := 100 + r.Int64N(1e12)
		points := randomCounter(r, 4+r.IntN(500), maxGap)
		for _, f := range countersAndGauges {
			total := Total{Kind: f.Kind, End: points[len(points)-1].Time + 1 + r.Int64N(2*maxGap), MaxGap: maxGap}
			if seed%2 == 1 { // then each drop is a reset, as each is here anyway
				total.MaxRate = 1e300
			}
			joined := Series{Sequence: Sequence{Points: []Point{points[0]}}, Continues: true}
			tracks := dealt(r, f.Kind, points[1:], maxGap)
			for _, a := range tracks {
				joined.AppendTrack(a)
			}
			joined.Sort(0)
			total.Follow(&joined, -1)
			got, ok := f.OfTotal(&total)
			isUndecidable := f.Name == "rate" && len(tracks) > 1 && got == rateByPartitions(total, points, len(tracks))
			if !ok || got != exactTotal(f.Name, total, points) && !isUndecidable {
				t.Fatalf("seed %d: %s is %v, want %v", seed, f.Name, got, exactTotal(f.Name, total, points))
			}
		}
	}
}

func dealt(r *rand.Rand, kind Kind, points []Point, maxGap int64) []Accumulator {
	all := Make(kind, 1+r.IntN(4))
	for _, a := range all {
		a.(Track).SetMaxGap(maxGap)
	}
	for i := range points {
		if i^1 < len(points) && i/2%5 == 0 {
			i ^= 1
		}
		all[i%len(all)].Add([]int64{points[i].Time}, []float64{points[i].Value})
	}
	return all
}

func TestCountersKeepFewSamples(t *testing.T) {
	for kind, want := range map[Kind]int64{Counter: 0, Gauge: 0, Held: 20_000} {
		a := newAccumulator(kind).(Track)
		a.SetMaxGap(1000)
		for i := range 10_000 {
			a.Add([]int64{int64(i)}, []float64{float64(i % 3000)})
		}
		if a.Kept() != want {
			t.Errorf("kind %d counts %d values, want %d", kind, a.Kept(), want)
		}
	}
}

func TestEdgesOfSeries(t *testing.T) {
	inf, none := math.Inf(1), math.NaN()
	for _, c := range []struct {
		name   string
		points []Point // in a window from 0 to 10 s, with a max_gap of 5 s
		want   float64
	}{
		{"increase", nil, none},
		{"increase", []Point{{1e9, 7}}, 0},
		{"increase", []Point{{-4e9, 7}}, 0},
		{"increase", []Point{{-5e9, 7}}, none},
		{"increase", []Point{{-5e9, 7}, {0, 9}}, 2},
		{"increase", []Point{{-5e9, 7}, {1, 9}}, 0},
		{"increase", []Point{{math.MinInt64 + 1, 7}, {9e9, 9}}, 0},
		{"increase", []Point{{0, 1}, {1e9, inf}}, inf},
		{"delta", []Point{{0, 1e308}, {1e9, -1e308}}, -inf},
		{"rate", []Point{{0, 0}, {1e9, 1e305}}, 1e304},
		{"rate", []Point{{1e9, 7}}, none},
		{"integral", []Point{{-2e9, 3}}, 9},
		{"integral", []Point{{0, inf}, {0, 1}}, 5},
		{"integral", []Point{{0, inf}, {1e9, -inf}}, none},
		{"integral", []Point{{8e9, 1e305}}, 2e305},
		{"time_weighted_mean", []Point{{-5e9, 3}}, none},
		{"time_weighted_mean", []Point{{-4e9, 3}, {9e9, 5}}, 4},
	} {
		f, _ := Lookup(c.name)
		total := Total{Kind: f.Kind, End: 10e9, MaxGap: 5e9}
		total.Add(c.points)
		if got, ok := f.OfTotal(&total); ok == math.IsNaN(c.want) || ok && got != c.want {
			t.Errorf("%s of %v is %v, %v; want %v", c.name, c.points, got, ok, c.want)
		}
	}
}
