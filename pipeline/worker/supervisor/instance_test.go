package supervisor_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// freezer holds back all that a process sends, from an answer of the brokers on. To the brokers it is dead.
type freezer struct {
	at            kmsg.Key
	armed, frozen atomic.Bool
	thaw          chan struct{}
}

func (f *freezer) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == f.at && f.armed.Load() {
		f.frozen.Store(true)
	}
}

func (f *freezer) dial(ctx context.Context, network, host string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, host)
	return freezing{conn, f}, err
}

type freezing struct {
	net.Conn
	f *freezer
}

func (c freezing) Write(b []byte) (int, error) {
	if c.f.frozen.Load() {
		<-c.f.thaw
	}
	return c.Conn.Write(b)
}

// withoutTimeouts names a process, and gives it timeouts that no test waits for.
func withoutTimeouts(instance string, options ...kgo.Opt) func(*kafka.Config) {
	return func(c *kafka.Config) {
		c.Instance, c.Options = instance, append(c.Options, options...)
		c.Timing.Session, c.Timing.Rebalance, c.Timing.Transaction = 2*world.Patient, 2*world.Patient, 2*world.Patient
	}
}

const removal = "removed an earlier process of this instance"

// The predecessor wakes at the end, and tries to finish what it had begun.
func TestRestartWaitsForNoTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		at     kmsg.Key
		others []string
	}{
		"between transactions": {kmsg.EndTxn, nil},
		"results are written":  {kmsg.Produce, nil},
		"offsets are pending":  {kmsg.TxnOffsetCommit, nil},
		"beside another":       {kmsg.TxnOffsetCommit, []string{"two"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := world.New(t, 1, world.FedTopics())
			w.FeedAll(10, world.Sources...)
			f := &freezer{at: c.at, thaw: make(chan struct{})}
			first := program.Launch(w, withoutTimeouts("one", kgo.WithHooks(f), kgo.Dialer(f.dial)), w.Plan(nil))
			w.CaughtUp(world.Sources...)
			var others []*program.Process
			for _, instance := range c.others {
				p := program.Launch(w, withoutTimeouts(instance), w.Plan(nil))
				w.Await("it has a shard", func() bool { return p.Log.Count("partitions assigned") > 0 })
				others = append(others, p)
			}
			f.armed.Store(true)
			w.Await("the first is frozen", func() bool { w.FeedAll(10, world.Sources...); return f.frozen.Load() })

			second := program.Launch(w, withoutTimeouts("one"), w.Plan(nil))
			w.FeedAll(50, world.Sources...)
			w.CaughtUp(world.Sources...)
			first.Cancel()
			close(f.thaw)
			for _, p := range append(others, first) {
				if err := p.Stop(); err != nil || p.Log.Count(removal) > 0 {
					t.Errorf("another process ends with %v, and has removed %d members", err, p.Log.Count(removal))
				}
			}
			if program.Conclude(w, second); second.Log.Count(removal) != 1 {
				t.Error("want one line about the predecessor")
			}
		})
	}
}

// Two live processes of one name do not remove each other in turns. The first one sleeps until it is removed:
// unlike Kafka, kfake never answers the JoinGroup of a member that is removed while it waits.
func TestRemovedTwinJoinsAgain(t *testing.T) {
	w := world.New(t, 1, world.FedTopics())
	w.FeedAll(10, world.Sources...)
	f := &freezer{at: kmsg.Heartbeat, thaw: make(chan struct{})}
	first := program.Launch(w, withoutTimeouts("one", kgo.WithHooks(f), kgo.Dialer(f.dial)), w.Plan(nil))
	w.CaughtUp(world.Sources...)
	f.armed.Store(true)
	w.Await("the first is frozen", f.frozen.Load)
	second := program.Launch(w, withoutTimeouts("one"), w.Plan(nil))
	w.Await("the first is removed", func() bool { return second.Log.Count(removal) > 0 })
	close(f.thaw)
	w.Await("one of them gives up", func() bool {
		w.FeedAll(10, world.Sources...)
		return first.HasEnded() || second.HasEnded()
	})
	if a, b := first.Log.Count(removal), second.Log.Count(removal); a != 0 || b != 1 {
		t.Errorf("the first has removed %d members, and the second %d", a, b)
	}
	if second.HasEnded() {
		first, second = second, first
	}
	if err := first.Stop(); err == nil || !strings.Contains(err.Error(), `another process runs as instance "one"`) {
		t.Errorf("got %v", err)
	}
	program.Conclude(w, second)
}

func TestSessionTimeoutIsRefused(t *testing.T) {
	w := world.NewGuarded(t, 1, world.TwoTopics(), nil, kfake.GroupMinSessionTimeout(time.Second), kfake.GroupMaxSessionTimeout(time.Minute))
	w.FeedAll(10, world.Sources...)
	for _, timeout := range []time.Duration{900 * time.Millisecond, time.Hour} {
		_, err := program.UntilEnd(w, func(c *kafka.Config) { c.Timing.Session = timeout })
		if want := "refuse a session timeout of " + timeout.String() + ": set --session-timeout"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
