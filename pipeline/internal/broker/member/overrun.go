package member

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file asks for longer transactions if a commit cannot be written in time. The results of one window
// cannot be divided, so each new membership would fail in the same way. Transactions are short at first,
// since one that a dead worker leaves open holds up its successor and the consumers of the sink.

// longestTransaction is what brokers allow by default.
const longestTransaction = 15 * time.Minute

// errOverrun ends a membership, since a client keeps the timeout that it began with.
var errOverrun = errors.New("a transaction has timed out")

// overrun has the timeout of a pipeline's transactions. Only the worker's goroutine uses it, except for wrote.
type overrun struct {
	log              *slog.Logger
	timeout          time.Duration // of the next membership
	accepted         time.Duration // the last one that brokers took; 0: none yet
	slowTransactions int           // transactions that were too slow since the last commit

	beganAt     time.Time                 // when the transaction began
	lastWriteAt atomic.Pointer[time.Time] // when brokers last took records
}

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten. The end of a portion would say too little:
// all results can be in one, which then never succeeds.
func (o *overrun) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	o.lastWriteAt.Store(new(time.Now()))
}

// ended notes the outcome of a transaction, and reports whether the timeout has grown. That takes two that
// timed out while brokers were taking their records: a frozen process, or a broker that is down, needs no more time.
func (o *overrun) ended(committed bool, now time.Time) bool {
	if committed {
		o.slowTransactions = 0
	}
	if wrote := o.lastWriteAt.Load(); committed || now.Sub(o.beganAt) < o.timeout || wrote == nil || wrote.Sub(o.beganAt) < o.timeout/2 {
		return false
	}
	if o.slowTransactions++; o.slowTransactions < 2 {
		return false
	}
	if o.timeout >= longestTransaction {
		o.log.Warn("the results of a window take too long to write, even for the longest transaction: "+slowWriteAdvice, "timeout", o.timeout)
		return false
	}
	o.timeout = min(2*o.timeout, longestTransaction)
	o.log.Warn("the results of a window take longer to write than a transaction may: asking for longer transactions", "timeout", o.timeout)
	return true
}

const slowWriteAdvice = "give the worker more CPU or a larger quota, or the window fewer groups"

// noteAnswer notes how brokers have answered a membership's request for the timeout.
func (o *overrun) noteAnswer(err error) {
	switch {
	case err == nil:
		o.accepted = o.timeout
	case errors.Is(err, kerr.InvalidTransactionTimeout) && 0 < o.accepted && o.accepted < o.timeout:
		o.log.Warn("brokers refuse longer transactions: raise their transaction.max.timeout.ms, or "+slowWriteAdvice, "timeout", o.timeout)
		o.timeout = o.accepted
	}
}
