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
	mu       sync.Mutex
	lastBeat time.Time // the latest beat
	frozeAt  time.Time // the beat before the process was last frozen
	wokeAt   time.Time // the first beat after that
	stop     chan struct{}
}

// NewPauseDetector starts one, for all memberships of a process.
func NewPauseDetector() *PauseDetector {
	p := &PauseDetector{lastBeat: time.Now(), stop: make(chan struct{})}
	go func() {
		ticker := time.NewTicker(beat)
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				p.noteBeat(time.Now())
			case <-p.stop:
				return
			}
		}
	}()
	return p
}

// Close stops it.
func (p *PauseDetector) Close() { close(p.stop) }

func (p *PauseDetector) noteBeat(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.lastBeat) > frozenAfter {
		p.frozeAt, p.wokeAt = p.lastBeat, now
	}
	p.lastBeat = now
}

// earliestAnswer is the earliest time at which brokers can have given an answer that is read now.
func (p *PauseDetector) earliestAnswer(now time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case now.Sub(p.lastBeat) > frozenAfter:
		return p.lastBeat
	case now.Sub(p.wokeAt) < frozenAfter:
		return p.frozeAt
	}
	return now
}
