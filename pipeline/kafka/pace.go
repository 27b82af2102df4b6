package kafka

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file writes no faster than brokers allow. If a client has a quota and exceeds it, the broker
// asks it to pause. kgo then keeps back the next write to that broker until the pause is over, and
// everything after it, the group's heartbeats too. A long pause would cost the session. So nothing is
// written during a pause, and a commit has only as many records as cause a short one.

// firstPortion is how many records are written at first, as long as nobody knows whether there is a
// quota. Each portion after that is twice as large.
const firstPortion = 500

// errTooFast aborts a transaction whose other records would have to wait for long.
var errTooFast = errors.New("brokers ask for a pause")

// pace follows the pauses that brokers ask for. It implements kgo.HookBrokerThrottle.
type pace struct {
	log  *slog.Logger
	long time.Duration // a longer pause is too long

	mu      sync.Mutex
	until   time.Time     // when the last pause ends
	pause   time.Duration // the longest pause since the transaction began
	written int           // records since then
	most    int           // about how many records a commit may have; 0: any number
	sure    bool          // a large commit caused no pause
	aborted int           // records of the last transaction, if it was aborted for a pause
	told    time.Time     // when a long pause was last logged
}

func newPace(session time.Duration, log *slog.Logger) *pace {
	return &pace{log: log, long: session / 5}
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (p *pace) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, ahead bool) {
	if !ahead {
		return // brokers before 2.0 have answered later instead
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pause = max(p.pause, pause)
	if until := time.Now().Add(pause); until.After(p.until) {
		p.until = until
	}
}

// paused reports whether a commit would have to wait.
func (p *pace) paused() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Before(p.until)
}

// await waits until the pause is over.
func (p *pace) await(ctx context.Context) {
	p.mu.Lock()
	until := p.until
	p.mu.Unlock()
	if wait := time.Until(until); wait > 0 {
		_ = pause(ctx, wait)
	}
}

// limit is about how many records a commit may have, or 0 for any number.
func (p *pace) limit() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.most
}

// begin begins a transaction of n records. It returns how many of them are to be written at first.
func (p *pace) begin(n int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pause, p.written = 0, 0
	if p.sure {
		return max(n, 1)
	}
	return firstPortion
}

// worthAborting reports whether to abort a transaction of n records that has caused a long pause. That
// is of no use if the last one was aborted and this one is no smaller: a window's results cannot be divided.
func (p *pace) worthAborting(n int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.aborted > 0 && n >= p.aborted {
		p.pause, p.written = 0, 0 // the next portion is measured by itself
		return false
	}
	p.aborted = n
	return true
}

// wroteAll notes that all records of a transaction were written.
func (p *pace) wroteAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.aborted = 0
}

// wrote notes that n records were written. It reports whether more may follow in this transaction.
func (p *pace) wrote(n int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.written += n
	switch {
	case p.pause > p.long:
		p.sure, p.most = false, max(int(float64(p.written)*float64(p.long)/float64(p.pause)), 1)
		if time.Since(p.told) > warnEvery {
			p.told = time.Now()
			p.log.Warn("brokers limit how much may be written, so results come later: raise the quota of this client (producer_byte_rate)", "pause", p.pause)
		}
		return false
	case p.pause == 0 && p.most > 0 && p.written >= p.most/2:
		p.most *= 2
	}
	if p.sure = p.sure || p.pause == 0 && p.written >= 10*firstPortion; p.sure {
		p.most = 0
	}
	return true
}
