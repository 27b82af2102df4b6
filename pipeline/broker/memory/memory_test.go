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
	small := Usage{State: 20 * mb}
	large := Usage{State: 400 * mb}
	medium := Usage{State: 150 * mb}
	for _, c := range []struct {
		name          string
		limit, needed int64
		pipelines     []Usage
		want          int
	}{
		{"no limit", 0, 9000, []Usage{large}, nobody},
		{"no pipeline", 1, 9000, nil, nobody},
		{"enough room", 1000, 759, []Usage{small, large}, nobody},
		{"the largest", 1000, 761, []Usage{small, large, medium}, 1},
		{"a large commit", 1000, 900, []Usage{large, {State: 100 * mb, Burst: 350 * mb}}, 1},
		{"the state is not to blame", 1000, 990, []Usage{small, small}, nobody},
		{"many small ones", 1000, 990, slices.Repeat([]Usage{small}, 40), 0},
	} {
		if got := choose(c.limit*mb, stopAt, c.needed*mb, c.pipelines); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestGarbageStopsNoPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var live, garbage, stops atomic.Int64
		w := NewWatchdog(1000 * mb)
		w.used = func() int64 { return (live.Load() + garbage.Load()) * mb }
		w.collect = func() { garbage.Store(0) }
		go w.Run(t.Context(), func() int64 { return 1000 * mb })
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
	// With the 64 MB of the program's code, 636 MB are left.
	for burst, want := range map[int64]Shortage{635: {}, 637: {Used: 300 * mb, Limit: 1000 * mb}} {
		w := NewWatchdog(1000 * mb)
		w.used = func() int64 { return 300 * mb }
		w.collect = func() {}
		var got Shortage
		w.Open(func(s Shortage) { got = s }).Report(Usage{State: 200 * mb, Burst: burst * mb})
		if got != want {
			t.Errorf("a burst of %d MB: got %+v, want %+v", burst, got, want)
		}
	}
}

func TestWatchdogFollowsAResizedContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatchdog(1000 * mb)
		w.used = func() int64 { return 900 * mb }
		w.collect = func() {}
		go w.Run(t.Context(), func() int64 { return 2000 * mb })
		time.Sleep(2 * time.Minute)
		w.Open(func(Shortage) { t.Error("the former limit has stopped the pipeline") }).Report(Usage{State: 800 * mb})
	})
}

// The manual asks for twice the state plus 250 MB, and a snapshot may take as much again as the state.
func TestADeploymentOfTheAdvisedSizeKeepsRunning(t *testing.T) {
	w := NewWatchdog(1024 * mb)
	w.used = func() int64 { return 480 * mb }
	w.collect = func() { t.Error("a collection was forced") }
	w.Open(func(Shortage) { t.Error("the pipeline was stopped") }).Report(Usage{State: 380 * mb, Burst: 380 * mb})
}

func TestWatchdogRestsIfItCouldStopNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var looks atomic.Int64
		w := NewWatchdog(400 * mb)
		w.used = func() int64 {
			looks.Add(1)
			return 320 * mb
		}
		w.Open(nil).Report(Usage{State: mb})
		go w.Run(t.Context(), func() int64 { return 400 * mb })
		time.Sleep(time.Minute)
		if n := looks.Load(); n > 150 {
			t.Errorf("the memory was read %d times in a minute", n)
		}
	})
}

func TestOnlyAGrowingPipelineIsMeasuredOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatchdog(1000 * mb)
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
