package member

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file keeps a transaction from beginning before the broker has completed the previous one.
//
// The broker answers that a transaction has ended before it has written the end marker to each partition. Until it has,
// it refuses the records of the next transaction, after trying by itself for up to 100 ms. The client then looks for
// other leaders before it tries again. Asking whether the transaction is complete is much faster, at about 1 ms.
//
// Completion usually takes a few milliseconds. But it takes seconds if a hundred partitions are new, and get their
// first index entries through it. So we ask in the background, and the worker goes on aggregating meanwhile.

// lastTransaction follows the transaction that has ended last. Only the worker's goroutine calls its methods.
type lastTransaction struct {
	// complete is closed when the transaction is complete, or when we have given up asking. It is nil before the first
	// transaction has ended. Only the worker's goroutine uses the field.
	complete chan struct{}
	// cannotAsk is set once the broker has turned out to be too old to tell, or denies us the answer.
	//
	// It needs no lock. The goroutine that asks writes it, and then closes complete. The worker reads it only when the
	// next transaction ends, and it has called await before it began that transaction.
	cannotAsk bool
}

// watch is called when a transaction has ended. It starts a goroutine that asks whether the transaction is complete,
// for at most half of the time that a request may take.
//
// That is 5 s or less. The limit is needed because the next transaction waits for the answer. Giving up is safe: at
// worst, the broker refuses that transaction's records at first, and the client sends them again.
func (t *lastTransaction) watch(m *Membership) {
	if t.cannotAsk {
		return // complete stays closed, so nobody waits.
	}
	complete := make(chan struct{})
	t.complete = complete
	m.spawn(func() {
		defer close(complete)
		ctx, cancel := context.WithTimeout(m.ctx, m.Timing.Request()/2)
		defer cancel()
		t.cannotAsk = m.awaitCompletion(ctx)
	})
}

// busy reports whether await would have to wait.
func (t *lastTransaction) busy() bool {
	if t.complete == nil {
		return false
	}
	select {
	case <-t.complete:
		return false
	default:
		return true
	}
}

// await waits until the transaction is complete, or until we have given up asking.
func (t *lastTransaction) await() {
	if t.complete != nil {
		<-t.complete
	}
}

// awaitCompletion asks for the state of the last transaction until that is complete, a request fails, or ctx ends. It
// returns true if a request has failed for a lasting reason, so that there is no use in asking after later transactions.
func (m *Membership) awaitCompletion(ctx context.Context) (cannotAsk bool) {
	backoff := connect.Backoff{Least: 5 * time.Millisecond, Most: 20 * time.Millisecond}
	for ctx.Err() == nil {
		backoff.Sleep(ctx)
		last, err := m.describeTransaction(ctx, m.Instance)
		if err != nil && ctx.Err() == nil {
			mayPass := kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
			if !mayPass {
				return true
			}
		}
		writingMarkers := last.State == "PrepareCommit" || last.State == "PrepareAbort"
		if !writingMarkers {
			break
		}
	}
	return false
}

// describeTransaction returns what the coordinator knows about the last transaction of an instance in our group.
func (m *Membership) describeTransaction(
	ctx context.Context, instance string,
) (last kmsg.DescribeTransactionsResponseTransactionState, err error) {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{m.transactionalIDOf(instance)}
	resp, err := req.RequestWith(ctx, m.tx.Client())
	if err != nil || len(resp.TransactionStates) == 0 {
		return last, err
	}
	last = resp.TransactionStates[0]
	return last, kerr.ErrorForCode(last.ErrorCode)
}
