package member

import (
	"sync"
	"time"
)

// This file notices when the process was frozen: stopped by a signal or a debugger, or left without a processor for
// long. Answers that brokers gave before a freeze are read only after it, and must not count as new. An old answer that
// a partition has no further records would otherwise make the partition seem idle for the whole freeze.
//
// A goroutine notes a beat four times per second, so a longer gap between two beats is a freeze. For example, the last
// beat is at 2,250 ms, and then the process is frozen for 5 s. When it wakes, either goroutine may run first:
//
//   - A reader gets an answer at 7,250 ms, before the next beat. It sees that the last beat is long ago, and dates the
//     answer to 2,250 ms.
//   - The next beat comes first, at 7,260 ms, and notes the freeze. Answers that are read until 8,260 ms may still have
//     been waiting, and are dated to 2,250 ms too.

const (
	beat        = 250 * time.Millisecond // the time between two beats
	frozenAfter = 4 * beat               // a longer gap is a freeze, and a shorter one only a beat that is late
)

// PauseDetector notices when the process was frozen. Its own goroutine notes the beats, and the readers of all
// memberships ask it.
type PauseDetector struct {
	mu       sync.Mutex // guards the three times
	lastBeat time.Time
	frozeAt  time.Time // the last beat before the latest freeze; zero if there was no freeze
	wokeAt   time.Time // the first beat after that freeze

	stop chan struct{} // is closed to end the goroutine
}

// NewPauseDetector starts a detector, which the caller has to close. One is enough for all memberships of a process.
func NewPauseDetector() *PauseDetector {
	d := &PauseDetector{lastBeat: time.Now(), stop: make(chan struct{})}
	go func() {
		ticker := time.NewTicker(beat)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				d.noteBeat(time.Now())
			case <-d.stop:
				return
			}
		}
	}()
	return d
}

// Close stops the detector's goroutine.
func (d *PauseDetector) Close() { close(d.stop) }

// noteBeat notes that the process runs now, and that it was frozen if the previous beat is long ago.
func (d *PauseDetector) noteBeat(now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now.Sub(d.lastBeat) > frozenAfter {
		d.frozeAt = d.lastBeat
		d.wokeAt = now
	}
	d.lastBeat = now
}

// earliestAnswer returns the earliest time at which brokers can have given an answer that a waiting reader gets now.
// That is now itself, unless the process has just been frozen. The reader dates the ends of its partitions by it.
func (d *PauseDetector) earliestAnswer(now time.Time) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	freezeNotNotedYet := now.Sub(d.lastBeat) > frozenAfter
	if freezeNotNotedYet {
		return d.lastBeat
	}
	justWoke := now.Sub(d.wokeAt) < frozenAfter
	if justWoke {
		return d.frozeAt
	}
	return now
}
