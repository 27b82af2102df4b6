package member

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file asks for a longer transaction timeout if a commit cannot be written in time. The results of one window
// cannot be divided between commits, so without it each new membership of the group would fail in the same way.
//
// The timeout is short at first, because a transaction that a dead worker leaves open holds up the worker's successor
// and the consumers of the sink until it times out.
//
// For example, with a timeout of 30 s, a transaction fails after 35 s, and brokers were still accepting its records
// after 28 s. If that happens twice without a commit in between, the next membership asks for 60 s. If brokers had
// accepted the last records after 2 s, the timeout would stay, since something else was holding the transaction up.

// longestTransaction is the longest timeout that brokers allow by default (transaction.max.timeout.ms).
const longestTransaction = 15 * time.Minute

// slowWriteAdvice ends the warnings for the cases in which the timeout cannot grow any further.
const slowWriteAdvice = "Give the worker more CPU or a larger quota, or reduce the number of groups in a window."

// errOverrun ends a membership when the timeout has grown, since a client keeps the timeout that it began with.
var errOverrun = errors.New("a transaction has timed out")

// overrun holds the timeout of a pipeline's transactions, over all its memberships. Only the worker's goroutine uses
// it, except for lastWriteAt.
type overrun struct {
	problems         *problems.Board
	timeout          time.Duration // of the current membership, or of the next one if it has just grown
	accepted         time.Duration // the last timeout that brokers have accepted; 0 if there is none yet
	slowTransactions int           // how many transactions were too slow since the last commit
	beganAt          time.Time     // when the current transaction began

	// lastWriteAt is when brokers last accepted a batch of records, in any transaction, or nil if they never have. kgo's
	// goroutines store it, and the worker's loads it.
	lastWriteAt atomic.Pointer[time.Time]
}

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten. We follow single batches because the end of a flush
// would say too little: all results can be in one flush, which then never succeeds.
func (o *overrun) OnProduceBatchWritten(kgo.BrokerMetadata, string, int32, kgo.ProduceBatchMetrics) {
	o.lastWriteAt.Store(new(time.Now()))
}

// ended notes the outcome of a transaction, and reports whether the timeout has grown because of it.
//
// The timeout doubles once two transactions have timed out while brokers were accepting their records. A frozen process
// or a broker that is down also makes transactions time out, but more time would not help with those. If the timeout
// has grown, the caller ends the membership with errOverrun.
func (o *overrun) ended(committed bool, now time.Time) (timeoutGrew bool) {
	lastWriteAt := o.lastWriteAt.Load()
	if committed {
		o.slowTransactions = 0
		return false
	}
	timedOut := now.Sub(o.beganAt) >= o.timeout
	wroteInSecondHalf := lastWriteAt != nil && lastWriteAt.Sub(o.beganAt) >= o.timeout/2
	if !timedOut || !wroteInSecondHalf {
		return false
	}

	o.slowTransactions++
	if o.slowTransactions < 2 {
		return false
	}
	if o.timeout >= longestTransaction {
		o.problems.Observe(finding.Problem(finding.TransactionsSlow,
			"The results of a window cannot be written within %s, which is the longest transaction timeout. The "+
				"pipeline keeps retrying, but makes no progress.", words.Duration(o.timeout)).
			Do(slowWriteAdvice).With("timeout", o.timeout))
		return false
	}
	o.timeout = min(2*o.timeout, longestTransaction)
	o.problems.Mention(finding.New(finding.TransactionsSlow,
		"Writing the results of a window has timed out repeatedly, so the worker is asking for longer "+
			"transactions, with a timeout of %s.", words.Duration(o.timeout)).
		With("timeout", o.timeout))
	return true
}

// noteAnswer notes how brokers have answered a new membership's request for a producer id, which names the timeout. If
// they refuse a timeout that has grown, the next membership goes back to the last one that they accepted.
func (o *overrun) noteAnswer(err error) {
	if err == nil {
		o.accepted = o.timeout
		return
	}
	hasGrown := 0 < o.accepted && o.accepted < o.timeout
	if hasGrown && errors.Is(err, kerr.InvalidTransactionTimeout) {
		o.problems.Observe(finding.Problem(finding.TransactionsSlow,
			"The results of a window cannot be written within %s, and the brokers refuse longer transactions. "+
				"The pipeline keeps retrying.", words.Duration(o.accepted)).
			Do("%s Alternatively, raise transaction.max.timeout.ms on the brokers to at least %d.",
				slowWriteAdvice, o.timeout.Milliseconds()).
			With("timeout", o.timeout))
		o.timeout = o.accepted
	}
}
