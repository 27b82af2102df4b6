package member

import (
	"errors"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file keeps a worker that has lost its shards from producing records. A shard is a set of source partitions that
// one worker aggregates, and a partial result is what a window that is still open has so far.
//
// Suppose that a worker is frozen for 15 s while a window has 134 records. The group removes it after 10 s, and the new
// owner writes the final result of 199. When the worker wakes up, its next partial result is overdue, and it may
// produce the 134 before its next heartbeat is answered. The transaction is aborted, because the coordinator refuses
// its offsets. But partition leaders know nothing about the group, so the record is in the log, and a read_uncommitted
// consumer such as Telegraf takes it for the latest version.
//
// So the worker asks the coordinator before it produces. This makes stale records rare, but not impossible: the process
// can still be frozen between the answer and the moment at which kgo sends the records. No guarantee depends on it.

// errUnconfirmed aborts a transaction of a worker that may no longer own its shards.
var errUnconfirmed = errors.New("the coordinator has not confirmed the membership")

// lease remembers when the coordinator last confirmed the membership. Only the worker's goroutine uses it.
type lease struct {
	length time.Duration // how long a confirmation holds
	now    func() int64  // reads the clock, in ns
	endsAt int64         // when the last confirmation stops holding, on that clock; 0 if there is none
}

// newLease returns a lease without a confirmation. After a heartbeat, the group waits for a member until the session
// or a rebalance times out. The lease takes half of that time, and leaves the rest for the records to arrive.
func newLease(t Timing, now func() int64) lease {
	return lease{length: min(t.Session, t.Rebalance) / 2, now: now}
}

// expire makes the next call of hold ask the coordinator.
func (l *lease) expire() { l.endsAt = 0 }

// hold reports whether the membership is confirmed, and calls heartbeat if the last confirmation is too old.
//
// A confirmation counts from when it was asked for, because the process may have been frozen while the answer was
// waiting to be read. In that case hold asks once more. It accepts the second answer however long that took, since a
// slow coordinator would otherwise prevent all commits.
func (l *lease) hold(heartbeat func() bool) bool {
	for range 2 {
		askedAt := l.now()
		if askedAt < l.endsAt {
			return true
		}
		confirmed := heartbeat()
		if !confirmed {
			return false
		}
		l.endsAt = askedAt + int64(l.length)
	}
	return true
}

// confirmOwnership reports whether the worker still owns the shards of a commit, as far as it can know. It is asked
// before each portion of the commit's records, and false aborts the transaction.
func (m *Membership) confirmOwnership(c *engine.Commit) bool {
	confirmed := m.lease.hold(m.heartbeat)
	if !confirmed {
		return false
	}
	// The assignment is compared last, because kgo may have joined the group again in the meantime. The coordinator would
	// then confirm a member that no longer has the partitions for which the commit was built.
	return !m.assignmentChangedSince(c)
}

// heartbeat reports whether the coordinator knows this member in its current generation. kgo does not tell the outcome
// of its own heartbeats. They meet the same errors, though, and kgo then joins again or ends the membership.
func (m *Membership) heartbeat() bool {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = m.Group
	req.MemberID, req.Generation = m.tx.Client().GroupMetadata()
	resp, err := req.RequestWith(m.ctx, m.tx.Client())
	if err != nil {
		return false
	}
	// A member keeps its shards until the rebalance is complete, and may commit meanwhile.
	return resp.ErrorCode == 0 || resp.ErrorCode == kerr.RebalanceInProgress.Code
}
