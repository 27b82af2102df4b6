package member

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file keeps the worker from writing faster than brokers allow.
//
// If a client exceeds its quota, the broker asks it to pause. kgo then holds back the next write to that broker until
// the pause is over, and with it every later request to the broker, including the group's heartbeats. After a long
// pause, the group would have removed this member. So we write nothing during a pause, and keep commits small enough to
// cause only short pauses. To notice a quota in time, a transaction writes its records in growing portions.
//
// For example, with a session timeout of 10 s, a pause of more than 2 s is long:
//
//  1. A commit has 3,000 records, and its first portion of 500 causes a pause of 4 s. So about 250 records would cause
//     one of 2 s, and that becomes the limit of commits. The transaction is aborted.
//  2. The worker builds a commit of about 250 records. Each time at least half the limit is written without any pause,
//     the limit doubles.
//  3. If all 3,000 are results of one window, the worker has to build the same commit again. This time it is not
//     aborted, but writes portions of about the limit, and waits for the pauses between them.

// firstPortion is how many records a transaction writes at first, as long as there may be a quota. Each further portion
// is twice as large as the one before.
const firstPortion = 500

// noQuotaRecords is how many records a transaction has to write without any pause before we assume that there is no
// quota.
const noQuotaRecords = 10 * firstPortion

// errTooFast aborts a transaction whose remaining records would have to wait for long.
var errTooFast = errors.New("the brokers are throttling writes")

// throttle follows the pauses that brokers ask for, over all memberships of a pipeline. kgo's goroutines call
// OnBrokerThrottle, and the worker's goroutine calls the other methods.
type throttle struct {
	problems  *problems.Board
	longPause time.Duration // a pause longer than this puts the membership at risk; it never changes

	mu             sync.Mutex    // guards all following fields
	pausedUntil    time.Time     // when the last pause ends
	longestPause   time.Duration // the longest pause in the current measurement, which begins with each transaction
	written        int           // how many records were written in the current measurement
	commitLimit    int           // about how many records a commit may have; 0 for any number
	unlimited      bool          // there seems to be no quota, so commits are written in one portion
	abortedRecords int           // the size of the last transaction that was aborted for a pause; 0 after wroteAll
}

// newThrottle returns a throttle that knows of no quota yet. requestTimeout is how long an answer of brokers may take,
// which is at most the group's session timeout.
func newThrottle(requestTimeout time.Duration, board *problems.Board) *throttle {
	return &throttle{problems: board, longPause: requestTimeout / 5}
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (t *throttle) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, throttledAfterResponse bool) {
	if !throttledAfterResponse {
		return // Brokers before Kafka 2.0 delay their answer instead, so the pause is already over.
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.longestPause = max(t.longestPause, pause)
	until := time.Now().Add(pause)
	if until.After(t.pausedUntil) {
		t.pausedUntil = until
	}
}

// paused reports whether a commit would have to wait for the end of a pause.
func (t *throttle) paused() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Now().Before(t.pausedUntil)
}

// await waits until the pause is over, or until ctx ends.
func (t *throttle) await(ctx context.Context) {
	t.mu.Lock()
	until := t.pausedUntil
	t.mu.Unlock()
	if wait := time.Until(until); wait > 0 {
		_ = cluster.Pause(ctx, wait)
	}
}

// limit returns about how many records a commit may have, or 0 for any number. Each poll passes it to the worker.
func (t *throttle) limit() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.commitLimit
}

// begin starts the measurement for a transaction of total records, and returns the size of its first portion.
func (t *throttle) begin(total int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.longestPause = 0
	t.written = 0
	if t.unlimited {
		return max(total, 1)
	}
	return firstPortion
}

// decideAbort decides and records whether to abort a transaction of total records that has caused a long pause, so that
// the worker can build a smaller commit. That is of no use if the previous transaction was aborted for the same reason
// and this one is no smaller, because it shows that the records are the results of one window, which cannot be divided.
func (t *throttle) decideAbort(total int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	noSmaller := t.abortedRecords > 0 && total >= t.abortedRecords
	if noSmaller {
		// The transaction goes on after the pause, and its next portion is measured by itself.
		t.longestPause = 0
		t.written = 0
		return false
	}
	t.abortedRecords = total
	return true
}

// wroteAll notes that all records of a transaction were written, so that the next long pause is worth an abort again.
func (t *throttle) wroteAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.abortedRecords = 0
}

// wrote notes that a portion of n records was written, and adjusts the limit of commits. It returns false if the
// records have caused a long pause, so that no more should follow at once.
func (t *throttle) wrote(n int) (mayContinue bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.written += n

	if t.longestPause > t.longPause {
		t.unlimited = false
		// We assume that a pause is proportional to the number of records that cause it.
		tolerable := int(float64(t.written) * float64(t.longPause) / float64(t.longestPause))
		t.commitLimit = max(tolerable, 1)
		t.problems.Observe(finding.Problem(finding.WritesThrottled,
			"The brokers are throttling this worker because its writes exceed a quota, so results are delayed.").
			Do("Raise the quota of this client (producer_byte_rate or request_percentage).").With("pause", t.longestPause))
		return false
	}

	noPause := t.longestPause == 0
	// A commit far below the limit says nothing about whether a higher limit would work.
	nearLimit := t.commitLimit > 0 && t.written >= t.commitLimit/2
	if noPause && nearLimit {
		t.commitLimit *= 2
	}
	if noPause && t.written >= noQuotaRecords {
		t.unlimited = true
	}
	if t.unlimited {
		t.commitLimit = 0
	}
	return true
}
