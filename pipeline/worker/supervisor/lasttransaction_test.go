package supervisor_test

import (
	"math"
	"sync/atomic"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A transaction begins once the one before it is complete, or once it turns out
// that the broker does not tell.
func TestAwaitLastTransaction(t *testing.T) {
	for name, c := range map[string]struct {
		state string
		err   *kerr.Error
		times int64 // how often the broker gives this answer
		least int64 // requests
		most  int64
	}{
		"complete":         {state: "CompleteCommit", times: math.MaxInt64, least: 1, most: 50},
		"still under way":  {state: "PrepareCommit", times: 5, least: 6, most: 50},
		"for ever":         {state: "PrepareAbort", times: math.MaxInt64, least: 10, most: math.MaxInt64},
		"no permission":    {err: kerr.TransactionalIDAuthorizationFailed, times: math.MaxInt64, least: 1, most: 1},
		"none of the name": {err: kerr.TransactionalIDNotFound, times: math.MaxInt64, least: 1, most: 1},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 24, world.TwoTopics())
			w.FeedAll(100, world.Sources...)
			var asked atomic.Int64
			w.Fake.ControlKey(int16(kmsg.DescribeTransactions), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
				w.Fake.KeepControl()
				if asked.Add(1) > c.times {
					return nil, nil, false
				}
				req := kreq.(*kmsg.DescribeTransactionsRequest)
				resp := req.ResponseKind().(*kmsg.DescribeTransactionsResponse)
				s := kmsg.NewDescribeTransactionsResponseTransactionState()
				s.TransactionalID, s.State = req.TransactionalIDs[0], c.state
				if c.err != nil {
					s.ErrorCode = c.err.Code
				}
				resp.TransactionStates = append(resp.TransactionStates, s)
				return resp, nil, true
			})
			if _, err := program.UntilEnd(w, nil); err != nil {
				t.Fatal(err)
			}
			w.Check(w.Results(w.Topics()...), math.MaxInt64)
			if n := asked.Load(); n < c.least || n > c.most {
				t.Errorf("asked %d times, want %d to %d", n, c.least, c.most)
			}
		}))
	}
}
