package memory

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const mb = 1 << 20

func TestChoose(t *testing.T) {
	small := Usage{State: 20 * mb, NewlyLarge: true}
	large := Usage{State: 400 * mb}
	runaway := Usage{State: 150 * mb, NewlyLarge: true}
	hard := Limits{Hard: 1000 * mb}
	for _, c := range []struct {
		name      string
		limits    Limits
		needed    int64
		pipelines []Usage
		want      int
		soft      bool
	}{
		{"no limit", Limits{}, 9000, []Usage{large}, nobody, false},
		{"no pipeline", Limits{Hard: 1, Soft: 1}, 9000, nil, nobody, false},
		{"enough room", hard, 759, []Usage{small, large}, nobody, false},
		{"the largest", hard, 761, []Usage{small, large, runaway}, 1, false},
		{"a large commit", hard, 900, []Usage{large, {State: 100 * mb, Burst: 350 * mb}}, 1, false},
		{"the state is not to blame", hard, 990, []Usage{small, small}, nobody, false},
		{"many small ones", hard, 990, slices.Repeat([]Usage{small}, 40), 0, false},
		{"GOMEMLIMIT", Limits{Hard: 9000 * mb, Soft: 500 * mb}, 401, []Usage{small, runaway}, 1, true},
		{"GOMEMLIMIT, exceeded as in earlier releases", Limits{Soft: 500 * mb}, 900, []Usage{runaway, large}, nobody, false},
		{"a very low GOMEMLIMIT", Limits{Soft: 32 * mb}, 190, []Usage{runaway}, nobody, false},
	} {
		got, soft := choose(c.limits, stopAt, c.needed*mb, c.pipelines)
		if got != c.want || soft != c.soft {
			t.Errorf("%s: got %d, %t, want %d, %t", c.name, got, soft, c.want, c.soft)
		}
	}
}

func TestGarbageStopsNoPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var live, garbage, stops atomic.Int64
		w := NewWatchdog(Limits{Hard: 1000 * mb})
		w.used = func() int64 { return (live.Load() + garbage.Load()) * mb }
		w.collect = func() { garbage.Store(0) }
		go w.Run(t.Context(), func() Limits { return Limits{Hard: 1000 * mb} })
		healthy := w.Open(func(Shortage) { t.Error("the smaller pipeline was stopped") })
		runaway := w.Open(func(Shortage) { stops.Add(1) })
		wantStops := func(want int64) {
			t.Helper()
			time.Sleep(time.Minute)
			if stops.Load() != want {
				t.Fatalf("%d stops, want %d", stops.Load(), want)
			}
		}

		live.Store(700)
		garbage.Store(250)
		healthy.Report(Usage{State: 300 * mb})
		runaway.Report(Usage{State: 400 * mb})
		wantStops(0)

		live.Store(900) // The memory grows during a step, without a report.
		wantStops(1)
		runaway.Report(Usage{}) // Its worker has ended, but it is slow to free the memory.
		healthy.Report(Usage{State: 300 * mb})
		wantStops(1)

		live.Store(300)
		garbage.Store(600)
		runaway.Close()
		if garbage.Load() != 0 {
			t.Error("the memory of the stopped pipeline was not freed")
		}
		wantStops(1)
	})
}

func TestStopsBeforeAStepThatWouldNotFit(t *testing.T) {
	for _, u := range []Usage{{State: 200 * mb, Burst: 700 * mb}, {State: 200 * mb, Burst: 521 * mb, NewlyLarge: true}} {
		w := NewWatchdog(Limits{Hard: 1000 * mb})
		w.used = func() int64 { return 300 * mb }
		w.collect = func() {}
		var got Shortage
		w.Open(func(s Shortage) { got = s }).Report(u)
		if want := (Shortage{Used: 300 * mb, Limit: 1000 * mb}); got != want {
			t.Errorf("%+v: got %+v, want %+v", u, got, want)
		}
	}
}

func TestWatchdogFollowsAResizedContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatchdog(Limits{Hard: 1000 * mb})
		w.used = func() int64 { return 900 * mb }
		w.collect = func() {}
		go w.Run(t.Context(), func() Limits { return Limits{Hard: 2000 * mb} })
		time.Sleep(2 * time.Minute)
		w.Open(func(Shortage) { t.Error("the former limit has stopped the pipeline") }).Report(Usage{State: 800 * mb})
	})
}

// The manual asks for twice the state plus 250 MB, and a snapshot may take as much again as the state.
func TestADeploymentOfTheAdvisedSizeKeepsRunning(t *testing.T) {
	w := NewWatchdog(Limits{Hard: 1024 * mb})
	w.used = func() int64 { return 480 * mb }
	w.collect = func() { t.Error("a collection was forced") }
	w.Open(func(Shortage) { t.Error("the pipeline was stopped") }).Report(Usage{State: 380 * mb, Burst: 380 * mb})
}

func TestWatchdogRestsIfItCouldStopNothing(t *testing.T) {
	for _, limits := range []Limits{{Hard: 400 * mb}, {Soft: 64 * mb}} {
		synctest.Test(t, func(t *testing.T) {
			var looks atomic.Int64
			w := NewWatchdog(limits)
			w.used = func() int64 {
				looks.Add(1)
				return 320 * mb
			}
			w.Open(nil).Report(Usage{State: mb})
			go w.Run(t.Context(), func() Limits { return limits })
			time.Sleep(time.Minute)
			if n := looks.Load(); n > 150 {
				t.Errorf("%+v: the memory was read %d times in a minute", limits, n)
			}
		})
	}
}

func TestOnlyAGrowingPipelineIsMeasuredOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatchdog(Limits{Hard: 1000 * mb})
		w.used = func() int64 { return 400 * mb }
		steady := w.Open(nil)
		growing := w.Open(nil)
		for second := range int64(30) {
			steady.Report(Usage{State: (50 + second%2*50) * mb})
			growing.Report(Usage{State: second * 5 * mb})
			time.Sleep(time.Second)
		}
		if got := steady.Interval(time.Millisecond); got < 200*time.Millisecond {
			t.Errorf("the steady pipeline is measured every %s", got)
		}
		if got := growing.Interval(time.Millisecond); got > 20*time.Millisecond {
			t.Errorf("the growing pipeline is measured every %s", got)
		}
	})
}
