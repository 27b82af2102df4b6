package supervisor_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These tests count what a hosted Kafka bills, with the default timing. "trials costs --only traffic-*" does the same
// on a real Kafka.

// trafficMeter is a hook of all clients of a worker.
type trafficMeter struct {
	mu sync.Mutex
	trafficCounts
}

type trafficCounts struct {
	connections       int       // those that are open
	requests, fetches int       // since the start
	wroteAt           time.Time // when a result was last written
}

func (c *trafficMeter) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

func (c *trafficMeter) read() (counts trafficCounts) {
	c.update(func() { counts = c.trafficCounts })
	return counts
}

func (c *trafficMeter) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		c.update(func() { c.connections++ })
	}
}

func (c *trafficMeter) OnBrokerDisconnect(kgo.BrokerMetadata, net.Conn) {
	c.update(func() { c.connections-- })
}

func (c *trafficMeter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	c.update(func() {
		c.requests++
		switch kmsg.Key(key) {
		case kmsg.Fetch:
			c.fetches++
		case kmsg.Produce:
			c.wroteAt = time.Now()
		}
	})
}

// runMetered runs plans until the test ends.
func runMetered(w *world.World, plans ...*planner.Plan) *trafficMeter {
	meter := &trafficMeter{}
	cfg := program.Config(w, "only")
	cfg.Timing = member.Timing{}
	cfg.Options = append(cfg.Options, kgo.WithHooks(meter))
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		_, err := kafka.Run(ctx, cfg, plans)
		done <- err
	}()
	w.T.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			w.T.Error(err)
		}
	})
	return meter
}

// minutePlan returns a plan for one topic, with windows of a minute and the default grace and idle.
func minutePlan(w *world.World, topic string, changes ...func(*spec.Pipeline)) *planner.Plan {
	return w.Plan(func(p *spec.Pipeline) {
		p.Name, p.Sources[0].Topics, p.Sink.Partitions = topic, []string{topic}, 1
		p.Window, p.Idle = spec.Window{Size: time.Minute, Advance: time.Minute, Grace: time.Second}, 10*time.Second
		for _, change := range changes {
			change(p)
		}
	})
}

// writeAged writes a record that is some time old to each of the partitions.
func writeAged(w *world.World, age time.Duration, ids ...stream.Partition) {
	at := time.Now().Add(-age)
	var records []*kgo.Record
	for _, id := range ids {
		records = append(records, &kgo.Record{Topic: id.Topic, Partition: id.ID, Timestamp: at, Value: w.ValueOf(id.Topic, at.UnixMilli(), 1)})
	}
	if err := w.Client.ProduceSync(context.Background(), records...).FirstErr(); err != nil {
		w.T.Fatal(err)
	}
}

// writeFor does so ten times a second.
func writeFor(w *world.World, d, age time.Duration, ids ...stream.Partition) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(100*time.Millisecond, time.Until(end))) {
		writeAged(w, age, ids...)
	}
}

// bill is what small pipelines cost in a minute.
type bill struct {
	perSecond   float64       // requests
	connections int           // in the middle of a window
	delay       time.Duration // from the end of a window to the last of its results
}

// billOf measures n pipelines with an idle timeout. Their records have an age, and end 5 s before the window if
// fallSilent is set.
func billOf(t *testing.T, n int, idle, age time.Duration, fallSilent bool) (b bill) {
	t.Run(fmt.Sprint(n, " with idle ", idle), func(t *testing.T) {
		world.Beside.Store(t, true) // The caller waits for the bill.
		world.InVirtualTime(t, func(t *testing.T) {
			topics := map[string]int32{}
			var ids []stream.Partition
			for i := range n {
				ids = append(ids, stream.Partition{Topic: fmt.Sprint("src-", i)})
				topics[ids[i].Topic] = 1
			}
			w := world.New(t, 1, topics)
			var plans []*planner.Plan
			for _, id := range ids {
				plans = append(plans, minutePlan(w, id.Topic, func(p *spec.Pipeline) { p.Idle = idle }))
			}
			windowEnd := time.Now().Add(time.Minute)
			time.Sleep(time.Second + age)
			meter := runMetered(w, plans...)
			writeFor(w, time.Until(windowEnd)-35*time.Second, age, ids...)

			before := meter.read()
			writeFor(w, 30*time.Second, age, ids...)
			if fallSilent {
				time.Sleep(35 * time.Second)
			} else {
				writeFor(w, 35*time.Second, age, ids...)
			}
			after := meter.read()
			b = bill{float64(after.requests-before.requests) / 65, after.connections, after.wroteAt.Sub(windowEnd)}
			if results := w.Results(w.Topics()...); len(results) != n {
				t.Errorf("got %d results, want %d", len(results), n)
			}
		})
	})
	return b
}

func TestTrafficOfTenSmallPipelines(t *testing.T) {
	world.RunBeside(t)
	f := func(what string, age time.Duration, fallSilent bool) {
		t.Helper()
		// An idle timeout that is just below the default keeps a pipeline from relaxing, and changes nothing else.
		prompt := billOf(t, 1, 10*time.Second-time.Millisecond, age, fallSilent)
		ten := billOf(t, 10, 10*time.Second, age, fallSilent)
		t.Logf("%s: one prompt pipeline %+v, ten relaxed ones %+v", what, prompt, ten)
		if ten.perSecond > 40 || 10*prompt.perSecond < 60 {
			t.Errorf("%s: ten pipelines send %.1f requests a second, and a prompt one %.1f", what, ten.perSecond, prompt.perSecond)
		}
		if ten.delay > prompt.delay+time.Second || prompt.delay < time.Second {
			t.Errorf("%s: results come after %v, and those of a prompt pipeline after %v", what, ten.delay, prompt.delay)
		}
		// Each pipeline fetches from one of the two brokers, and may have a coordinator on both. One client is shared.
		if ten.connections > 10*3+2 {
			t.Errorf("%s: %d connections are open", what, ten.connections)
		}
	}
	f("busy", 0, false)
	f("slow producers", 700*time.Millisecond, false)
	f("falling silent", 0, true)
}

// Both stages of a chain fetch as often as pipelines with short windows do.
func TestStagesAreNotRelaxed(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"src-a": 1, "src-a-aggregated": 1})
		delete(w.IDs, "src-a-aggregated")
		meter := runMetered(w, minutePlan(w, "src-a"), minutePlan(w, "src-a-aggregated"))
		writeFor(w, 20*time.Second, 0, stream.Partition{Topic: "src-a"})
		before := meter.read()
		writeFor(w, 10*time.Second, 0, stream.Partition{Topic: "src-a"})
		if fetches := meter.read().fetches - before.fetches; fetches < 80 {
			t.Errorf("%d fetches in 10 s", fetches)
		}
	})
}

// An idle partition gets a record just before a window ends, while a busy topic makes the fetches from its broker wait.
// A record on the other broker then closes the window at once.
func TestRelaxedPipelineCountsRecordOfIdlePartition(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"src-a": 2, "src-b": 1})
		active, idle, busy := stream.Partition{Topic: "src-a"}, stream.Partition{Topic: "src-a", ID: 1}, stream.Partition{Topic: "src-b"}
		for id, broker := range map[stream.Partition]int32{active: 0, idle: 1, busy: 1} {
			if err := w.Fake.MoveTopicPartition(id.Topic, id.ID, broker); err != nil {
				t.Fatal(err)
			}
		}
		// Windows of 61 s end at different moments of a turn.
		const size, windows = 61 * time.Second, 3
		time.Sleep(size - time.Duration(time.Now().UnixNano())%size)
		runMetered(w, minutePlan(w, "src-*", func(p *spec.Pipeline) {
			p.Name, p.Window = "t", spec.Window{Size: size, Advance: size}
		}))
		for range windows {
			for range 10 {
				writeAged(w, 0, active)
				writeFor(w, 6*time.Second, 0, busy)
			}
			writeFor(w, 990*time.Millisecond, 0, busy)
			writeAged(w, 0, idle)
			time.Sleep(10 * time.Millisecond)
		}
		writeAged(w, 0, active)
		writeFor(w, 15*time.Second, 0, busy) // The last window waits until that partition is idle again.

		var counts []string
		for _, r := range w.Results("src-a-aggregated") {
			counts = append(counts, fmt.Sprint(r.Count))
		}
		if got := strings.Join(counts, " "); got != "11 11 11" {
			t.Errorf("the windows have %s records, want 11 in each of three", got)
		}
	})
}
