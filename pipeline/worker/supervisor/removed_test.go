package supervisor_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A test cannot freeze a worker in its own process. These tests put it into the state in which a frozen worker wakes
// up: the group has removed it, and its next regular heartbeat has not told it yet.

// runsUnaware starts a worker that sends a regular heartbeat only every 90 s, and returns what stops it.
func runsUnaware(w *world.World, text string) (stop func()) {
	ctx, cancel := context.WithCancel(w.T.Context())
	cfg := program.Config(w, "frozen")
	cfg.Timing = member.Timing{Session: 270 * time.Second, Heartbeat: 90 * time.Second}
	plans := []*planner.Plan{testkit.Parsed(w.T, text)}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if _, err := kafka.Run(ctx, cfg, plans); err != nil && ctx.Err() == nil {
			w.T.Errorf("the worker has failed: %v", err)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// removeMember removes the only member of a group, as its session timeout would.
func removeMember(w *world.World, group string) {
	w.T.Helper()
	groups, err := kadm.NewClient(w.Client).DescribeGroups(w.T.Context(), group)
	if err != nil || len(groups[group].Members) != 1 {
		w.T.Fatal(groups, err)
	}
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group = group
	req.Members = []kmsg.LeaveGroupRequestMember{{MemberID: groups[group].Members[0].MemberID}}
	if _, err := req.RequestWith(w.T.Context(), w.Client); err != nil {
		w.T.Fatal(err)
	}
}

// wantNothingAborted checks that a read_uncommitted consumer gets only the committed records of a topic.
func wantNothingAborted(w *world.World, topic string) {
	w.T.Helper()
	options := append(world.NetworkOf(w.T).ClientOptions(), kgo.SeedBrokers(w.Fake.ListenAddrs()...), kgo.ConsumeTopics(topic))
	consumer, err := kgo.NewClient(options...)
	if err != nil {
		w.T.Fatal(err)
	}
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Second)
	defer cancel()
	var all, committed []string
	for ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { all = append(all, string(r.Value)) })
	}
	for _, r := range w.InOrder(topic) {
		committed = append(committed, string(r.Value))
	}
	if len(committed) == 0 || !slices.Equal(all, committed) {
		w.T.Errorf("a read_uncommitted consumer of %s gets %s, want %s", topic, all, committed)
	}
}

func TestRemovedWorkerProducesNoPartialResult(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		text := fmt.Sprintf(world.Meters, "updates: 30s")
		w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":1}`)
		defer runsUnaware(w, text)()
		time.Sleep(10 * time.Second)
		w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":2}`)
		time.Sleep(time.Second)

		removeMember(w, "g.p")
		if _, err := program.RunPlain(w, text, true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(40 * time.Second) // the former owner's next partial result is due
		w.WantVersions("meter-hours-updates", "partial a 1", "final a 3")
		wantNothingAborted(w, "meter-hours-updates")
	})
}

func TestRemovedWorkerProducesNoFinalResult(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		text := fmt.Sprintf(world.Meters, "idle: off")
		w.PutTexts("meter", 0, time.Now().Add(-2*time.Hour), `{"id":"a","x":1}`)
		w.PutTexts("meter", 0, time.Now().Add(-time.Hour/2), `{"id":"a","x":2}`)
		defer runsUnaware(w, text)()
		time.Sleep(20 * time.Second)

		removeMember(w, "g.p")
		if _, err := program.RunPlain(w, text, true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":4}`) // closes the former owner's open window
		time.Sleep(10 * time.Second)
		w.WantVersions("meter-hours", "a 1", "a 2")
		wantNothingAborted(w, "meter-hours")
	})
}

// A worker that cannot reach its coordinator may have lost its shards. It waits, and then writes what is due.
func TestPartialResultsWaitForTheCoordinator(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"meter": 1})
		defer runsUnaware(w, fmt.Sprintf(world.Meters, "updates: 1s"))()
		time.Sleep(10 * time.Second)
		healed := time.Now().Add(10 * time.Second)
		w.Fake.ControlKey(int16(kmsg.Heartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
			w.Fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.HeartbeatResponse)
			resp.ErrorCode = kerr.UnknownServerError.Code
			return resp, nil, time.Now().Before(healed)
		})
		w.PutTexts("meter", 0, time.Now(), `{"id":"a","x":1}`)
		time.Sleep(30 * time.Second)
		w.WantVersions("meter-hours-updates", "partial a 1")
		wantNothingAborted(w, "meter-hours-updates")
	})
}
