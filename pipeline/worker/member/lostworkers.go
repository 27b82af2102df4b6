package member

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file notices workers that were killed or frozen. It only reports them, and no guarantee depends on it.
//
// Kafka does not tell a group whether a member has left or has timed out. So a worker signs off before it leaves: it
// initializes its transactional id once more, which changes the state of that id from CompleteCommit to Empty.
//
//  1. In each rebalance, the leader sends all members the roster, such as [a b c].
//  2. The next roster is [a], so a asks for the state of the transactional ids of b and c.
//  3. That of b is Empty, so b has shut down cleanly. That of c is CompleteCommit or Ongoing, so c is reported.
//
// In doubt, nothing is reported. That covers a worker that has committed nothing or whose last transaction was aborted,
// and brokers before Kafka 3.0, which cannot describe transactions.

// maxRoster is the size of the largest roster that is sent. Every member gets a copy, and brokers limit the total.
const maxRoster = 64

// signOffLimit is how long signing off may delay the end of a membership.
const signOffLimit = 3 * time.Second

// signsOff reports whether this worker signs off. Runs that end by themselves do not, and are never reported.
func (p *Pipeline) signsOff() bool { return !p.UntilEnd && p.Backfill == nil }

// signOff shows the other workers that this one leaves on purpose. Close calls it after the background goroutines have
// ended, and before it leaves the group.
func (m *Membership) signOff() error {
	hasTransacted := m.lastTransaction.complete != nil // Otherwise the state is still Empty.
	if !m.signsOff() || !hasTransacted {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(m.ctx), min(signOffLimit, m.Timing.Request()/2))
	defer cancel()
	m.awaitCompletion(ctx)
	last, err := m.describeTransaction(ctx, m.Instance)
	if err != nil || last.State != "CompleteCommit" {
		return err
	}
	id, epoch, err := m.tx.Client().ProducerID(ctx)
	if err != nil {
		return err
	}
	if id != last.ProducerID || epoch != last.ProducerEpoch {
		return nil // A successor with our instance name has the transactional id, and must not be fenced.
	}

	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = new(m.transactionalID())
	req.TransactionTimeoutMillis = last.TimeoutMillis
	req.ProducerID = id
	req.ProducerEpoch = epoch
	resp, err := req.RequestWith(ctx, m.tx.Client())
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// roster carries the latest roster from kgo's goroutine to watchWorkers.
type roster struct {
	changed chan struct{} // holds one signal

	mu       sync.Mutex // guards present and departed
	present  []string
	departed []string // the instances that have left the roster, and were not checked yet
}

// update notes the roster of a rebalance, which is empty if the leader has sent none.
func (r *roster) update(instances []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, instance := range r.present {
		if len(instances) > 0 && !slices.Contains(instances, instance) {
			r.departed = append(r.departed, instance)
		}
	}
	r.present = instances
	signal(r.changed)
}

func (r *roster) has(instance string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.present, instance)
}

func (r *roster) takeDeparted() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	departed := r.departed
	r.departed = nil
	return departed
}

// watchWorkers runs in the background until the membership ends. It reports the workers that have left the roster
// without signing off, and clears that problem when all of them are back.
func (m *Membership) watchWorkers() {
	for {
		select {
		case <-m.roster.changed:
		case <-m.ctx.Done():
			return
		}
		var found []finding.Finding
		for _, instance := range m.roster.takeDeparted() {
			if m.wasStillWorking(instance) && !m.roster.has(instance) {
				m.lostWorkers[instance] = time.Now()
				found = append(found, m.workerLost(instance))
			}
		}
		m.Problems.Observe(found...)

		maps.DeleteFunc(m.lostWorkers, func(instance string, lostAt time.Time) bool {
			return m.roster.has(instance) || time.Since(lostAt) >= problems.Linger
		})
		if len(m.lostWorkers) == 0 {
			m.Problems.Clear(finding.WorkerLost)
		}
	}
}

// wasStillWorking reports whether the brokers confirm that an instance has not signed off after its last transaction.
func (m *Membership) wasStillWorking(instance string) bool {
	ctx, cancel := context.WithTimeout(m.ctx, m.Timing.Request())
	defer cancel()
	last, err := m.describeTransaction(ctx, instance)
	return err == nil && (last.State == "CompleteCommit" || last.State == "Ongoing")
}

func (m *Membership) workerLost(instance string) finding.Finding {
	return finding.Problem(finding.WorkerLost,
		"Worker %s has disappeared from consumer group %s without a clean shutdown. It was probably killed, "+
			"frozen or cut off from the brokers. The remaining workers take over its partitions, and no records "+
			"are lost.",
		instance, m.Group).
		In("worker "+instance).
		Do("Check that worker's log and exit status, for example for an out-of-memory kill, and start it again.").
		With("instance", instance)
}
