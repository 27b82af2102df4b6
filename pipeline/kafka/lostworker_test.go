package kafka

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeCommitsAsKafka makes the fake describe a transactional id as CompleteCommit from a commit until the id is
// initialized again. By itself, the fake calls every id Empty that has no open transaction.
func (w *world) describeCommitsAsKafka() {
	committed := map[string]*kmsg.EndTxnRequest{} // The fake runs one control function at a time.
	w.fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		switch req := req.(type) {
		case *kmsg.EndTxnRequest:
			committed[req.TransactionalID] = req
		case *kmsg.InitProducerIDRequest:
			if req.TransactionalID != nil {
				delete(committed, *req.TransactionalID)
			}
		case *kmsg.DescribeTransactionsRequest:
			end := committed[req.TransactionalIDs[0]]
			if end == nil || !end.Commit {
				break
			}
			state := kmsg.DescribeTransactionsResponseTransactionState{
				TransactionalID: end.TransactionalID, State: "CompleteCommit", TimeoutMillis: 30_000,
				ProducerID: end.ProducerID, ProducerEpoch: end.ProducerEpoch,
			}
			if end.Version >= 5 { // Under transaction.version=2, each transaction ends with a new epoch.
				state.ProducerEpoch++
			}
			resp := req.ResponseKind().(*kmsg.DescribeTransactionsResponse)
			resp.TransactionStates = append(resp.TransactionStates, state)
			return resp, nil, true
		}
		return nil, nil, false
	})
}

// severable is a connection on which nothing reaches the brokers once its process is dead.
type severable struct {
	net.Conn
	dead *atomic.Bool
}

func (c severable) Write(b []byte) (int, error) {
	if c.dead.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// launchBusy starts a worker with the default timing, and feeds the topics until it has committed results.
func (w *world) launchBusy(instance string, plan *planner.Plan, options ...kgo.Opt) *process {
	p := w.launch(func(c *Config) {
		c.Instance = instance
		c.Timing = Timing{}
		c.Options = append(c.Options, options...)
	}, plan)
	w.feedForSeconds(15)
	if p.state("t").Results == 0 {
		w.t.Errorf("worker %s has no results", instance)
	}
	return p
}

func (w *world) feedForSeconds(n int) {
	for range n {
		w.feedAll(30, sources...)
		time.Sleep(time.Second)
	}
}

func TestKilledWorkerIsNamedUntilItIsBack(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, twoTopics())
		w.describeCommitsAsKafka()
		var dead atomic.Bool
		dial := func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := networkOf(t).DialContext(ctx, network, host)
			return severable{conn, &dead}, err
		}
		killed := w.launchBusy("one", w.plan(nil), kgo.Dialer(dial))
		survivor := w.launchBusy("two", w.plan(nil))

		dead.Store(true)
		killed.cancel()
		w.feedForSeconds(15)
		got := survivor.state("t").Problems
		if len(got) != 1 || got[0].Code != finding.WorkerLost || !strings.HasPrefix(got[0].Examples[0].Message, "Worker one ") {
			t.Errorf("after the kill, the problems are %+v", got)
		}
		_ = killed.stop()

		back := w.launchBusy("one", w.plan(nil))
		if got := survivor.state("t").Problems; len(got) > 0 {
			t.Errorf("after the restart, the problems are %+v", got)
		}
		_ = back.stop()
		_ = survivor.stop()
	})
}

func TestCleanShutdownsAndDeploysAreNoProblem(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, twoTopics())
		w.describeCommitsAsKafka()
		stopHealthy := func(p *process) {
			t.Helper()
			if got := p.state("t").Problems; len(got) > 0 || p.log.count(string(finding.WorkerLost)) > 0 {
				t.Errorf("a healthy worker has the problems %+v, or has logged a lost worker", got)
			}
			if err := p.stop(); err != nil {
				t.Error(err)
			}
		}
		one := w.launchBusy("one", w.plan(nil))
		two := w.launchBusy("two", w.plan(nil))
		stopHealthy(one)
		w.feedForSeconds(15)

		next := w.launchBusy("three", w.plan(func(p *spec.Pipeline) { p.MaxFuture = time.Hour }))
		stopHealthy(two)
		w.feedForSeconds(15)
		stopHealthy(next)
		if n := next.log.count("taking over from another version"); n != 1 {
			t.Errorf("the takeover of two topics has %d lines, want 1", n)
		}
	})
}
