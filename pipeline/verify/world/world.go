// Package world is the fixture for tests that need a cluster. A [World] has two brokers and two schema registries in the
// process of the test. Its methods write records, remove them as retention would, and read and judge the results.
//
//	world.InVirtualTime(t, func(t *testing.T) {
//		w := world.New(t, 1, map[string]int32{"t1": 1})
//		w.PutTexts("t1", 0, world.April, `{"x":1}`, `{"x":2}`)
//		program.MustRun(w, spec)
//		w.WantCounts("out", want)
//	})
//
// This package knows nothing of how aggrun is run, so a test inside pipeline/kafka or worker/ can import it too.
// Package program runs workers and commands in a world. The TestMain of a package that uses worlds has to call [SetUp].
package world

import (
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// World is a fake cluster with source topics, two registries, and the truth about what
// was written to the topics.
type World struct {
	T            *testing.T
	Fake         *kfake.Cluster
	Source, Sink string
	Client       *kgo.Client
	Root         []kgo.Opt                                  // the login of the test itself
	Monitor      interface{ Pipelines() []status.Pipeline } // the monitor of the worker that was started last
	Rand         *rand.Rand
	IDs          map[string]int32
	Widths       map[string]int             // values in a record, by topic
	Clock        map[stream.Partition]int64 // ms
	mu           sync.Mutex
	Truth        map[Window]Sums
	counts       map[string]counted // by sink
}

// SetUp prepares the process for worlds. TestMain calls it before it runs the tests.
func SetUp() {
	debug.SetGCPercent(200) // Up to 200 MB are in use at a time, mostly by the buffers of clients.
	reachServersInMemory()
}

// Beside holds the tests that run side by side.
var Beside sync.Map

// RunBeside lets a test run beside others, however often it is called.
func RunBeside(t *testing.T) {
	if _, does := Beside.LoadOrStore(t, true); does {
		return
	}
	// A finished test still refers to its world, and the check repairs plays thousands of them in one process.
	t.Cleanup(func() { Beside.Delete(t) })
	if NetworkOf(t) == nil {
		t.Parallel()
	}
}

// New makes a world. Worlds share nothing, and their tests mostly wait, so these
// run side by side.
func New(t *testing.T, seed uint64, topics map[string]int32) *World {
	t.Helper()
	return NewGuarded(t, seed, topics, nil)
}

// NewGuarded makes a world whose cluster has options. The test itself logs in with
// root; nil: without a login.
func NewGuarded(t *testing.T, seed uint64, topics map[string]int32, root kgo.Opt, guard ...kfake.Opt) *World {
	t.Helper()
	RunBeside(t)
	opts := slices.Concat([]kfake.Opt{kfake.NumBrokers(2), kfake.GroupMinSessionTimeout(100 * time.Millisecond)}, NetworkOf(t).brokerOptions(), guard)
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		opts = append(opts, kfake.SeedTopics(topics[name], name))
	}
	fake, err := kfake.NewCluster(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	w := &World{
		T: t, Fake: fake, Rand: rand.New(rand.NewPCG(seed, 1)),
		Source: registryFor(t), Sink: registryFor(t),
		IDs: map[string]int32{}, Widths: map[string]int{}, Clock: map[stream.Partition]int64{}, Truth: map[Window]Sums{}, counts: map[string]counted{},
	}
	if root != nil {
		w.Root = append(w.Root, root)
	}
	w.Client, err = kgo.NewClient(append(slices.Concat(w.Root, NetworkOf(t).ClientOptions()), kgo.SeedBrokers(fake.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(20*time.Millisecond), kgo.ProducerLinger(0))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Client.Close)
	for name := range topics {
		w.Describe(name)
	}
	return w
}

func registryFor(t *testing.T) string { return ServerFor(t, srfake.NewRegistry().Handler()) }

// ServerFor starts an HTTP server on the network of a test, and returns its URL.
func ServerFor(t *testing.T, h http.Handler) string {
	if n := NetworkOf(t); n != nil {
		return n.serve(t, h)
	}
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

// NewBare makes a world whose topics have one partition each, and no subjects.
func NewBare(t *testing.T, names ...string) *World {
	topics := map[string]int32{}
	for _, name := range names {
		topics[name] = 1
	}
	w := New(t, 1, topics)
	w.Source = registryFor(t)
	return w
}

// Patient bounds every wait of a test. Only a test that hangs waits so long.
const Patient = 2 * time.Minute

// Await waits until is returns true.
func (w *World) Await(what string, is func() bool) {
	w.T.Helper()
	for end := time.Now().Add(Patient); !is(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			w.T.Fatalf("not so after %v: %s", Patient, what)
		}
	}
}
