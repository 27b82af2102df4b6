package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var sources = []stream.Partition{{Topic: "a"}, {Topic: "a", ID: 1}, {Topic: "b"}, {Topic: "b", ID: 1}}

// endsWorld returns a world with ten records in each of four partitions.
func endsWorld(t *testing.T) *world {
	w := newWorld(t, kfake.SeedTopics(2, "a", "b"))
	for _, id := range sources {
		w.put(id, epoch, 10)
	}
	return w
}

// Many pipelines that ask again and again get answers that are no older than they want.
// The number of requests does not depend on the number of pipelines.
func TestEndsForMany(t *testing.T) {
	w := endsWorld(t)
	var asked atomic.Int64
	w.fake.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
		asked.Add(1)
		return nil, nil, false
	})
	const askers, rounds, age = 50, 10, 200 * time.Millisecond
	began := time.Now()
	var wg sync.WaitGroup
	for i := range askers {
		wg.Go(func() {
			c := NewClock()
			for range rounds {
				id := sources[i%len(sources)]
				since := c.Now() - int64(age)
				found, err := w.client.Ends(context.Background(), []stream.Partition{id}, age, c)
				if err != nil {
					t.Error(err)
				}
				if e := found[id]; e.Stable != 10 || e.High != 10 || e.Asked < since || e.Asked > c.Now() {
					t.Errorf("%v: %+v", id, e)
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	wg.Wait()
	const brokers, isolations = 2, 2
	if most := int(time.Since(began)/age+2) * brokers * isolations * len(sources); asked.Load() == 0 || int(asked.Load()) > most {
		t.Errorf("%d questions, want %d at most", asked.Load(), most)
	}
}

// If the end of one partition cannot be found out, the others are still answered.
func TestEndsOfWhatIsGone(t *testing.T) {
	w := endsWorld(t)
	gone := stream.Partition{Topic: "gone"}
	found, err := w.client.Ends(context.Background(), append([]stream.Partition{gone}, sources...), time.Second, NewClock())
	if err == nil || len(found) != len(sources) {
		t.Errorf("got %v, %v; want the ends of %v and an error", found, err, sources)
	}
}

// A caller that gives up waiting keeps nobody else from the answer.
func TestEndsOfWhoLeaves(t *testing.T) {
	w := endsWorld(t)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	for range 10 {
		if _, err := w.client.Ends(ctx, sources, time.Hour, NewClock()); err != nil {
			break
		}
	}
	if found, err := w.client.Ends(context.Background(), sources, time.Second, NewClock()); err != nil || len(found) != len(sources) {
		t.Errorf("got %v, %v", found, err)
	}
}

// A partition without a leader is answered late. It delays the others only once.
func TestEndsBesideOneThatAils(t *testing.T) {
	w := endsWorld(t)
	ailing, healthy := sources[0], sources[1]
	w.leaderless(ailing)
	ask := func(id stream.Partition) (int, error) {
		found, err := w.client.Ends(t.Context(), []stream.Partition{id}, time.Nanosecond, NewClock())
		return len(found), err
	}
	if n, err := ask(ailing); n > 0 || err == nil {
		t.Fatalf("%d ends of what has no leader, %v", n, err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = ask(ailing) // its last request failed, so it is asked for separately
	}()
	for answered := 0; ; answered++ {
		if n, err := ask(healthy); n != 1 || err != nil {
			t.Fatalf("%d ends of the healthy one, %v", n, err)
		}
		select {
		case <-done:
			if answered < 3 {
				t.Errorf("only %d answers while the other was waited for", answered)
			}
			return
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// A partition without a leader does not keep the others in the same request from being
// answered.
func TestEndsAskedTogether(t *testing.T) {
	w := endsWorld(t)
	w.leaderless(sources[0])
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		found, err := w.client.Ends(t.Context(), sources, 500*time.Millisecond, NewClock())
		if len(found) == len(sources)-1 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("got %v, %v; want all other ends", found, err)
		}
	}
}

// leaderless makes the brokers answer that a partition has no leader, and that the
// others end at 10.
func (w *world) leaderless(ailing stream.Partition) {
	w.fake.ControlKey(int16(kmsg.ListOffsets), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.fake.KeepControl()
		req := kreq.(*kmsg.ListOffsetsRequest)
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, rt := range req.Topics {
			topic := kmsg.NewListOffsetsResponseTopic()
			topic.Topic = rt.Topic
			for _, rp := range rt.Partitions {
				p := kmsg.NewListOffsetsResponseTopicPartition()
				p.Partition, p.Offset = rp.Partition, 10
				if (stream.Partition{Topic: rt.Topic, ID: rp.Partition}) == ailing {
					p.Offset, p.ErrorCode = -1, kerr.NotLeaderForPartition.Code
				}
				topic.Partitions = append(topic.Partitions, p)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp, nil, true
	})
}
