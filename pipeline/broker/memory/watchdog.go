package memory

import (
	"context"
	"math"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// This file measures the process, and carries out what choose decides.

const (
	// The watchdog looks again before memory that grows by fastestGrowth bytes per millisecond could reach the limit.
	fastestGrowth = 1 << 20
	shortestPause = 10 * time.Millisecond
	longestPause  = time.Second
	// patience is how long other workers wait for a stopped pipeline to free its memory. It first has to leave its
	// consumer group, which takes long if the brokers do not answer.
	patience = 5 * time.Second
	// shortFor is how long fetches stay small after the memory has been short.
	shortFor = 10 * time.Second
	// urgentFor is how long a pipeline is measured often after it has grown to a new peak.
	urgentFor = 10 * time.Second
)

// Shortage says why a pipeline was stopped.
type Shortage struct {
	// Used is what the process had after a garbage collection, and Limit is what it may have, in bytes.
	Used, Limit int64
}

// Watchdog watches the pipelines of one process. It is safe for concurrent use.
type Watchdog struct {
	used       func() int64 // returns the bytes that the process has, including garbage
	collect    func()       // returns all garbage to the system
	shortUntil atomic.Int64 // the time until which Short is true, in ns since the epoch
	tightUntil atomic.Int64 // the time until which HasRoomToWait is false, in ns since the epoch

	// mu is held during a collection too, so the workers wait in Report instead of allocating more.
	mu       sync.Mutex
	limit    int64 // the bytes at which the system kills the process
	accounts []*Account
	// leaving is the pipeline that was stopped and still holds its memory, or nil. No other one is stopped meanwhile.
	leaving   *Account
	stoppedAt time.Time
	// askedAt is when a pipeline was last asked to wait less, and neededAtAsking is how many bytes were needed then.
	askedAt        time.Time
	neededAtAsking int64
}

// NewWatchdog returns a watchdog for a process that may use so many bytes.
func NewWatchdog(limit int64) *Watchdog {
	return &Watchdog{limit: limit, used: usedByRuntime, collect: debug.FreeOSMemory}
}

func usedByRuntime() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}

// Run checks the memory until ctx ends. It notices growth during long steps, such as a commit, in which a worker
// cannot report. It asks for the limit again once a minute, because a running container can be resized.
func (w *Watchdog) Run(ctx context.Context, currentLimit func() int64) {
	refresh := time.NewTicker(time.Minute)
	defer refresh.Stop()
	for {
		w.mu.Lock()
		w.check(0) // The burst of a step that is under way is already part of the used memory.
		pause := w.pause()
		w.mu.Unlock()

		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		case <-refresh.C:
			limit := currentLimit()
			w.mu.Lock()
			w.limit = limit
			w.mu.Unlock()
		}
	}
}

// pause returns how long Run may wait before it looks again. The caller holds mu.
func (w *Watchdog) pause() time.Duration {
	// A small container is always close to its limit, but looking often is useless if no pipeline could be stopped.
	if choose(w.limit, stopAt, math.MaxInt64, w.usages()) == nobody {
		return longestPause
	}
	room := int64(waitLessAt*float64(w.limit)) - w.used()
	pause := time.Duration(min(room/fastestGrowth, longestPause.Milliseconds())) * time.Millisecond
	return max(pause, shortestPause)
}

// usages returns the last report of each account. The caller holds mu.
func (w *Watchdog) usages() []Usage {
	usages := make([]Usage, len(w.accounts))
	for i, a := range w.accounts {
		usages[i] = a.usage
	}
	return usages
}

// Short reports whether the state of the pipelines has lately left little memory. It is false for a nil watchdog.
func (w *Watchdog) Short() bool { return w != nil && time.Now().UnixNano() < w.shortUntil.Load() }

// check stops a pipeline if the process has no room for burst more bytes. The caller holds mu.
func (w *Watchdog) check(burst int64) {
	needed := w.used() + burst
	if w.leaving != nil || float64(needed) <= shortAt*float64(w.limit) {
		return
	}
	usages := w.usages()
	if choose(w.limit, shortAt, needed, usages) != nobody {
		w.shortUntil.Store(time.Now().Add(shortFor).UnixNano())
	}
	w.askToWaitLess(needed, burst, usages)
	if w.awaitsRelief(needed, burst) {
		return
	}
	if choose(w.limit, collectAt, needed, usages) == nobody {
		return
	}

	w.collect()
	used := w.used()
	index := choose(w.limit, stopAt, used+burst, usages)
	if index == nobody {
		return
	}
	w.leaving = w.accounts[index]
	w.stoppedAt = time.Now()
	w.leaving.stop(Shortage{Used: used, Limit: w.limit})
}

// Account is the entry of one pipeline.
type Account struct {
	watchdog *Watchdog
	stop     func(Shortage)
	closed   chan struct{}
	usage    Usage // guarded by watchdog.mu
	peak     int64 // the most bytes that it has needed, to within 1% of the limit; guarded by watchdog.mu

	mustWaitLess atomic.Bool  // it has been asked to wait less, and has not taken that request yet
	urgentUntil  atomic.Int64 // the time until which it is measured often, in ns since the epoch
}

// Open adds a pipeline. stop has to make it end, must not block, and is called at most once, from any goroutine.
func (w *Watchdog) Open(stop func(Shortage)) *Account {
	a := &Account{watchdog: w, stop: stop, closed: make(chan struct{})}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accounts = append(w.accounts, a)
	return a
}

// Interval returns how long a worker should wait between two reports, if measuring its state takes the given time.
func (a *Account) Interval(measuring time.Duration) time.Duration {
	if time.Now().UnixNano() < a.urgentUntil.Load() {
		return max(shortestPause, 20*measuring)
	}
	return max(10*shortestPause, 200*measuring)
}

// Report notes the usage of a pipeline between two of its steps, and checks that there is room for the next one. It waits
// while another pipeline is freeing its memory.
func (a *Account) Report(u Usage) {
	w := a.watchdog
	for {
		w.mu.Lock()
		a.usage = u
		a.notePeak()
		w.check(u.countedBurst(w.limit))
		leaving := w.leaving
		wait := patience - time.Since(w.stoppedAt)
		w.mu.Unlock()

		if leaving == nil || leaving == a {
			return
		}
		select {
		case <-leaving.closed:
		case <-time.After(wait):
			return
		}
	}
}

// notePeak makes a pipeline urgent if it needs more than ever, and the process has used a quarter of its limit. A size
// that has fitted before is not worth the CPU time of frequent measurements. The caller holds watchdog.mu.
func (a *Account) notePeak() {
	limit := a.watchdog.limit
	if a.usage.need() <= a.peak+limit/100 {
		return
	}
	a.peak = a.usage.need()
	if a.watchdog.used()+a.usage.Burst > limit/4 {
		a.urgentUntil.Store(time.Now().Add(urgentFor).UnixNano())
	}
}

// Close removes a pipeline. Nothing may refer to its state any more.
func (a *Account) Close() {
	w := a.watchdog
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accounts = slices.DeleteFunc(w.accounts, func(other *Account) bool { return other == a })
	if w.leaving == a {
		// What is reachable from a sync.Pool survives one collection.
		w.collect()
		w.collect()
		w.leaving = nil
	}
	close(a.closed)
}
