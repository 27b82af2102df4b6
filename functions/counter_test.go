package functions

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// sample is a point with its mark.
type sample struct {
	Point
	Mark
}

const minuteNS = int64(60e9)

func everyMinute(values ...float64) (all []sample) {
	for i, v := range values {
		all = append(all, sample{Point: Point{int64(i) * minuteNS, v}})
	}
	return all
}

// windowed returns a function of one series in the windows of a size, from the time 0 on. A window is cut into panes
// of the size pane, each with its track, and the state passes through its stored form.
func windowed(name string, total Total, all []sample, size, pane int64, since *Since) (results []float64) {
	f, _ := Lookup(name)
	total.Kind, total.MaxGap = Counter, max(total.MaxGap, 24*60*minuteNS)
	s := Series{Since: since}
	for total.Start = 0; len(all) > 0; total.Start += size {
		total.End = total.Start + size
		for len(all) > 0 && all[0].Time < total.End {
			a := newAccumulator(Counter).(*track)
			a.maxGap, a.counterLimits = total.MaxGap, total.limits()
			for end := min(all[0].Time/pane*pane+pane, total.End); len(all) > 0 && all[0].Time < end; all = all[1:] {
				a.AddRows(&Rows{Times: []int64{all[0].Time}, X: []float64{all[0].Value}, Y: []float64{bit(!all[0].Off)}, Starts: []float64{all[0].Start}})
			}
			s.AppendTrack(a)
		}
		total.Reset()
		last := len(s.Points) - 1
		state := total.Follow(&s, last)
		v, _ := f.OfTotal(&total)
		if results = append(results, v); last >= 0 && s.Points[last].Time >= total.Start {
			var stored tokens
			state.Encode(tokenWriter{&stored})
			s = Series{Sequence{Points: s.Points[last:]}, true, DecodeCounterState(&stored), since}
			s.State.SetShift(state.Shift())
		}
	}
	return results
}

func bit(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func sumOf(values []float64) (sum float64) {
	for _, v := range values {
		if v == v {
			sum += v
		}
	}
	return sum
}

func TestGlitchesOfCounters(t *testing.T) {
	for _, c := range []struct {
		values        []float64
		maxRate, want float64
	}{
		{[]float64{1000, 999, 1001}, 0, 1},
		{[]float64{999, 1000, 0, 1001}, 0, 2},
		{[]float64{999, 1000, 0, 0, 0, 1001}, 0, 2},
		{[]float64{999, 1000, 99999, 1001}, 0, 2},
		{[]float64{999, 1000, 0, 5}, 0, 6},
		{[]float64{1, 0, 1}, 0, 1},
		{[]float64{100, 0, 100, 0, 100}, 0, 200},
		{[]float64{1000, 400, 401}, 1, 1},
		{[]float64{1000, 1e300, 1001}, 1, 1},
		{[]float64{4294967000, 100, 200}, 100, 496},
		{[]float64{1000, 999, 1001}, 1e300, 1001},
		{[]float64{42, 43, 44, 43, 44, 45}, 0, 3},
		{[]float64{1000, 1001, 1060, 1061, 1005}, 0, 5},
		{[]float64{1000, 1001, 600, 300, 1005}, 0, 5},
		{[]float64{13, 13.5, 0, 14.5}, 0, 1.5},
		{[]float64{1000, 1001, -9999, 1003}, 50.0 / 60, 3},
		{[]float64{1000, 1010, 0, 1080}, 2000.0 / 60, 80},
		{[]float64{159, 160, 160, 160, 160, 700, 160, 161}, 2.5, 2},
		{[]float64{1000, 1001, 1002, 400, 401, 402, 1006, 1007}, 1, 7},
		{[]float64{1000, 1001, 1002, 5000, 5001, 5002, 1006, 1007}, 1, 7},
		{[]float64{1000, 1001, 1002, 400, 9000, 9001, 1006, 1007}, 1, 7},
		{[]float64{1000, 1001, 1002, 400, 401, 1002, 402, 403}, 1, 5}, // A replaced meter, with one stale reading.
		{[]float64{7300, 8300, 9300, 0, 11300, 12300}, 25, 5000},
		{[]float64{1000, 1001, 1002, 5, 6, 1006, 1007}, 1, 7},
		{[]float64{1000, 1005, 3027, 2010, 2014, 2016}, 10, 11}, // A meter that is replaced after a spike.
		{slices.Concat([]float64{5000, 5001, 5002, 9000}, slices.Repeat([]float64{9001}, 31), []float64{6000, 6001}), 1, 4},
		{slices.Concat([]float64{5000, 5001, 5002, 9000}, slices.Repeat([]float64{9001}, 31), []float64{4000, 4001}), 1, 4},
	} {
		for _, size := range []int64{minuteNS, 2 * minuteNS, 60 * minuteNS} {
			if got := windowed("increase", Total{MaxRate: c.maxRate}, everyMinute(c.values...), size, size, nil); sumOf(got) != c.want {
				t.Errorf("%v with max_rate %v: %v, want %v in all", c.values, c.maxRate, got, c.want)
			}
		}
	}
	for _, spike := range []float64{math.MaxFloat32, math.Inf(1)} {
		if got := windowed("increase", Total{}, everyMinute(999.5, 1000, spike, 1001), 4*minuteNS, minuteNS, nil); got[0] != 1.5 {
			t.Errorf("with a spike of %v: %v", spike, got)
		}
	}
}

func TestTakeBackCountsWhereItsGlitchDid(t *testing.T) {
	for _, maxRate := range []float64{0, 1} {
		for off, want := range map[bool]float64{false: 2, true: 1} {
			all := everyMinute(999, 1000, 99999, 1001, 1002)
			for i := range all {
				all[i].Off = (i >= 2) != off // the tariff changes during the spike
			}
			if got := windowed("increase_if", Total{MaxRate: maxRate}, all, minuteNS, minuteNS, nil); sumOf(got) != want {
				t.Errorf("max_rate %v, first off %v: %v, want %v in all", maxRate, off, got, want)
			}
		}
	}
}

func TestRatesOfUnevenPolls(t *testing.T) {
	none := math.NaN()
	for _, c := range []struct {
		seconds []int64 // of a counter that grows by 100 per second
		want    []float64
	}{
		{[]int64{0, 59, 119, 181}, []float64{100, 100, 100, 100}},
		{[]int64{0, 60, 420}, []float64{none, 100, 100, none, none, none, none, 100}},
		{[]int64{0, 300, 600}, []float64{none, none, none, none, none, 100, 100, 100, 100, 100, 100}},
		{[]int64{10, 16, 22}, []float64{20}},
		{[]int64{0, 30, 30, 130}, []float64{100, none, 100}},
	} {
		var all []sample
		for _, s := range c.seconds {
			all = append(all, sample{Point: Point{s * 1e9, float64(100 * s)}})
		}
		if got := windowed("rate", Total{}, all, minuteNS, minuteNS, nil); !slices.EqualFunc(got, c.want, func(a, b float64) bool { return a == b || a != a && b != b }) {
			t.Errorf("polled at %v s: %v, want %v", c.seconds, got, c.want)
		}
	}
}

func TestCountersThatBeginAtZero(t *testing.T) {
	const never = math.MaxInt64
	at := func(minute, value, start float64) sample {
		return sample{Point{int64(minute * 60e9), value}, Mark{Start: start * 60e9}}
	}
	marked := func(start float64, values ...float64) []sample {
		all := everyMinute(values...)
		for i := range all {
			all[i].Start = start
		}
		return all
	}
	for name, c := range map[string]struct {
		all           []sample
		since         Since
		maxRate, want float64
	}{
		"delta sums":                     {[]sample{at(2, 4, 0.5), at(3, 3, 2), at(4, 5, 3), at(5, 2, 4)}, Since{minuteNS, never}, 0, 10},
		"and their first point":          {[]sample{at(2, 4, 1), at(3, 3, 2)}, Since{minuteNS, never}, 0, 7},
		"a point that is sent again":     {[]sample{at(2, 4, 1), at(2, 4, 1)}, Since{minuteNS, never}, 0, 4},
		"a restart that passes":          {[]sample{at(2, 10, 0.5), at(3, 40, 0.5), at(4, 100, 3.5)}, Since{minuteNS, never}, AnyDrop, 130},
		"a restart that falls a little":  {[]sample{at(2, 10, 0.5), at(3, 40, 0.5), at(4, 39, 3.5)}, Since{minuteNS, never}, 0, 69},
		"a collector that restarts":      {[]sample{at(2, 5e7, 0.5), at(3, 5e7+600, 0.5), at(4, 5e7+1200, 3.5)}, Since{minuteNS, never}, 0, 1200},
		"and does so after each point":   {[]sample{at(2, 5e7, 1.5), at(3, 5e7+600, 2.5), at(4, 5e7+1200, 3.5)}, Since{minuteNS, never}, 20, 1200},
		"a job that reports once":        {[]sample{at(2, 100, 1.5), at(2, 100, 1.5), at(3, 100, 2.5), at(4, 100, 3.5)}, Since{minuteNS, never}, 0, 300},
		"deltas that overlap":            {[]sample{at(2, 10, -0.5), at(3, 10, -1.9), at(3, 10, -1.9), at(4, 10, -4)}, Since{minuteNS, never}, 0, 30},
		"deltas without a start":         {marked(DeltaPoint, 10, 10, -3, 10), Since{minuteNS, never}, 0, 27},
		"a delta beyond max_rate":        {marked(DeltaPoint, 10, 1000, 10), Since{minuteNS, never}, 1, 20},
		"a sum that is not monotonic":    {marked(NotMonotonic, 100, 90, 10), Since{0, never}, 0, -90},
		"a start that is not known":      {[]sample{at(2, 500, 2), at(3, 510, 2)}, Since{minuteNS, never}, 0, 10},
		"a start that moves back":        {[]sample{at(2, 500, 0.5), at(3, 510, 0.6)}, Since{minuteNS, never}, 0, 10},
		"a silence beyond max_gap":       {[]sample{at(2, 500, 1), at(2000, 510, 1)}, Since{minuteNS, never}, 0, 500},
		"a short job":                    {[]sample{at(2, 40, 0), at(3, 90, 0), at(4, 100, 0)}, Since{0, minuteNS}, 0, 100},
		"a job of the first window":      {[]sample{at(0.5, 40, 0), at(3, 100, 0)}, Since{0, minuteNS}, 0, 60},
		"a meter that is older than all": {[]sample{at(2, 42000, 0), at(3, 42001, 0)}, Since{0, minuteNS}, 1, 1},
	} {
		if got := windowed("increase", Total{MaxRate: c.maxRate}, c.all, minuteNS, minuteNS, &c.since); sumOf(got) != c.want {
			t.Errorf("%s: %v, want %v in all", name, got, c.want)
		}
	}
}

// wildCounter has whole numbers, so that all sums are exact. Its calm stretches are long enough to be dropped.
func wildCounter(r *rand.Rand) (all []sample) {
	s, calm, truth := sample{}, 2+r.IntN(60), float64(r.IntN(3)*r.IntN(5000))
	growth, conditions, starts := 1+r.IntN(40), r.IntN(2) == 0, r.IntN(4) == 0
	for range 2 + r.IntN(600) {
		truth += float64(r.IntN(2) * r.IntN(growth))
		s.Time, s.Value = s.Time+r.Int64N(4)*r.Int64N(3e9), truth
		switch kind := r.IntN(9 * calm); {
		case kind < 4:
			s.Value = []float64{0, truth - float64(r.IntN(20)), truth + float64(r.IntN(1e5)), wrap - 5}[kind]
		case kind < 6:
			truth = float64(r.IntN(3) * r.IntN(5000))
		case kind == 6 && len(all) > 0:
			s.Value = all[len(all)-1].Value
		case kind == 7 && starts:
			s.Start = float64(s.Time - r.Int64N(2e9))
		case kind == 8:
			s.Off = conditions && !s.Off
		}
		all = append(all, s)
	}
	return all
}

// The short windows drop no sample, and the long ones most.
func TestWindowsOfCountersAddUp(t *testing.T) {
	for seed := range uint64(testsize.Rounds(150, 3000)) {
		r := rand.New(rand.NewPCG(seed, 8))
		all, total := wildCounter(r), Total{MaxRate: []float64{0, 0, 5, 50}[r.IntN(4)]}
		const short = int64(5e9)
		times := 20 + r.Int64N(200)
		parts := windowed("increase_if", total, all, short, short, nil)
		for i, got := range windowed("increase_if", total, all, short*times, 1+r.Int64N(3*short*times), nil) {
			if want := sumOf(parts[int64(i)*times : min(int64(i+1)*times, int64(len(parts)))]); got != want {
				t.Fatalf("seed %d, window %d: %v, and its parts have %v", seed, i, got, want)
			}
		}
		thinned, whole := windowed("rate", total, all, short*times, short*times, nil), windowed("rate", total, all, short*times, short, nil)
		if !slices.EqualFunc(thinned, whole, func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }) {
			t.Fatalf("seed %d: the rates are %v, and of all samples %v", seed, thinned, whole)
		}
	}
}

func TestConditionsOfCountersAddUp(t *testing.T) {
	for seed := range uint64(testsize.Rounds(50, 500)) {
		r := rand.New(rand.NewPCG(seed, 9))
		all, total := wildCounter(r), Total{MaxRate: []float64{0, 20}[r.IntN(2)]}
		of := func(change func(*sample)) float64 {
			for i := range all {
				change(&all[i])
			}
			return sumOf(windowed("increase_if", total, all, 5*minuteNS, 5*minuteNS, nil))
		}
		on, off := of(func(*sample) {}), of(func(s *sample) { s.Off = !s.Off })
		if both := of(func(s *sample) { s.Off = false }); on+off != both {
			t.Fatalf("seed %d: %v and %v, but %v in all", seed, on, off, both)
		}
	}
}
