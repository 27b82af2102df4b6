package kafka

import (
	"context"
	"log/slog"
	"math"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// process is a Run in the background.
type process struct {
	*Monitor
	log    journal
	cancel context.CancelFunc
	done   chan error
}

func (w *world) launch(change func(*Config), plans ...*planner.Plan) *process {
	cfg := w.config("")
	ctx, cancel := context.WithCancel(w.t.Context())
	p := &process{Monitor: cfg.Monitor, cancel: cancel, done: make(chan error, 1)}
	cfg.Log = slog.New(slog.NewTextHandler(&p.log, nil))
	if change != nil {
		change(&cfg)
	}
	go func() {
		_, err := Run(ctx, cfg, plans)
		p.done <- err
	}()
	w.t.Cleanup(func() {
		if w.t.Failed() {
			w.t.Log(&p.log)
		}
	})
	return p
}

func (p *process) stop() error                       { p.cancel(); return <-p.done }
func (p *process) hasEnded() bool                    { return len(p.done) > 0 }
func (p *process) state(name string) status.Pipeline { return p.of(name).snapshot() }

func (w *world) create(topic string, configs map[string]string) {
	w.t.Helper()
	if err := w.fake.CreateTopic(topic, 1, configs); err != nil {
		w.t.Fatal(err)
	}
}

// conclude stops a process when it has read everything, and checks each window of the world's topics.
func (w *world) conclude(p *process) {
	w.t.Helper()
	w.caughtUp(sources...)
	if err := p.stop(); err != nil {
		w.t.Error(err)
	}
	if _, err := w.untilEnd(func(c *Config) { c.Options = w.root }); err != nil {
		w.t.Fatal(err)
	}
	w.check(w.results(w.topics()...), math.MaxInt64)
}

func TestBrokersAreDownAtTheStart(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(50, sources...)
	var up atomic.Bool
	var dials atomic.Int64
	p := w.launch(func(c *Config) {
		c.Options = []kgo.Opt{kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if dials.Add(1); !up.Load() {
				return nil, syscall.ECONNREFUSED
			}
			return new(net.Dialer).DialContext(ctx, network, host)
		})}
	}, w.plan(nil))
	w.await("several tries", func() bool { return dials.Load() > 8 })
	if is := p.state("t"); is.State != status.Preparing || !strings.Contains(is.Error, "no broker answers") || p.log.count("no broker answers") != 1 {
		t.Errorf("%s: %s", is.State, is.Error)
	}
	up.Store(true)
	w.conclude(p)
}

// An ingress answers 404 while its registry starts, and a registry in maintenance is read-only. Both
// take longer than a refusal takes to be believed.
func TestRegistryIsNotReadyAtTheStart(t *testing.T) {
	for _, code := range []int{404, 42205} {
		w := newWorld(t, 1, twoTopics())
		w.feedAll(50, sources...)
		var asked atomic.Int64
		w.conclude(w.launch(func(c *Config) {
			c.Timing.Refusal = time.Nanosecond
			refusals := map[int]int64{404: 40, 42205: 6}[code]
			c.Registries["sink"] = failing(t, w.sink, code, func(r *http.Request) bool {
				return (code == 404 || r.Method == http.MethodPost) && asked.Add(1) <= refusals
			})
		}, w.plan(nil)))
	}
}

// A pipeline that has run waits for a permission. One that never had it stops.
func TestPermissionIsMissing(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(50, sources...)
	running := w.launch(func(c *Config) { c.Timing.Refusal = time.Nanosecond }, w.plan(nil))
	w.caughtUp(sources...)
	fault := w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat, kmsg.JoinGroup}, Err: kerr.GroupAuthorizationFailed, Count: -1})
	w.await("several attempts", func() bool { return running.state("t").Ended[status.Halted] > 3 })
	starting := w.launch(nil, w.plan(nil))
	w.await("the new process ends", starting.hasEnded)
	if err := starting.stop(); err == nil || !strings.Contains(err.Error(), "no permission to use consumer group") {
		t.Errorf("got %v", err)
	}
	fault.Remove()
	w.feedAll(50, sources...)
	w.conclude(running)
}

func TestStoppedPipelineBesideAnother(t *testing.T) {
	for _, on := range []OnStop{OnStopLivez, OnStopContinue, OnStopExit} {
		t.Run(string(on), func(t *testing.T) {
			w := newWorld(t, 1, twoTopics())
			w.feedAll(50, sources...)
			other := w.plan(func(p *spec.Pipeline) { p.Name, p.Sources[0].Topics = "other", []string{"later"} })
			p := w.launch(func(c *Config) { c.OnStop = on }, w.plan(nil), other)
			w.await("the pipeline stops", func() bool { return p.state("other").State == status.Stopped })
			if on == OnStopExit {
				w.await("the process ends", p.hasEnded)
				if err := p.stop(); err == nil || !strings.Contains(err.Error(), "topic later does not exist") {
					t.Errorf("got %v", err)
				}
				return
			}
			if w.caughtUp(sources...); p.state("other").Fatal != (on == OnStopLivez) {
				t.Errorf("fatal: %v", p.state("other").Fatal)
			}
			w.create("later", nil)
			w.await("the pipeline continues", func() bool { return p.state("other").State == status.Reading })
			if w.conclude(p); p.log.count("The pipeline has stopped: ") != 1 {
				t.Error("want one line about the stop")
			}
		})
	}
}

// Brokers also fence a producer that has no twin, after a timeout.
func TestFencedWithoutATwin(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(50, sources...)
	w.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, TxnID: "g.t.one", Err: kerr.ProducerFenced, Count: 3})
	p := w.launch(func(c *Config) { c.Instance = "one" }, w.plan(nil))
	if w.conclude(p); p.state("t").Ended[status.Fenced] != 3 {
		t.Errorf("sessions ended: %v", p.state("t").Ended)
	}
}

func TestFencedByATwin(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feedAll(10, sources...)
	one := func(c *Config) { c.Instance = "one" }
	a, b := w.launch(one, w.plan(nil)), w.launch(one, w.plan(nil))
	w.await("one of them gives up", func() bool {
		w.feedAll(10, sources...)
		return a.hasEnded() || b.hasEnded()
	})
	if b.hasEnded() {
		a, b = b, a
	}
	if err := a.stop(); err == nil || !strings.Contains(err.Error(), `another process runs as instance "one"`) {
		t.Errorf("got %v", err)
	}
	w.conclude(b)
}

// A record that stops the pipeline would do so in each attempt.
func TestBadRecordStopsOnce(t *testing.T) {
	w := newWorld(t, 1, twoTopics())
	w.feed(stream.Partition{Topic: "src-a"}, 10)
	w.putTexts("src-a", 0, time.UnixMilli(epochMS), "x")
	p := w.launch(nil, w.plan(func(p *spec.Pipeline) { p.OnError = spec.OnErrorFail }))
	w.await("the process ends", p.hasEnded)
	if err := p.stop(); err == nil || !strings.Contains(err.Error(), "on_error: fail") || p.state("t").Ended[status.Halted] != 1 {
		t.Errorf("got %v after %v", err, p.state("t").Ended)
	}
}
