package supervisor_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// eventHubsRequest is the size of the largest request that Azure Event Hubs accepts.
const eventHubsRequest = 1_046_528

// gateway imitates a distant service that takes no compressed records, and closes the connection for a large request.
type gateway struct {
	limit    atomic.Int64 // in bytes
	closings atomic.Int64
}

func newGateway(limit int64) *gateway {
	g := &gateway{}
	g.limit.Store(limit)
	return g
}

func (g *gateway) options(t *testing.T) []kgo.Opt {
	n := world.NetworkOf(t)
	return append(n.ClientOptions(), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.Dialer(func(ctx context.Context, kind, address string) (net.Conn, error) {
			conn, err := n.DialContext(ctx, kind, address)
			if err != nil {
				return nil, err
			}
			return gatewayConn{conn, g}, nil
		}))
}

// inFront returns the flag that makes a worker connect through the gateway.
func (g *gateway) inFront(t *testing.T) func(*kafka.Config) {
	return func(c *kafka.Config) {
		c.Options = g.options(t)
		c.Timing.Transaction = 30 * time.Second
	}
}

type gatewayConn struct {
	net.Conn
	*gateway
}

// Write gets one whole request from kgo. A large one takes a while, so that records pile up behind it.
func (c gatewayConn) Write(request []byte) (int, error) {
	if int64(len(request)) > c.limit.Load() {
		c.closings.Add(1)
		c.Close()
		return len(request), nil
	}
	if len(request) > 10_000 {
		time.Sleep(50 * time.Millisecond)
	}
	return c.Conn.Write(request)
}

const bySensor = `pipelines: {p: {source: {topics: in, format: json}, window: 1m, group_by: id, max_groups: 100000, idle: off,
  min_sample_size: 1, operations: sum, %s sink: {topic: out, partitions: 8%s}}}`

// putSensors writes a record for each of some groups, whose names have a length.
func putSensors(w *world.World, groups, length int, at time.Time) {
	w.T.Helper()
	records := make([]*kgo.Record, groups)
	for i := range records {
		records[i] = &kgo.Record{Topic: "in", Timestamp: at, Value: fmt.Appendf(nil, `{"id":"s%s%d","x":1}`, strings.Repeat("0", length), i)}
	}
	if err := w.Client.ProduceSync(w.T.Context(), records...).FirstErr(); err != nil {
		w.T.Fatal(err)
	}
}

func TestManyGroupsFitSmallRequests(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"in": 1})
		putSensors(w, 60_000, 150, world.Epoch)
		putSensors(w, 1, 0, world.Epoch.Add(time.Hour))
		g := newGateway(eventHubsRequest)
		program.MustRun(w, fmt.Sprintf(bySensor, "", ""), g.inFront(t), program.KeepOpen)
		if n := len(w.InOrder("out")); n != 60_000 || g.closings.Load() > 0 {
			t.Errorf("%d results, and %d connections were closed", n, g.closings.Load())
		}
	})
}

func TestRevisionsAndBackfillsFitSmallRequests(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const groups = 300
		at := time.Now().Add(-2 * time.Hour)
		w := world.New(t, 1, map[string]int32{"in": 1})
		g := newGateway(eventHubsRequest)
		text := fmt.Sprintf(bySensor, "updates: {revise: 1d},", "")
		putSensors(w, groups, 5000, at)
		putSensors(w, 1, 0, at.Add(time.Hour))
		program.MustRun(w, text, g.inFront(t), program.KeepOpen)
		putSensors(w, groups, 5000, at)
		program.MustRun(w, text, g.inFront(t), program.KeepOpen)
		if n := len(w.InOrder("out-updates")); n != 2*groups {
			t.Errorf("the updates topic has %d results, want a final and a revised one for each of %d groups", n, groups)
		}
		request := backfill.Request{From: at.Add(-time.Hour), To: at.Add(time.Minute), Mode: backfill.Overwrite}
		report, log, err := program.Backfill(w, text, request, g.inFront(t))
		if err != nil || report.Written != groups || g.closings.Load() > 0 {
			t.Errorf("the backfill wrote %d results, %d connections were closed: %v\n%s", report.Written, g.closings.Load(), err, log)
		}
	})
}

func TestResultLargerThanASmallRequest(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"in": 1})
		var fields []string
		for i := range 500 {
			fields = append(fields, fmt.Sprintf(`"f%0500d":1`, i))
		}
		w.PutTexts("in", 0, world.Epoch, "{"+strings.Join(fields, ",")+"}")
		log := program.MustRun(w, `pipelines: {p: {source: {topics: in, format: json}, window: 1m, min_sample_size: 1,
  operations: [min, max, sum, mean, median], sink: {topic: out, config: {max.message.bytes: 4000000}}}}`, func(c *kafka.Config) { c.CloseOpen = true })
		got := w.InOrder("out")
		if len(got) != 1 || len(got[0].Value) < eventHubsRequest || strings.Contains(log, "rejoining its consumer group after an error") {
			t.Errorf("%d results:\n%.2000s", len(got), log)
		}
	})
}

func TestClosedConnectionsAreNamedAsTheCause(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"in": 1})
		putSensors(w, 200, 1000, world.Epoch)
		putSensors(w, 1, 0, world.Epoch.Add(time.Hour))
		g := newGateway(20_000)
		log, stop := program.Start(w, testkit.Parsed(t, fmt.Sprintf(bySensor, "", ", format: json")), g.options(t)...)
		defer stop()
		w.Await("the cause is logged", func() bool { return log.Count("keeps closing the connection") > 0 })

		// By the time that a request gets through, the transaction has timed out.
		w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidProducerEpoch, Count: 1})
		g.limit.Store(eventHubsRequest)
		w.Await("the results are written", func() bool { return len(w.InOrder("out")) == 200 })
		if log.Count("a transaction has timed out, because broker") == 0 || strings.Contains(strings.ToLower(log.String()), "epoch") {
			t.Errorf("the log does not name the cause alone:\n%s", log)
		}
	})
}
