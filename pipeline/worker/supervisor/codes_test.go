package supervisor_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// This file answers each kind of request once with each error code. The pipeline has to continue by
// itself, and to write each window once.

var requestKeys = []kmsg.Key{
	kmsg.ApiVersions, kmsg.Metadata, kmsg.DescribeConfigs, kmsg.CreateTopics, kmsg.ListOffsets, kmsg.Fetch,
	kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.OffsetFetch, kmsg.LeaveGroup,
	kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.Produce, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit,
	kmsg.EndTxn, kmsg.DescribeTransactions,
}

var phases = map[bool]string{false: "start", true: "running"}

// errorsOf returns all error codes of the protocol that say that a request has failed.
func errorsOf(key kmsg.Key) []*kerr.Error {
	all := []*kerr.Error{kerr.UnknownServerError}
	for code := int16(1); code < 1000; code++ {
		written := key == kmsg.Produce && code == kerr.DuplicateSequenceNumber.Code // it says that the broker has the records
		if e := kerr.TypedErrorForCode(code); e.Code == code && !written {
			all = append(all, e)
		}
	}
	return all
}

// outcomes counts what followed the errors, by request and phase.
type outcomes struct {
	mu    sync.Mutex
	count map[string]map[string]int
}

func newOutcomes(t *testing.T) *outcomes {
	o := &outcomes{count: map[string]map[string]int{}}
	t.Cleanup(func() {
		for _, row := range slices.Sorted(maps.Keys(o.count)) {
			t.Logf("%-34s %v", row, o.count[row])
		}
	})
	return o
}

// add notes what a worker's log says. The session that a test ends on purpose does not count.
func (o *outcomes) add(row string, log *world.Journal, ended int) {
	what := "repeated"
	switch {
	case log.Count("The pipeline is paused, and") > 0:
		what = "new attempt"
	case log.Count("code=group-rejoined") > ended:
		what = "new session"
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.count[row] == nil {
		o.count[row] = map[string]int{}
	}
	o.count[row][what]++
}

// oneIn returns of how many cases one is played. The check error-codes plays all.
func oneIn(quick, long int) int {
	if os.Getenv("AGGRUN_ALL_CODES") != "" {
		return 1
	}
	return testsize.Rounds(quick, long)
}

// The brokers' errors are played in virtual time, with the timing of production.
func TestEveryBrokerError(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: [in-a, 'in-*'], format: json}, window: 1s, idle: 1s, operations: [sum], sink: {partitions: 1}}}")
	seen, n, step := newOutcomes(t), 0, oneIn(997, 31)
	for _, key := range requestKeys {
		for _, code := range errorsOf(key) {
			for _, running := range []bool{false, true} {
				if n++; n%step != 0 {
					continue
				}
				row := key.Name() + "/" + phases[running]
				t.Run(row+"/"+code.Message, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						b := newBubble(t, key == kmsg.AddPartitionsToTxn || key == kmsg.AddOffsetsToTxn)
						b.play(plan, key, code, running)
						seen.add(row, &b.log, b.ended)
					})
				})
			}
		}
	}
}

// bubble is a broker and its clients in virtual time.
type bubble struct {
	t       *testing.T
	fake    *kfake.Cluster
	options []kgo.Opt
	log     world.Journal
	ours    atomic.Bool // the test itself sends requests: virtual time stands still meanwhile
	ended   int         // sessions that the test has ended
	want    []string
}

// newBubble starts a broker. An old one has the transactions of Kafka before 4.0.
func newBubble(t *testing.T, old bool) *bubble {
	network := &kfake.VirtualNetwork{}
	opts := []kfake.Opt{kfake.Ports(9092), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, "in-a")}
	if old {
		opts = append(opts, kfake.MaxVersions(kversion.V3_9_0()))
	}
	fake, err := kfake.NewCluster(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { fake.Close(); time.Sleep(time.Hour) }) // the last timers of clients fire
	return &bubble{t: t, fake: fake, options: []kgo.Opt{kgo.SeedBrokers(fake.ListenAddrs()...), kgo.Dialer(network.DialContext), kgo.DisableClientMetrics()}}
}

// play runs a worker that meets an error once. While it runs, a topic joins and a session ends, so
// that it sends each kind of request again.
func (b *bubble) play(plan *planner.Plan, key kmsg.Key, code *kerr.Error, running bool) {
	b.write("in-a")
	var hits func() int
	if !running {
		hits = b.fail(key, code)
	}
	stop := b.start(plan)
	defer func() {
		if stop(); !b.t.Failed() && hits() == 0 {
			b.t.Error("the error was never met")
		}
	}()
	b.await("in-a")
	if running {
		hits = b.fail(key, code)
		if err := b.fake.CreateTopic("in-b", 1, nil); err != nil {
			b.t.Fatal(err)
		}
		b.write("in-b")
		b.await("in-a", "in-b")
	}
	if time.Sleep(4 * time.Second); hits() == 0 {
		b.ended++
		b.fail(kmsg.Fetch, kerr.UnsupportedCompressionType)
	}
	b.write("in-a")
	b.await("in-a", "in-b")
}

// fail answers the worker's next request of a kind with an error. hits returns whether it has.
func (b *bubble) fail(key kmsg.Key, code *kerr.Error) (hits func() int) {
	return b.fake.Fault(kfake.Fault{
		Keys: []kmsg.Key{key}, Err: code, TopLevel: key == kmsg.ApiVersions,
		When: func(kmsg.Request) bool { return !b.ours.Load() },
	}).Hits
}

func (b *bubble) start(plan *planner.Plan) (stop func()) {
	ctx, cancel := context.WithCancel(b.t.Context())
	var done sync.WaitGroup
	done.Go(func() {
		cfg := kafka.Config{Group: "g", Instance: "one", Options: b.options, Log: slog.New(slog.NewTextHandler(&b.log, nil)), Fatal: func(err error) { b.t.Error(err) }}
		if _, err := kafka.Run(ctx, cfg, []*planner.Plan{plan}); err != nil || ctx.Err() == nil {
			b.t.Errorf("the worker has ended: %v", err)
		}
	})
	return func() { cancel(); done.Wait() }
}

// use lends a client of the test's own, which meets no error.
func (b *bubble) use(do func(*kgo.Client), opts ...kgo.Opt) {
	b.ours.Store(true)
	defer b.ours.Store(false)
	client, err := kgo.NewClient(append(opts, b.options...)...)
	if err != nil {
		b.t.Fatal(err)
	}
	defer client.Close()
	do(client)
}

// write writes two records of the current window.
func (b *bubble) write(topic string) {
	now := time.Now()
	b.use(func(client *kgo.Client) {
		one, two := &kgo.Record{Topic: topic, Timestamp: now, Value: []byte(`{"n":1}`)}, &kgo.Record{Topic: topic, Timestamp: now, Value: []byte(`{"n":2}`)}
		if err := client.ProduceSync(b.t.Context(), one, two).FirstErr(); err != nil {
			b.t.Fatal(err)
		}
	})
	b.want = append(b.want, fmt.Sprintf(`%s {"time":%d.5,"window_size":1,"count":2,"sum_n":3}`, topic, now.Unix()))
	slices.Sort(b.want)
}

// await waits until the sinks of some topics have exactly one result of each write.
func (b *bubble) await(topics ...string) {
	var got []string
	for pause := 3 * time.Second; !slices.Equal(got, b.want); pause *= 2 {
		if time.Sleep(pause); pause > 5*time.Minute || b.t.Failed() {
			b.t.Fatalf("got %q, want %q\n%s", got, b.want, &b.log)
		}
		got = nil
		for _, topic := range topics {
			got = append(got, b.results(topic+"-aggregated")...)
		}
	}
}

func (b *bubble) results(sink string) (all []string) {
	end := b.fake.PartitionInfo(sink, 0)
	if end == nil || end.LastStableOffset == 0 {
		return nil
	}
	b.use(func(client *kgo.Client) {
		for at := int64(0); at < end.LastStableOffset; {
			client.PollFetches(b.t.Context()).EachRecord(func(r *kgo.Record) {
				if at = r.Offset + 1; !r.Attrs.IsControl() {
					all = append(all, string(r.Key)+" "+string(r.Value))
				}
			})
		}
	}, kgo.ConsumeTopics(sink), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	return all
}

// registryErrors are the codes of the registries' API, and what proxies answer in their place. The first
// three digits are the HTTP status.
var registryErrors = []int{
	400, 401, 403, 404, 405, 408, 409, 415, 429, 500, 502, 503, 504, 40101, 40301, 40401, 40402, 40403, 40404, 40405,
	40406, 40407, 40408, 40409, 40901, 42201, 42202, 42203, 42204, 42205, 42206, 42207, 42208, 50001, 50002, 50003, 50004,
}

func TestEveryRegistryError(t *testing.T) {
	t.Parallel()
	seen, n, step := newOutcomes(t), 0, oneIn(121, 5)
	for _, request := range []string{"source GET /subjects/", "source GET /schemas/", "sink GET /subjects/", "sink POST /compatibility/", "sink POST /subjects/"} {
		for _, code := range registryErrors {
			for _, running := range []bool{false, true} {
				if n++; n%step == 0 {
					row := request + " " + phases[running]
					t.Run(fmt.Sprint(row, code), func(t *testing.T) { seen.add(row, playRegistryError(t, request, code, running), 0) })
				}
			}
		}
	}
}

// playRegistryError has a worker meet a topic whose records have an older schema than its subject.
func playRegistryError(t *testing.T, request string, code int, running bool) *world.Journal {
	w := world.New(t, 1, map[string]int32{"src-a": 1})
	a, b := stream.Partition{Topic: "src-a"}, stream.Partition{Topic: "src-b"}
	w.Feed(a, 50)
	w.Describe(b.Topic)
	old := w.IDs[b.Topic]
	w.DescribeWide(b.Topic, 2)
	w.IDs[b.Topic], w.Widths[b.Topic] = old, 1
	var armed atomic.Bool
	joins := func() {
		armed.Store(true)
		w.Create(b.Topic, map[string]string{"retention.ms": "-1"}) // Its sink may be created before its records, which are of 2023.
		w.Feed(b, 50)
	}
	if !running {
		joins()
	}
	p := program.Launch(w, func(cfg *kafka.Config) {
		name, prefix, _ := strings.Cut(request, " ")
		cfg.Registries[name] = failing(t, cfg.Registries[name], code, func(r *http.Request) bool {
			return strings.HasPrefix(r.Method+" "+r.URL.Path, prefix) && armed.Swap(false)
		})
	}, w.Plan(nil))
	if running {
		w.CaughtUp(a)
		joins()
	}
	w.CaughtUp(a, b)
	stopped := p.Stop()
	if _, err := program.UntilEnd(w, nil); errors.Join(stopped, err) != nil || armed.Load() {
		t.Errorf("%v, %v; the error was met: %v", stopped, err, !armed.Load())
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
	return &p.Log
}

// failing returns the URL of a proxy that answers some requests to a registry with an error.
func failing(t *testing.T, registry string, code int, when func(*http.Request) bool) string {
	target, err := url.Parse(registry)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !when(r):
			proxy.ServeHTTP(w, r)
		case code < 1000:
			http.Error(w, http.StatusText(code), code)
		default:
			http.Error(w, fmt.Sprintf(`{"error_code":%d,"message":"for a moment"}`, code), code/100)
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}
