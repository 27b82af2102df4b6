package functions

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// twinSteps returns what the step to each sample counts. It is the rule in its plainest form, without any concern for
// rounding or for dropped samples.
func twinSteps(all []sample, maxRate float64) []float64 {
	if maxRate == 0 {
		maxRate = math.Inf(1)
	}
	counts := make([]float64, len(all))
	level, since, seconds, needed, shift := math.NaN(), 0.0, 0.0, 0.0, 0.0
	for i := 1; i < len(all); i++ {
		before, value, took := all[i-1].Value, all[i].Value, float64(all[i].Time-all[i-1].Time)/1e9
		step := value - before
		if before > 0 && value <= before/2 || maxRate == AnyDrop && value < before {
			step = value
		}
		if maxRate == AnyDrop {
			counts[i] = step
			continue
		}
		seconds += took
		allowed := seconds
		returns := math.Abs(value-level) < min(math.Abs(step), 0.1*level)
		if returns {
			step = value - level
		} else if value < before {
			allowed = needed + took
			if most := maxRate * (took + 1); before < wrap && wrap-before+value <= most && most < wrap {
				step = wrap - before + value
			}
		}
		if math.Abs(step) > maxRate*(allowed+1) {
			if math.IsNaN(level) {
				level, since = before, 0
			}
			switch rest := value - before + shift; {
			case (math.Abs(rest) < 0.1*math.Abs(shift) || rest >= 0 && rest < -shift) && math.Abs(rest) <= maxRate*(seconds+1):
				counts[i], since, shift = rest, since+rest, 0
			case before == level:
				shift = value - before
			default:
				shift = rest
			}
			continue
		}
		counts[i] = step
		if returns {
			counts[i], shift = step-since, 0
		} else if value < before && step == value && before > 0 {
			shift = -before
		}
		if value != before {
			needed = math.Abs(step) / maxRate
		}
		switch {
		case returns || value != before && math.Abs(value-before) < 0.1*value:
			level, since, seconds = value, 0, needed
		case value > before && before != level:
			level, seconds = math.NaN(), needed
		default:
			since += step
		}
	}
	return counts
}

func TestRuleAgainstItsTwin(t *testing.T) {
	for seed := range uint64(testsize.Rounds(500, 20_000)) {
		r := rand.New(rand.NewPCG(seed, 10))
		all, total := wildCounter(r), Total{MaxRate: []float64{0, 0, 4, 64, 4096, AnyDrop}[r.IntN(6)]}
		for i := range all {
			all[i].Mark = Mark{}
		}
		size := (1 + r.Int64N(1000)) * 1e9
		got := windowed("increase", total, all, size, 1+r.Int64N(2*size), nil)
		want := make([]float64, len(got))
		for i, counted := range twinSteps(all, total.MaxRate) {
			want[all[i].Time/size] += counted
		}
		if first := all[0].Time / size; !slices.Equal(got[first:], want[first:]) {
			t.Fatalf("seed %d: %v, want %v", seed, got, want)
		}
	}
}

func TestKindsOfSteps(t *testing.T) {
	for want, values := range map[StepKind][]float64{
		StepPlain: {1000, 1001}, StepCorrection: {1000, 999}, StepRestart: {1000, 5},
		StepTakenBack: {999, 1000, 0, 1001}, StepRefused: {1000, 9000}, StepWrap: {wrap - 5, 5},
		StepResumed: {1000, 400, 401, 1002},
	} {
		var s Series
		for _, x := range everyMinute(values...) {
			s.Append(x.Point, x.Mark)
		}
		total := Total{Kind: Counter, End: 9 * minuteNS, MaxGap: minuteNS, MaxRate: 1}
		total.Follow(&s, -1)
		if total.LastStep != want {
			t.Errorf("%v ends with a step of kind %d, want %d", values, total.LastStep, want)
		}
	}
}

// inPartitions returns a function of samples that take turns on some partitions, in a window of 1,000 minutes. The
// tracks pass through their stored form after every 50 samples.
func inPartitions(name string, partitions int, all []sample) float64 {
	total := Total{Kind: Counter, End: 1000 * minuteNS, MaxGap: 1000 * minuteNS}
	tracks := Make(Counter, partitions)
	for i, x := range all {
		a := tracks[i%partitions].(*track)
		a.SetMaxGap(total.MaxGap)
		a.AddRows(&Rows{Times: []int64{x.Time}, X: []float64{x.Value}, Starts: []float64{x.Start}})
		if i%50 == 0 {
			stored := tokens{storedForm(a)}
			a.Reset()
			Decode(a, &stored)
		}
	}
	var s Series
	for _, a := range tracks {
		s.AppendTrack(a)
	}
	s.Sort(0)
	total.Follow(&s, -1)
	f, _ := Lookup(name)
	v, _ := f.OfTotal(&total)
	return v
}

// rising returns n samples that are a minute apart, and grow by step from 1000.
func rising(n int, step float64) []sample {
	values := make([]float64, n)
	for i := range values {
		values[i] = 1000 + float64(i)*step
	}
	return everyMinute(values...)
}

func TestGlitchesThatArriveLateOrInOtherPartitions(t *testing.T) {
	for _, glitch := range []float64{0, 700, 99999} {
		for at := 8; at < 400-LateSamples; at++ {
			if !testsize.Plays(fmt.Sprint(glitch, at), 12) {
				continue
			}
			all := rising(400, 10)
			all[at].Value = glitch
			for partitions := 1; partitions <= 4; partitions++ {
				for _, late := range []int{0, 20, LateSamples} {
					arrived := slices.Insert(slices.Delete(slices.Clone(all), at, at+1), at+late, all[at])
					if got := inPartitions("increase", partitions, arrived); got != 3990 {
						t.Fatalf("%v at %d, %d samples late, in %d partitions: %v, want 3990", glitch, at, late, partitions, got)
					}
				}
			}
		}
	}
}

// A counter that grows by 100 per second is read every 1.5 seconds, and its times are cut to whole seconds.
func TestMaxRateAllowsForRoundedTimes(t *testing.T) {
	at := func(start float64, modulus float64) (all []sample) {
		for i, value := range []float64{0, 149, 239, 383, 470} {
			all = append(all, sample{Point: Point{[]int64{0, 1, 3, 4, 6}[i] * 1e9, math.Mod(start+value, modulus)}})
		}
		return all
	}
	for name, all := range map[string][]sample{"a rise": at(0, wrap), "a wrap": at(wrap-100, wrap)} {
		if got := windowed("increase", Total{MaxRate: 125}, all, minuteNS, minuteNS, nil); sumOf(got) != 470 {
			t.Errorf("%s: %v, want 470", name, got)
		}
	}
	// With that second, the bound would allow a whole lap, and no drop would be a wrap.
	fast := []sample{{Point: Point{0, 4e9}}, {Point: Point{3e9, 3e9}}}
	if got := windowed("increase", Total{MaxRate: 1.25e9}, fast, minuteNS, minuteNS, nil); got[0] != wrap-1e9 {
		t.Errorf("a fast counter grew by %v", got)
	}
}

// inOneTrack returns the increase of samples that a track gets in the given order, and how many of them it has kept.
func inOneTrack(l counterLimits, all []sample) (increase float64, kept int) {
	total := Total{Kind: Counter, End: 1e6 * minuteNS, MaxGap: 1e6 * minuteNS, MaxRate: l.maxRate, Modulus: l.modulus}
	a := newAccumulator(Counter).(*track)
	a.maxGap, a.counterLimits = total.MaxGap, l
	for _, x := range all {
		a.Add([]int64{x.Time}, []float64{x.Value})
	}
	var s Series
	s.AppendTrack(a)
	s.Sort(0)
	total.Follow(&s, -1)
	increase, _ = total.change()
	return increase, len(s.Points)
}

// A meter rises from 1000 to 1010, stands still until minute 19, reads 1220 at minute 20, and rises by 1 in each minute.
func TestCatchUpThatArrivesLate(t *testing.T) {
	for _, n := range []int{66, 500} {
		values := make([]float64, n)
		for i := range values {
			values[i] = float64(1000 + min(i, 10))
			if i >= 20 {
				values[i] = float64(1200 + i)
			}
		}
		for from := 12; from <= 20; from++ {
			for to := 21; to <= 25; to++ {
				all := everyMinute(values...)
				arrived := slices.Concat(all[:from], all[to:], all[from:to])
				if got, _ := inOneTrack(counterLimits{maxRate: 2}, arrived); got != float64(199+n) {
					t.Errorf("with the minutes %d to %d of %d last: %v, want %d", from, to-1, n, got, 199+n)
				}
			}
		}
	}
}

func TestStandstillsTakeNoMemory(t *testing.T) {
	values := make([]float64, 10_000)
	for i := range values {
		values[i] = float64(i / 7 * 100)
	}
	if got, kept := inOneTrack(counterLimits{maxRate: 2}, everyMinute(values...)); got != values[9999] || kept > FreeSamples {
		t.Errorf("the increase is %v, and %d samples are kept", got, kept)
	}
}

func TestStoredTracksKeepWhatResultsNeed(t *testing.T) {
	if got := inPartitions("rate", 1, rising(501, 60)); got != 0.5 {
		t.Errorf("a series that ends in the middle of the window has the rate %v, want 0.5", got)
	}
	if got := inPartitions("rate", 1, slices.Delete(rising(501, 60), 30, 330)); got != 1 {
		t.Errorf("a series with one long step has the rate %v, want 1", got)
	}
	deltas := rising(300, 0)
	for i := range deltas {
		deltas[i].Start = DeltaPoint
	}
	if got := inPartitions("increase", 2, deltas); got != 300_000 {
		t.Errorf("300 deltas of 1000 add up to %v", got)
	}
}
