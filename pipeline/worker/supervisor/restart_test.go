package supervisor_test

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestBrokersAreDownAtTheStart(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	var up atomic.Bool
	var dials atomic.Int64
	p := program.Launch(w, func(c *kafka.Config) {
		c.Options = []kgo.Opt{kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if dials.Add(1); !up.Load() {
				return nil, syscall.ECONNREFUSED
			}
			return new(net.Dialer).DialContext(ctx, network, host)
		})}
	}, w.Plan(nil))
	w.Await("several tries", func() bool { return dials.Load() > 8 })
	if is := p.State("t"); is.State != status.Preparing || !strings.Contains(is.Error, "no broker answers") || p.Log.Count("no broker answers") != 1 {
		t.Errorf("%s: %s", is.State, is.Error)
	}
	up.Store(true)
	program.Conclude(w, p)
}

// An ingress answers 404 while its registry starts, and a registry in maintenance is read-only. Both
// take longer than a refusal takes to be believed.
func TestRegistryIsNotReadyAtTheStart(t *testing.T) {
	for _, code := range []int{404, 42205} {
		w := world.New(t, 1, world.FedTopics())
		w.FeedAll(50, world.Sources...)
		var asked atomic.Int64
		program.Conclude(w, program.Launch(w, func(c *kafka.Config) {
			c.Timing.Refusal = time.Nanosecond
			refusals := map[int]int64{404: 40, 42205: 6}[code]
			c.Registries["sink"] = failing(t, w.Sink, code, func(r *http.Request) bool {
				return (code == 404 || r.Method == http.MethodPost) && asked.Add(1) <= refusals
			})
		}, w.Plan(nil)))
	}
}

// A pipeline that has run waits for a permission. One that never had it stops.
func TestPermissionIsMissing(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	running := program.Launch(w, func(c *kafka.Config) { c.Timing.Refusal = time.Nanosecond }, w.Plan(nil))
	w.CaughtUp(world.Sources...)
	fault := w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat, kmsg.JoinGroup}, Err: kerr.GroupAuthorizationFailed, Count: -1})
	w.Await("several attempts", func() bool { return running.State("t").Ended[status.Halted] > 3 })
	starting := program.Launch(w, nil, w.Plan(nil))
	w.Await("the new process ends", starting.HasEnded)
	if err := starting.Stop(); err == nil || !strings.Contains(err.Error(), "no permission to use consumer group") {
		t.Errorf("got %v", err)
	}
	fault.Remove()
	w.FeedAll(50, world.Sources...)
	program.Conclude(w, running)
}

func TestStoppedPipelineBesideAnother(t *testing.T) {
	for _, on := range []supervisor.OnStop{supervisor.OnStopLivez, supervisor.OnStopContinue, supervisor.OnStopExit} {
		t.Run(string(on), func(t *testing.T) {
			w := world.New(t, 1, world.FedTopics())
			w.FeedAll(50, world.Sources...)
			other := w.Plan(func(p *spec.Pipeline) { p.Name, p.Sources[0].Topics = "other", []string{"later"} })
			p := program.Launch(w, func(c *kafka.Config) { c.OnStop = on }, w.Plan(nil), other)
			w.Await("the pipeline stops", func() bool { return p.State("other").State == status.Stopped })
			if on == supervisor.OnStopExit {
				w.Await("the process ends", p.HasEnded)
				if err := p.Stop(); err == nil || !strings.Contains(err.Error(), "topic later does not exist") {
					t.Errorf("got %v", err)
				}
				return
			}
			if w.CaughtUp(world.Sources...); p.State("other").Fatal != (on == supervisor.OnStopLivez) {
				t.Errorf("fatal: %v", p.State("other").Fatal)
			}
			w.Create("later", nil)
			w.Await("the pipeline continues", func() bool { return p.State("other").State == status.Reading })
			if program.Conclude(w, p); p.Log.Count("The pipeline has stopped: ") != 1 {
				t.Error("want one line about the stop")
			}
		})
	}
}

// Brokers also fence a producer that has no twin, after a timeout.
func TestFencedWithoutATwin(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	w.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, TxnID: "g.t.one", Err: kerr.ProducerFenced, Count: 3})
	p := program.Launch(w, func(c *kafka.Config) { c.Instance = "one" }, w.Plan(nil))
	if program.Conclude(w, p); p.State("t").Ended[status.Fenced] != 3 {
		t.Errorf("sessions ended: %v", p.State("t").Ended)
	}
}

func TestFencedByATwin(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.FeedAll(10, world.Sources...)
	one := func(c *kafka.Config) { c.Instance = "one" }
	a, b := program.Launch(w, one, w.Plan(nil)), program.Launch(w, one, w.Plan(nil))
	w.Await("one of them gives up", func() bool {
		w.FeedAll(10, world.Sources...)
		return a.HasEnded() || b.HasEnded()
	})
	if b.HasEnded() {
		a, b = b, a
	}
	if err := a.Stop(); err == nil || !strings.Contains(err.Error(), `another process runs as instance "one"`) {
		t.Errorf("got %v", err)
	}
	program.Conclude(w, b)
}

// A record that stops the pipeline would do so in each attempt.
func TestBadRecordStopsOnce(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.Feed(stream.Partition{Topic: "src-a"}, 10)
	w.PutTexts("src-a", 0, time.UnixMilli(world.EpochMS), "x")
	p := program.Launch(w, nil, w.Plan(func(p *spec.Pipeline) { p.OnError = spec.OnErrorFail }))
	w.Await("the process ends", p.HasEnded)
	if err := p.Stop(); err == nil || !strings.Contains(err.Error(), "on_error: fail") || p.State("t").Ended[status.Halted] != 1 {
		t.Errorf("got %v after %v", err, p.State("t").Ended)
	}
}
