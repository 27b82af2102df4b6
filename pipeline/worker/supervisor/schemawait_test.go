package supervisor_test

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// This file tests that a topic which waits for a writer schema holds up no other, and loses nothing by waiting.

// waitingWorld has live records in two topics. The tests add records to src-a whose schemas the registry withholds.
type waitingWorld struct {
	*world.World
	pipeline *planner.Plan
	worker   *program.Process
	refusal  atomic.Int64 // the HTTP status of each request for a new id, or 0
	latency  atomic.Int64 // how long such a request takes
	// slowest is the longest time from the end of a window of src-b to its result.
	slowest atomic.Int64
	usual   time.Duration // that time before any topic has waited
}

// newWaitingWorld returns when a worker keeps up, and partition 1 of src-a has become idle.
func newWaitingWorld(t *testing.T) *waitingWorld {
	return newWaitingWorldWith(t, `pipelines: {p: {source: {topics: "src-*", fields: value0, where: '($key ?? "") != "no"'},
  window: {size: 1s, grace: 0s}, idle: 10s, operations: sum, min_sample_size: 1, start: earliest}}`)
}

// newWaitingWorldWith does the same with any spec.
func newWaitingWorldWith(t *testing.T, text string) *waitingWorld {
	w := &waitingWorld{World: world.New(t, 1, map[string]int32{"src-a": 2, "src-b": 1, "reports": 1})}
	registry := srfake.NewRegistry().Handler()
	w.Source = world.ServerFor(t, http.HandlerFunc(func(a http.ResponseWriter, q *http.Request) {
		id, _ := strconv.Atoi(strings.TrimPrefix(q.URL.Path, "/schemas/ids/"))
		if id > 2 { // The first two are the usual ones of the topics.
			time.Sleep(time.Duration(w.latency.Load()))
			if status := int(w.refusal.Load()); status != 0 {
				http.Error(a, fmt.Sprintf(`{"error_code":%d03}`, status), status)
				return
			}
		}
		registry.ServeHTTP(a, q)
	}))
	w.Describe("src-a")
	w.Describe("src-b")
	w.pipeline = testkit.Parsed(t, text)
	w.add(1, nil, w.usualValue("src-a"))
	w.worker = w.startWorker("first")
	w.live(15 * time.Second)
	w.timeResults()
	w.live(5 * time.Second)
	w.usual = time.Duration(w.slowest.Load())
	return w
}

func (w *waitingWorld) startWorker(instance string) *program.Process {
	return program.Launch(w.World, func(cfg *kafka.Config) {
		cfg.Timing = member.Timing{}
		cfg.Instance = instance
	}, w.pipeline)
}

func (w *waitingWorld) timeResults() {
	client, err := kgo.NewClient(append(world.NetworkOf(w.T).ClientOptions(), kgo.SeedBrokers(w.Fake.ListenAddrs()...),
		kgo.ConsumeTopics("src-b-aggregated"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))...)
	must(w.World, err)
	w.T.Cleanup(client.Close)
	go func() {
		for w.T.Context().Err() == nil {
			for _, result := range client.PollFetches(w.T.Context()).Records() {
				delay := time.Since(result.Timestamp) - time.Second/2 // The timestamp is the middle of the window.
				w.slowest.Store(max(w.slowest.Load(), int64(delay)))
			}
		}
	}()
}

// usualValue returns a record with the number 1.
func (w *waitingWorld) usualValue(topic string) []byte { return w.ValueOf(topic, 0, 1) }

// write sends records of the present.
func (w *waitingWorld) write(records ...*kgo.Record) {
	must(w.World, w.Client.ProduceSync(w.T.Context(), records...).FirstErr())
}

// good returns a record with the number 1, and expects it in the results.
func (w *waitingWorld) good(topic string, partition int32, key, value []byte) *kgo.Record {
	now := time.Now()
	k := world.Window{Sink: topic + "-aggregated", End: (now.UnixMilli()/world.SizeMS + 1) * world.SizeMS}
	w.Truth[k] = world.Sums{Count: w.Truth[k].Count + 1, Sum: w.Truth[k].Sum + 1}
	return &kgo.Record{Topic: topic, Partition: partition, Key: key, Value: value, Timestamp: now}
}

// add writes a record to src-a, between two usual ones of the same batch.
func (w *waitingWorld) add(partition int32, key, value []byte) {
	usual := w.usualValue("src-a")
	w.write(w.good("src-a", partition, nil, usual), w.good("src-a", partition, key, value), w.good("src-a", partition, nil, usual))
}

// live writes ten records a second to partition 0 of each topic.
func (w *waitingWorld) live(d time.Duration) {
	for range d / (100 * time.Millisecond) {
		w.write(w.good("src-a", 0, nil, w.usualValue("src-a")), w.good("src-b", 0, nil, w.usualValue("src-b")))
		time.Sleep(100 * time.Millisecond)
	}
}

// newAvroValue returns a record whose schema the worker has not seen.
func (w *waitingWorld) newAvroValue() []byte {
	return world.Framed(w.Subject("new-value", world.Record(`{"name":"value0","type":"double"}`)).ID, world.Double(1)...)
}

func (w *waitingWorld) wantWaiting(p *program.Process) {
	w.T.Helper()
	problem := activeProblem(p, finding.SchemaUnusable)
	if problem == nil || problem.Count != 1 || !strings.HasPrefix(problem.Examples[0].Message, "Topic src-a is waiting") {
		w.T.Errorf("the problems are %+v, want that src-a waits", p.State("p").Problems)
	}
}

func (w *waitingWorld) wantPunctual() {
	w.T.Helper()
	if slowest := time.Duration(w.slowest.Load()); w.usual == 0 || slowest > w.usual+time.Second {
		w.T.Errorf("a result of src-b has taken %v, and the usual delay is %v", slowest, w.usual)
	}
}

// wantExact stops the workers when the last window is written, and checks all results.
func (w *waitingWorld) wantExact(workers ...*program.Process) {
	w.T.Helper()
	time.Sleep(30 * time.Second)
	for _, p := range workers {
		if problem := activeProblem(p, finding.SchemaUnusable); problem != nil {
			w.T.Errorf("the problem stays: %+v", problem)
		}
		must(w.World, p.Stop())
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

func TestUnknownIDsDelayOnlyTheirTopic(t *testing.T) {
	// The 300 lookups take longer than the worker remembers that an id is unknown.
	for _, ids := range []int{1, 4, 300} {
		t.Run(fmt.Sprint(ids), world.Virtually(func(t *testing.T) {
			w := newWaitingWorld(t)
			w.latency.Store(int64(40 * time.Millisecond))
			var records []*kgo.Record
			for i := range ids {
				records = append(records, w.good("src-a", 0, nil, w.usualValue("src-a")), &kgo.Record{Topic: "src-a", Value: world.Framed(9000 + i)})
			}
			w.write(records...)
			w.live(3 * time.Second)
			w.wantWaiting(w.worker)
			w.live(time.Duration(25+ids/2) * time.Second)
			w.wantPunctual()
			if counts := accounts(w.worker.State("p")); counts.Bad != int64(ids) || counts.Late != 0 {
				t.Errorf("the counts are %+v, want %d bad records", counts, ids)
			}
			w.wantExact(w.worker)
		}))
	}
}

// Both partitions of src-a meet the new id, and one of them has been idle.
func TestSchemaComesDuringTheWait(t *testing.T) {
	type keyAndValue func(w *waitingWorld) (key, value []byte)
	avro := func(w *waitingWorld) (key, value []byte) { return nil, w.newAvroValue() }
	other := func(typ sr.SchemaType, schema string) keyAndValue {
		return func(w *waitingWorld) (key, value []byte) {
			return nil, []byte(w.Framed("new", typ, schema, `{"value0": 1}`)[0])
		}
	}
	for name, c := range map[string]struct {
		record  keyAndValue
		refusal int64
		wait    time.Duration
	}{
		"Avro":        {avro, http.StatusNotFound, 8 * time.Second},
		"outage":      {avro, http.StatusServiceUnavailable, 40 * time.Second},
		"Protobuf":    {other(sr.TypeProtobuf, world.ValueProto), http.StatusNotFound, 8 * time.Second},
		"JSON Schema": {other(sr.TypeJSON, `{"type":"object","properties":{"value0":{"type":"number"}}}`), http.StatusNotFound, 8 * time.Second},
		"key": {func(w *waitingWorld) (key, value []byte) {
			return append(format.AppendHeader(nil, int32(w.Subject("src-a-key", `"string"`).ID)), 2, 'k'), w.usualValue("src-a")
		}, http.StatusNotFound, 8 * time.Second},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := newWaitingWorld(t)
			key, value := c.record(w)
			w.refusal.Store(c.refusal)
			w.add(1, key, value)
			w.live(2 * time.Second)
			w.add(0, key, value)
			w.live(c.wait - 2*time.Second)
			w.wantWaiting(w.worker)
			w.refusal.Store(0)
			w.live(15 * time.Second)
			w.wantPunctual()
			w.wantExact(w.worker)
		}))
	}
}

// The worker asks for the end of an idle partition once a second, so the record comes at each phase of that second.
func TestIdlePartitionHoldsItsWindowWhileItWaits(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newWaitingWorld(t)
		for phase := range 10 {
			schema := world.Record(fmt.Sprintf(`{"name":"value0","type":"double"},{"name":"n%d","type":"null"}`, phase))
			value := world.Framed(w.Subject(fmt.Sprint("new", phase), schema).ID, world.Double(1)...)
			w.refusal.Store(http.StatusNotFound)
			w.write(w.good("src-a", 1, nil, value))
			w.live(3 * time.Second)
			w.refusal.Store(0)
			w.live(14*time.Second + 100*time.Millisecond)
		}
		w.wantExact(w.worker)
	})
}

func TestWaitingTopicChangesItsWorker(t *testing.T) {
	for name, change := range map[string]func(w *waitingWorld) []*program.Process{
		"restart": func(w *waitingWorld) []*program.Process {
			began := time.Now()
			must(w.World, w.worker.Stop())
			if took := time.Since(began); took > 3*time.Second {
				w.T.Errorf("the shutdown has taken %v", took)
			}
			return []*program.Process{w.startWorker("first")}
		},
		"rebalance": func(w *waitingWorld) []*program.Process {
			return []*program.Process{w.worker, w.startWorker("second")}
		},
		"takeover": func(w *waitingWorld) []*program.Process {
			second := w.startWorker("second")
			w.live(4 * time.Second)
			must(w.World, w.worker.Stop())
			return []*program.Process{second}
		},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := newWaitingWorld(t)
			value := w.newAvroValue()
			w.refusal.Store(http.StatusNotFound)
			w.add(1, nil, value)
			w.live(2 * time.Second)
			workers := change(w)
			w.live(6 * time.Second)
			if !slices.ContainsFunc(workers, func(p *program.Process) bool { return activeProblem(p, finding.SchemaUnusable) != nil }) {
				t.Error("no worker says that the topic waits")
			}
			w.refusal.Store(0)
			w.live(15 * time.Second)
			w.wantExact(workers...)
		}))
	}
}

// Nobody asks for the end of a partition before idle has passed, so only the withheld record shows that it has more.
func TestWaitingPartitionHasNotStopped(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newWaitingWorldWith(t, `pipelines: {p: {source: {topics: src-a, fields: value0}, window: 1m, idle: 1h, operations: sum, sink: out}}`)
		writeToBoth := func(seconds int) {
			for range seconds {
				w.write(w.good("src-a", 0, nil, w.usualValue("src-a")), w.good("src-a", 1, nil, w.usualValue("src-a")))
				time.Sleep(time.Second)
			}
		}
		writeToBoth(150)
		value := w.newAvroValue()
		w.refusal.Store(http.StatusServiceUnavailable)
		w.write(w.good("src-a", 1, nil, value))
		time.Sleep(time.Second)
		writeToBoth(90)
		w.wantWaiting(w.worker)
		if problem := activeProblem(w.worker, finding.PartitionStopped); problem != nil {
			t.Errorf("the producer is blamed: %s", problem.Examples[0].Message)
		}
		must(w.World, w.worker.Stop())
	})
}

// Each span is declared three seconds after its end, and has the partitions read again while they wait for the schema.
func TestSpansDuringTheWait(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := newWaitingWorldWith(t, `pipelines: {p: {source: src-a, idle: 10s, aggregates: {sum: sum(value0)}, sink: {topic: out, format: json},
  window: {from: {topic: reports, format: json}, start: {field: from, unit: ms}, end: {field: to, unit: ms}, keep: run, grace: 10ms}}}`)
		value := w.newAvroValue()
		var declarations, want []string
		for run := range 30 {
			from, sum := time.Now(), 10
			switch run {
			case 8, 9:
				w.refusal.Store(http.StatusServiceUnavailable)
				w.add(int32(9-run), nil, value)
				sum += 3
			case 22:
				w.refusal.Store(0)
			}
			w.live(time.Second)
			declarations = append(declarations, fmt.Sprintf(`{"run": "%02d", "from": %d, "to": %d}`, run, from.UnixMilli(), time.Now().UnixMilli()))
			want = append(want, fmt.Sprintf(`["%02d"] %d`, run, sum))
			if run >= 3 {
				w.PutTexts("reports", 0, time.Now(), declarations[run-3])
			}
		}
		w.PutTexts("reports", 0, time.Now(), declarations[27:]...)
		w.live(30 * time.Second)
		must(w.World, w.worker.Stop())
		world.SpanWorld{World: w.World}.Want(want...)
		if n := strings.Count(w.worker.Log.String(), "Topic src-a is waiting"); n != 1 {
			t.Errorf("the one wait is logged %d times", n)
		}
	})
}
