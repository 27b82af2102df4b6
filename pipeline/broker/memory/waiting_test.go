package memory

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPipelinesWaitLessBeforeOneIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var used int64
		var stopped bool
		w := NewWatchdog(1000 * mb)
		w.used = func() int64 { return used * mb }
		w.collect = func() {}
		small := w.Open(func(Shortage) { t.Error("the smaller pipeline was stopped") })
		large := w.Open(func(Shortage) { stopped = true })
		small.Report(Usage{State: 10 * mb, CanWaitLess: true})
		report := func(megabytes int64, canWaitLess bool, wantAsked *Account) {
			t.Helper()
			used = megabytes
			large.Report(Usage{State: 300 * mb, CanWaitLess: canWaitLess})
			for name, a := range map[string]*Account{"small": small, "large": large} {
				if asked := a.TakeRequestToWaitLess(); asked != (a == wantAsked) {
					t.Fatalf("at %d MB, the %s pipeline was asked to wait less: %t", megabytes, name, asked)
				}
			}
		}

		report(640, true, nil)
		report(700, true, large)
		report(705, true, nil) // It has kept the memory of the windows that it wrote, but has stopped growing.
		report(850, true, large)
		report(850, false, small)
		time.Sleep(20 * time.Second) // The brokers are slow to commit.
		report(850, false, nil)
		if stopped {
			t.Fatal("the pipeline was stopped before the windows could be written")
		}
		time.Sleep(reliefTime)
		report(850, false, nil)
		if !stopped {
			t.Error("the pipeline was not stopped although waiting less has not helped")
		}
	})
}

func TestAStopDoesNotWaitCloseToTheLimit(t *testing.T) {
	for used, burst := range map[int64]int64{950: 0, 600: 700} {
		var stopped bool
		w := NewWatchdog(1000 * mb)
		w.used = func() int64 { return used * mb }
		w.collect = func() {}
		w.Open(func(Shortage) { stopped = true }).Report(Usage{State: 300 * mb, Burst: burst * mb, CanWaitLess: true})
		if !stopped {
			t.Errorf("at %d MB, a pipeline with a burst of %d MB was not stopped", used, burst)
		}
	}
}

func TestTheWholeWaitReturnsAfterASpike(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		used := int64(700)
		w := NewWatchdog(1000 * mb)
		w.used = func() int64 { return used * mb }
		w.collect = func() {}
		account := w.Open(nil)
		for _, step := range []struct {
			used    int64
			hasRoom bool
		}{{700, false}, {630, false}, {550, true}} {
			used = step.used
			time.Sleep(reliefTime)
			account.Report(Usage{State: 300 * mb, CanWaitLess: true})
			if w.HasRoomToWait() != step.hasRoom {
				t.Errorf("at %d MB, there is room to wait: %t", used, !step.hasRoom)
			}
		}
	})
}
