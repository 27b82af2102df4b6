package supervisor_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeCommitsAsKafka makes the fake describe a transactional id as CompleteCommit from a commit until the id is
// initialized again. By itself, the fake calls every id Empty that has no open transaction.
func describeCommitsAsKafka(w *world.World) {
	committed := map[string]*kmsg.EndTxnRequest{} // The fake runs one control function at a time.
	w.Fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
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
func launchBusy(w *world.World, instance string, plan *planner.Plan, options ...kgo.Opt) *program.Process {
	p := program.Launch(w, func(c *kafka.Config) {
		c.Instance = instance
		c.Timing = member.Timing{}
		c.Options = append(c.Options, options...)
	}, plan)
	feedForSeconds(w, 15)
	if p.State("t").Results == 0 {
		w.T.Errorf("worker %s has no results", instance)
	}
	return p
}

func feedForSeconds(w *world.World, n int) {
	for range n {
		w.FeedAll(30, world.Sources...)
		time.Sleep(time.Second)
	}
}

func TestKilledWorkerIsNamedUntilItIsBack(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, world.TwoTopics())
		describeCommitsAsKafka(w)
		var dead atomic.Bool
		dial := func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := world.NetworkOf(t).DialContext(ctx, network, host)
			return severable{conn, &dead}, err
		}
		killed := launchBusy(w, "one", w.Plan(nil), kgo.Dialer(dial))
		survivor := launchBusy(w, "two", w.Plan(nil))

		dead.Store(true)
		killed.Cancel()
		feedForSeconds(w, 15)
		got := survivor.State("t").Problems
		if len(got) != 1 || got[0].Code != finding.WorkerLost || !strings.HasPrefix(got[0].Examples[0].Message, "Worker one ") {
			t.Errorf("after the kill, the problems are %+v", got)
		}
		_ = killed.Stop()

		back := launchBusy(w, "one", w.Plan(nil))
		if got := survivor.State("t").Problems; len(got) > 0 {
			t.Errorf("after the restart, the problems are %+v", got)
		}
		_ = back.Stop()
		_ = survivor.Stop()
	})
}

func TestCleanShutdownsAndDeploysAreNoProblem(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, world.TwoTopics())
		describeCommitsAsKafka(w)
		stopHealthy := func(p *program.Process) {
			t.Helper()
			if got := p.State("t").Problems; len(got) > 0 || p.Log.Count(string(finding.WorkerLost)) > 0 {
				t.Errorf("a healthy worker has the problems %+v, or has logged a lost worker", got)
			}
			if err := p.Stop(); err != nil {
				t.Error(err)
			}
		}
		one := launchBusy(w, "one", w.Plan(nil))
		two := launchBusy(w, "two", w.Plan(nil))
		stopHealthy(one)
		feedForSeconds(w, 15)

		next := launchBusy(w, "three", w.Plan(func(p *spec.Pipeline) { p.MaxFuture = time.Hour }))
		stopHealthy(two)
		feedForSeconds(w, 15)
		stopHealthy(next)
		if n := next.Log.Count("taking over from another version"); n != 1 {
			t.Errorf("the takeover of two topics has %d lines, want 1", n)
		}
	})
}
