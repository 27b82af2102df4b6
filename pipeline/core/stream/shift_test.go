package stream

import "testing"

func TestShift(t *testing.T) {
	const begin, minute = 20_000*day + 7e9, hour / 60
	for name, c := range map[string]struct {
		record func(i int64) (at, stamp int64)
		want   int64
	}{
		"right":             {func(i int64) (int64, int64) { return begin + i*minute, begin + i*minute + 2e9 }, 0},
		"Los Angeles":       {func(i int64) (int64, int64) { return begin + i*minute - 8*hour, begin + i*minute + 2e9 }, -8 * hour},
		"India":             {func(i int64) (int64, int64) { return begin + i*minute + 330*minute, begin + i*minute + 9e9 }, 330 * minute},
		"hourly, New York":  {func(i int64) (int64, int64) { return 20_000*day + (i-5)*hour, begin + i*hour }, -5 * hour},
		"results of hours":  {func(i int64) (int64, int64) { return 20_000*day + (i-1)*hour, begin + i*hour }, 0},
		"an import":         {func(i int64) (int64, int64) { return begin - 3*hour + i*5e9, begin + i*1e6 }, 0},
		"a day late":        {func(i int64) (int64, int64) { return begin + i*minute - day, begin + i*minute }, 0},
		"without timestamp": {func(i int64) (int64, int64) { return begin + i*minute, None }, 0},
	} {
		var s Shift
		var got int64
		for i := range int64(2000) {
			if s.Add(c.record(i)); s.Lasts() {
				got = s.By
			}
		}
		if got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
