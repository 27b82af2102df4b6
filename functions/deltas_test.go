package functions

import (
	"slices"
	"testing"
)

// deltaAt returns a delta point that covers the time from one second to another.
func deltaAt(from, to int64, value float64) sample {
	return sample{Point{to * 1e9, value}, Mark{Start: -float64(from * 1e9)}}
}

func TestDeltasOfSendersThatShareASeries(t *testing.T) {
	for name, all := range map[string][]sample{
		"at the same time": {deltaAt(1, 31, 30), deltaAt(2, 31, 30)},
		"a second apart":   {deltaAt(1, 31, 30), deltaAt(2, 32, 30)},
	} {
		for _, maxRate := range []float64{0, 10} {
			if got := sumOf(windowed("increase", Total{MaxRate: maxRate}, all, minuteNS, minuteNS, nil)); got != 60 {
				t.Errorf("%s, with max_rate %v: %v, want 60", name, maxRate, got)
			}
		}
	}
}

func TestRateOfDeltasWithoutAnInterval(t *testing.T) {
	var withoutStart, startAtTime []sample
	for at := int64(15); at < 120; at += 30 {
		withoutStart = append(withoutStart, sample{Point{at * 1e9, 30}, Mark{Start: DeltaPoint}})
		startAtTime = append(startAtTime, deltaAt(at, at, 30))
	}
	for _, all := range [][]sample{withoutStart, startAtTime} {
		if got := windowed("rate", Total{}, all, minuteNS, minuteNS, nil); !slices.Equal(got, []float64{1, 1}) {
			t.Errorf("a steady 1 has the rates %v", got)
		}
	}
}
