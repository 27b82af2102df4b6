package member

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// lastTransaction is the transaction before the current one. The broker answers that it
// has ended before it has written the end to each partition. Until then, the broker
// refuses what is produced, after it has tried by itself for up to 100 ms. The client
// then looks for other leaders before it tries again. To ask whether the transaction is
// complete takes only a millisecond.
//
// Completion usually takes a few milliseconds. It takes seconds if a hundred partitions
// are new and get their first index entries by it. So the question is asked in the
// background, and the worker continues.
type lastTransaction struct {
	complete  chan struct{} // closed when the transaction is complete, or nobody asks any more; nil: there was none
	cannotAsk bool          // the broker is too old to tell, or may not; owned by the goroutine that asks, until complete is closed
}

// watch begins to ask whether the transaction is complete, for at most half of the
// time of a request.
func (p *lastTransaction) watch(m *Membership) {
	if p.cannotAsk {
		return
	}
	complete := make(chan struct{})
	p.complete = complete
	m.spawn(func() {
		defer close(complete)
		ctx, cancel := context.WithTimeout(m.ctx, m.Timing.Request()/2)
		defer cancel()
		p.cannotAsk = m.awaitCompletion(ctx)
	})
}

// busy reports whether the transaction is not complete yet.
func (p *lastTransaction) busy() bool {
	if p.complete == nil {
		return false
	}
	select {
	case <-p.complete:
		return false
	default:
		return true
	}
}

// await waits until the transaction is complete, or until that cannot be found out.
func (p *lastTransaction) await() {
	if p.complete != nil {
		<-p.complete
	}
}

// awaitCompletion asks until the membership's last transaction is complete or ctx ends. mute
// reports that the broker does not tell.
func (m *Membership) awaitCompletion(ctx context.Context) (mute bool) {
	wait := connect.Backoff{Least: 5 * time.Millisecond, Most: 20 * time.Millisecond}
	for !mute && ctx.Err() == nil {
		wait.Sleep(ctx)
		state, err := m.transactionState(ctx)
		mute = err != nil && ctx.Err() == nil && !kerr.IsRetriable(err) && !kgo.IsRetryableBrokerErr(err)
		if state != "PrepareCommit" && state != "PrepareAbort" {
			break
		}
	}
	return mute
}

// transactionState returns the state of the membership's last transaction, as Kafka names it.
func (m *Membership) transactionState(ctx context.Context) (state string, err error) {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{m.transactionalID()}
	resp, err := req.RequestWith(ctx, m.tx.Client())
	if err != nil {
		return "", err
	}
	for _, t := range resp.TransactionStates {
		state, err = t.State, kerr.ErrorForCode(t.ErrorCode)
	}
	return state, err
}
