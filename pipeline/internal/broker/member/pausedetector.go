package member

import (
	"sync"
	"time"
)

// beat is how often a process checks that it runs. If it did not check for frozenAfter,
// it counts as frozen.
const (
	beat        = 250 * time.Millisecond
	frozenAfter = 4 * beat
)

// PauseDetector notices when a process was frozen: stopped by a signal or a debugger, or
// without a processor for long. Answers that brokers gave before are read only
// afterwards, and must not count as new.
type PauseDetector struct {
	mu     sync.Mutex
	last   time.Time // the latest beat
	frozen time.Time // the beat before the process was last frozen
	woke   time.Time // the first beat after that
	stop   chan struct{}
}

// NewPauseDetector starts one, for all memberships of a process.
func NewPauseDetector() *PauseDetector {
	p := &PauseDetector{last: time.Now(), stop: make(chan struct{})}
	go func() {
		ticker := time.NewTicker(beat)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				p.beats(time.Now())
			case <-p.stop:
				return
			}
		}
	}()
	return p
}

// Close stops it.
func (p *PauseDetector) Close() { close(p.stop) }

func (p *PauseDetector) beats(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.last) > frozenAfter {
		p.frozen, p.woke = p.last, now
	}
	p.last = now
}

// answered is the earliest time at which brokers can have given an answer that is read now.
func (p *PauseDetector) answered(now time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case now.Sub(p.last) > frozenAfter:
		return p.last
	case now.Sub(p.woke) < frozenAfter:
		return p.frozen
	}
	return now
}
