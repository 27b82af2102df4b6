package supervisor_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requests counts requests by kind.
type requests struct {
	mu sync.Mutex
	of map[string]int
}

func (r *requests) add(kind string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.of == nil {
		r.of = map[string]int{}
	}
	r.of[kind]++
}

func (r *requests) total() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, of := range r.of {
		n += of
	}
	return n
}

func (r *requests) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Sprint(r.of)
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (r *requests) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	r.add(kmsg.NameForKey(key))
}

// before starts a proxy in front of a registry that counts its requests.
func (r *requests) before(t *testing.T, registry string) string {
	to, err := url.Parse(registry)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(to)
	return world.ServerFor(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		r.add(q.Method)
		proxy.ServeHTTP(w, q)
	}))
}

// prepared starts a run, and counts its requests to brokers and registries.
func prepared(w *world.World, change func(*spec.Pipeline)) (brokers, registries *requests, err error) {
	w.T.Helper()
	brokers, registries = &requests{}, &requests{}
	cfg := program.Config(w, "w")
	cfg.Timing = supervisor.WithDefaultTiming(cfg.Timing)
	cfg.Options = append(cfg.Options, kgo.WithHooks(brokers))
	cfg.Registries = map[string]string{"source": registries.before(w.T, w.Source), "sink": registries.before(w.T, w.Sink)}
	plan := w.Plan(change)
	cfg.Writers = []*planner.Plan{plan}
	r, err := newRun(cfg, plan)
	if err != nil {
		w.T.Fatal(err)
	}
	defer r.Close()
	err = r.Prepare(context.Background())
	return brokers, registries, errors.Join(err, r.Excluded().Err())
}

// Brokers are asked about all topics at once, so the number of requests does not grow
// with the number of topics. For each topic, registries are asked for the schemas of the
// source and of the sink, and then twice to register one.
func TestStartWithManyTopics(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		const few, many, slack = 3, 60, 16 // for connections, late answers, and the rounds until sinks have leaders
		asked := map[int]int{}
		for _, n := range []int{few, many} {
			topics := map[string]int32{}
			for i := range n {
				topics[fmt.Sprintf("src-%03d", i)] = 2
			}
			w := world.New(t, 20, topics)
			for name := range topics {
				w.Feed(stream.Partition{Topic: name}, 10)
			}
			for _, start := range []string{"first", "second"} {
				brokers, registries, err := prepared(w, nil)
				if err != nil {
					t.Fatal(err)
				}
				t.Logf("%d topics, %s start: brokers %v, registries %v", n, start, brokers, registries)
				asked[n] = max(asked[n], brokers.total())
				if registries.total() > 4*n {
					t.Errorf("%d topics: registries were asked %v", n, registries)
				}
			}
		}
		if asked[many] > asked[few]+slack {
			t.Errorf("brokers were asked %d times about %d topics, and %d times about %d", asked[many], many, asked[few], few)
		}
	})
}

// A topic that cannot be used does not keep the others from being read. The errors are
// in the order of the topics' names.
func TestTopicsThatCannotBeUsed(t *testing.T) {
	w := world.New(t, 21, map[string]int32{"src-b": 1, "src-e": 1})
	for name, configs := range map[string]map[string]string{
		"src-a": {"cleanup.policy": "compact"},
		"src-d": {"retention.ms": "1000"},
	} {
		if err := w.Fake.CreateTopic(name, 1, configs); err != nil {
			t.Fatal(err)
		}
		w.Describe(name)
	}
	cfg := program.Config(w, "w")
	cfg.Timing = supervisor.WithDefaultTiming(cfg.Timing)
	r, err := newRun(cfg, w.Plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	err = r.Prepare(context.Background())
	added := r.Topics.Names()
	if want := []string{"src-b", "src-e"}; err != nil || !slices.Equal(added, want) {
		t.Errorf("took up %v, want %v", added, want)
	}
	lines := strings.Split(fmt.Sprint(r.Excluded().Err()), "\n")
	if len(lines) != 2 || !strings.HasPrefix(lines[0], "topic src-a: it is compacted") || !strings.HasPrefix(lines[1], "topic src-d: its retention.ms is 1000") {
		t.Errorf("told %q", lines)
	}
}

// If sinks are not created, the error of each topic names its missing sink.
func TestSinksThatAreMissing(t *testing.T) {
	w := world.New(t, 22, world.TwoTopics())
	if err := w.Fake.CreateTopic("src-a-aggregated", 1, nil); err != nil {
		t.Fatal(err)
	}
	_, _, err := prepared(w, func(p *spec.Pipeline) { p.Sink.Create = false })
	want := "topic src-b: sink topic src-b-aggregated does not exist. Create it, or write `create: true` in the sink"
	if fmt.Sprint(err) != want {
		t.Errorf("told %v\nwant %s", err, want)
	}
}

// The fields of a shared sink are in the order of its topics' names, in whatever order
// the answers about the topics come.
func TestTopicsOfOneSink(t *testing.T) {
	w := world.New(t, 23, map[string]int32{"src-a": 1, "src-b": 1, "src-c": 1})
	w.DescribeWide("src-b", 3)
	w.DescribeWide("src-c", 2)
	cfg := program.Config(w, "w")
	cfg.Timing = supervisor.WithDefaultTiming(cfg.Timing)
	r, err := newRun(cfg, w.Plan(func(p *spec.Pipeline) { p.Sink.Topic = "all" }))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Prepare(context.Background()); err != nil {
		t.Fatal(err)
	}
	schema, err := r.SinkRegistry().Latest(context.Background(), "all-value")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, f := range schema.Fields() {
		names = append(names, f.Path)
	}
	if want := "time window_size count sum_value0 sum_value1 sum_value2"; strings.Join(names, " ") != want {
		t.Errorf("fields %v, want %s", names, want)
	}
}
