package functions

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

func TestStepsOfWrappingCounters(t *testing.T) {
	for name, c := range map[string]struct {
		values        []float64
		maxRate, want float64
	}{
		"a wrap":                             {[]float64{45000, 55000, 65000, 9464, 19464}, 0, 40000},
		"a wrap that fits max_rate":          {[]float64{45000, 55000, 65000, 9464, 19464}, 200, 40000},
		"a wrap with any_drop":               {[]float64{55000, 65000, 9464, 9000}, AnyDrop, 29000},
		"a wrap in a catch-up":               {[]float64{65400, 65401, 65401, 65401, 65401, 64}, 1, 200},
		"a restart that is too fast a wrap":  {[]float64{50000, 50010, 10, 20}, 1, 30},
		"a restart in the first half":        {[]float64{20000, 20010, 10, 20}, 0, 30},
		"a signed register":                  {[]float64{32000, 32767, -32768, -32000}, 0, 1536},
		"a dip by 1":                         {[]float64{40000, 39999, 40001}, 0, 1},
		"a dip by 1 after the wrap":          {[]float64{65535, 2, 1, 3}, 0, 4},
		"a dip across the wrap":              {[]float64{50000, 60000, 0, 65535, 10000}, 0, 25536},
		"a dip across it that has not ended": {[]float64{3, 5, 65534}, 0, -5},
		"a reading of 0":                     {[]float64{40000, 40001, 0, 40002}, 0, 2},
		"a reading of 0 in the first half":   {[]float64{20000, 20001, 0, 20002}, 0, 2},
		"a reading of 65535":                 {[]float64{30000, 30001, 65535, 30002}, 0, 2},
		"a reading of 65535 in a fast rise":  {[]float64{5000, 6000, 7000, 65535, 9000, 10000}, 0, 5000},
		"a reading of 0 in a fast rise":      {[]float64{41000, 47000, 0, 53000}, 0, 12000},
		"a spike of a small value":           {[]float64{38, 39, 40000, 50, 51}, 0, 13},
		"a spike of a signed register":       {[]float64{-20002, -20001, 32767, 32767, -19999, -19998}, 0, 4},
		"a lap in two steps":                 {[]float64{19999, 20000, 52000, 18500}, 0, 64037},
		"a long step after an outage":        {[]float64{100, 101, 50000, 50001}, 0, 49901},
		"readings above the modulus":         {[]float64{70000, 80000, 20000}, 0, 30000},
	} {
		for _, size := range []int64{minuteNS, 2 * minuteNS, 60 * minuteNS} {
			got := windowed("increase", Total{MaxRate: c.maxRate, Modulus: 65536}, everyMinute(c.values...), size, size, nil)
			if sumOf(got) != c.want {
				t.Errorf("%s: %v, want %v in all", name, got, c.want)
			}
		}
	}
}

func TestScaledRegistersRestart(t *testing.T) {
	if got := windowed("increase", Total{Modulus: 65.536}, everyMinute(0.5, 0.75, 1, 0, 0.25), minuteNS, minuteNS, nil); sumOf(got) != 0.75 {
		t.Errorf("%v, want 0.75 in all", got)
	}
}

// The counter has slow and fast phases, and some of its readings are 1 too low.
func TestWrappingCountersAreExact(t *testing.T) {
	for seed := range uint64(testsize.Rounds(300, 20_000)) {
		r := rand.New(rand.NewPCG(seed, 11))
		modulus := []int64{100, 256, 65536, 1e6, 1 << 32}[r.IntN(5)]
		truth, most, dips := r.Int64N(modulus), int64(1), r.IntN(2) == 0
		var values, truths []float64
		for range 2 + r.IntN(400) {
			if r.IntN(20) == 0 {
				most = []int64{1, 3, modulus / 20, modulus/2 - 1}[r.IntN(4)]
			}
			truth += r.Int64N(most)
			read := truth
			if dips && r.IntN(5) == 0 {
				read--
			}
			values, truths = append(values, float64((read+modulus)%modulus)), append(truths, float64(read))
		}
		total := Total{Modulus: float64(modulus), MaxRate: []float64{0, float64(modulus) / 120}[r.IntN(2)]}
		size := 1 + r.IntN(300)
		for i, got := range windowed("increase", total, everyMinute(values...), int64(size)*minuteNS, (1+r.Int64N(300))*minuteNS, nil) {
			if want := truths[min((i+1)*size, len(truths))-1] - truths[max(i*size-1, 0)]; got != want {
				t.Fatalf("seed %d, window %d: %v, want %v", seed, i, got, want)
			}
		}
	}
}

// wildRegister is a wildCounter that wraps around, with its limits.
func wildRegister(r *rand.Rand) ([]sample, Total) {
	all, total := wildCounter(r), Total{MaxRate: []float64{0, 0, 5, 50, AnyDrop}[r.IntN(5)], Modulus: float64(int(64) << r.IntN(8))}
	for i := range all {
		all[i].Value = math.Mod(all[i].Value, total.Modulus)
	}
	return all, total
}

// The short windows drop no sample, and the long ones many.
func TestWindowsOfWrappingCountersAddUp(t *testing.T) {
	for seed := range uint64(testsize.Rounds(150, 3000)) {
		r := rand.New(rand.NewPCG(seed, 12))
		all, total := wildRegister(r)
		const short, long = int64(5e9), int64(5000e9)
		if got, want := windowed("increase_if", total, all, long, long, nil), windowed("increase_if", total, all, short, short, nil); sumOf(got) != sumOf(want) {
			t.Fatalf("seed %d: %v, and its parts have %v", seed, got, sumOf(want))
		}
	}
}

// Wherever a series is cut, the steps after the unsettled ones count as they do in the whole series.
func TestSettledStepsOfWrappingCounters(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 13))
	for range testsize.Rounds(20_000, 500_000) {
		l := counterLimits{modulus: float64(int(64) << r.IntN(11))}
		values, level, most := []float64(nil), r.IntN(int(l.modulus)), []int{3, int(l.modulus) / 8, int(l.modulus) / 2}[r.IntN(3)]
		for range 24 {
			level += r.IntN(most)
			values = append(values, float64([]int{level, level, level, level, level + int(l.modulus) - 1, 0, 2, 3 * level}[r.IntN(8)]%int(l.modulus)))
		}
		values = slices.Compact(values)
		cut := r.IntN(len(values))
		known := values[cut:min(cut+8, len(values))]
		last, settled := Unsettled(known, l.modulus)
		whole, part := stepCounts(values, l)[cut:], stepCounts(values[cut:], l)
		if !settled {
			whole, part = whole[:len(known)], part[:len(known)]
		}
		if !slices.Equal(whole[last+1:], part[last+1:]) {
			t.Fatalf("%v of %v cut at %d is said to be settled after %d, but counts %v instead of %v", values, l.modulus, cut, last, part, whole)
		}
	}
}

func TestWrappingCountersKeepFewSamples(t *testing.T) {
	values := make([]float64, 10_000)
	for i := range values {
		values[i] = float64(i * 50 % 65536)
	}
	if got, kept := inOneTrack(counterLimits{modulus: 65536}, everyMinute(values...)); got != 9999*50 || kept > 3*FreeSamples {
		t.Errorf("the increase is %v, and %d samples are kept", got, kept)
	}
}
