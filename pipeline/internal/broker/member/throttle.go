package member

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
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

// throttle follows the pauses that brokers ask for. It implements kgo.HookBrokerThrottle.
type throttle struct {
	log       *slog.Logger
	longPause time.Duration // a longer pause is too long

	mu             sync.Mutex
	pausedUntil    time.Time     // when the last pause ends
	longestPause   time.Duration // the longest pause since the transaction began
	written        int           // records since then
	commitLimit    int           // about how many records a commit may have; 0: any number
	unlimited      bool          // a large commit caused no pause
	abortedRecords int           // records of the last transaction, if it was aborted for a pause
	warnedAt       time.Time     // when a long pause was last logged
}

func newThrottle(session time.Duration, log *slog.Logger) *throttle {
	return &throttle{log: log, longPause: session / 5}
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (t *throttle) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, ahead bool) {
	if !ahead {
		return // brokers before 2.0 have answered later instead
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.longestPause = max(t.longestPause, pause)
	if until := time.Now().Add(pause); until.After(t.pausedUntil) {
		t.pausedUntil = until
	}
}

// paused reports whether a commit would have to wait.
func (t *throttle) paused() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Now().Before(t.pausedUntil)
}

// await waits until the pause is over.
func (t *throttle) await(ctx context.Context) {
	t.mu.Lock()
	until := t.pausedUntil
	t.mu.Unlock()
	if wait := time.Until(until); wait > 0 {
		_ = cluster.Pause(ctx, wait)
	}
}

// limit is about how many records a commit may have, or 0 for any number.
func (t *throttle) limit() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.commitLimit
}

// begin begins a transaction of n records. It returns how many of them are to be written at first.
func (t *throttle) begin(n int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.longestPause, t.written = 0, 0
	if t.unlimited {
		return max(n, 1)
	}
	return firstPortion
}

// worthAborting reports whether to abort a transaction of n records that has caused a long pause. That
// is of no use if the last one was aborted and this one is no smaller: a window's results cannot be divided.
func (t *throttle) worthAborting(n int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.abortedRecords > 0 && n >= t.abortedRecords {
		t.longestPause, t.written = 0, 0 // the next portion is measured by itself
		return false
	}
	t.abortedRecords = n
	return true
}

// wroteAll notes that all records of a transaction were written.
func (t *throttle) wroteAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.abortedRecords = 0
}

// wrote notes that n records were written. It reports whether more may follow in this transaction.
func (t *throttle) wrote(n int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.written += n
	switch {
	case t.longestPause > t.longPause:
		t.unlimited, t.commitLimit = false, max(int(float64(t.written)*float64(t.longPause)/float64(t.longestPause)), 1)
		if time.Since(t.warnedAt) > cluster.WarnEvery {
			t.warnedAt = time.Now()
			t.log.Warn("brokers limit how much may be written, so results come later: raise the quota of this client (producer_byte_rate)", "pause", t.longestPause)
		}
		return false
	case t.longestPause == 0 && t.commitLimit > 0 && t.written >= t.commitLimit/2:
		t.commitLimit *= 2
	}
	if t.unlimited = t.unlimited || t.longestPause == 0 && t.written >= 10*firstPortion; t.unlimited {
		t.commitLimit = 0
	}
	return true
}
