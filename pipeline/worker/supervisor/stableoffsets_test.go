package supervisor_test

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// openTransaction writes records of another producer to every partition of the sinks,
// in a transaction that is open until the test ends it.
func openTransaction(w *world.World) *kgo.Client {
	w.T.Helper()
	other, err := kgo.NewClient(kgo.SeedBrokers(w.Fake.ListenAddrs()...), kgo.TransactionalID("other"),
		kgo.TransactionTimeout(time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(other.Close)
	if err := other.BeginTransaction(); err != nil {
		w.T.Fatal(err)
	}
	for _, topic := range w.Topics() {
		for p := range int32(2) {
			if err := other.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Partition: p, Value: []byte("x")}).FirstErr(); err != nil {
				w.T.Fatal(err)
			}
		}
	}
	return other
}

// Results that lie after an open transaction of another producer are found once it
// ends. Until then no run begins.
func TestRunResumesBeyondAnOpenTransaction(t *testing.T) {
	w := world.New(t, 13, world.TwoTopics())
	w.FeedAll(200, world.Sources...)
	if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.CloseOpen = false }); err != nil {
		t.Fatal(err)
	}
	other := openTransaction(w)
	w.FeedAll(200, world.Sources...)
	if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.CloseOpen = false }); err != nil {
		t.Fatal(err)
	}
	r, err := newRun(program.Config(w, "admin"), w.Plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ctx := context.Background()
	if _, err := kadm.NewClient(w.Client).DeleteGroup(ctx, r.Group); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Cluster.StableBounds(ctx, w.Topics(), 200*time.Millisecond, r.Log); err == nil || !strings.Contains(err.Error(), `open for 200ms in sinks ["src-a-aggregated" "src-b-aggregated"]`) {
		t.Errorf("got %v, want a refusal that names the sinks", err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := program.UntilEnd(w, func(c *kafka.Config) { c.FromSink = true })
		ended <- err
	}()
	select {
	case err := <-ended:
		t.Fatalf("did not wait: %v", err)
	case <-time.After(500 * time.Millisecond):
	}
	if err := other.EndTransaction(ctx, kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// If others write to a sink all the time, StableBounds waits only for what was in it at
// first.
func TestStableBoundsOfABusySink(t *testing.T) {
	w := world.New(t, 13, world.TwoTopics())
	w.FeedAll(50, world.Sources...)
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	r, err := newRun(program.Config(w, "admin"), w.Plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ctx, cancel := context.WithCancel(context.Background())
	busy := make(chan error, 1)
	first := openTransaction(w)
	go func() { // the next transaction begins before the last one ends
		clients := []*kgo.Client{first}
		for n := 0; ctx.Err() == nil; n++ {
			next, err := kgo.NewClient(kgo.SeedBrokers(w.Fake.ListenAddrs()...), kgo.TransactionalID("busy-"+string(rune('a'+n%26))), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			if err == nil {
				err = next.BeginTransaction()
			}
			for p := int32(0); p < 2 && err == nil; p++ {
				err = next.ProduceSync(context.Background(), &kgo.Record{Topic: "src-a-aggregated", Partition: p}).FirstErr()
			}
			if err == nil {
				time.Sleep(50 * time.Millisecond)
				err = clients[n].EndTransaction(context.Background(), kgo.TryCommit)
			}
			if clients = append(clients, next); err != nil {
				busy <- err
				return
			}
		}
		for _, c := range clients[1:] {
			c.Close()
		}
		busy <- nil
	}()
	bounds, err := r.Cluster.StableBounds(context.Background(), w.Topics()[:1], 20*time.Second, r.Log)
	if err != nil || len(bounds) != 2 {
		t.Errorf("got %v, %v", bounds, err)
	}
	cancel()
	if err := <-busy; err != nil {
		t.Fatal(err)
	}
}
