package supervisor_test

import (
	"context"
	"log/slog"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
)

// pollCounter is a worker's client that counts its polls.
type pollCounter struct {
	engine.Client
	polls *atomic.Int64
}

func (c *pollCounter) Poll(r engine.Request) (engine.Fetch, error) {
	c.polls.Add(1)
	return c.Client.Poll(r)
}

// enoughPolls is how often a worker polls until it has surely read what it may read.
const enoughPolls = 12

// A process with a new version lists the topics. Just after that, a topic is created
// which the old version reads into the same sink. The new version closes no window
// without that topic.
func TestRunTakesOverBeforeATopicIsMet(t *testing.T) {
	w := world.New(t, 12, map[string]int32{"src-a": 1})
	w.Describe("src-b")
	one := func(p *spec.Pipeline) { p.Sink.Topic = "all" }
	a, b := stream.Partition{Topic: "src-a"}, stream.Partition{Topic: "src-b"}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var log world.Journal
	ended := make(chan error, 2)
	cfg, old := program.Config(w, "old"), w.Plan(one)
	cfg.Loaded, cfg.Log = time.Now(), slog.New(slog.NewTextHandler(&log, nil))
	go func() { _, err := kafka.Run(ctx, cfg, []*planner.Plan{old}); ended <- err }()
	fresh := program.Config(w, "new")
	fresh.Loaded, fresh.Timing.Discover, fresh.Monitor = time.Now(), 2*time.Second, nil
	var polls atomic.Int64
	fresh.Between = func(c engine.Client) engine.Client { return &pollCounter{c, &polls} }
	r, err := newRun(fresh, w.Plan(func(p *spec.Pipeline) { one(p); p.MaxFuture *= 2 }))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Prepare(ctx); err != nil {
		t.Fatal(err)
	}
	if err := w.Fake.CreateTopic(b.Topic, 1, nil); err != nil {
		t.Fatal(err)
	}
	w.Client.ForceMetadataRefresh()
	w.FeedAll(100, a, b)
	w.CaughtUp(a, b) // the old version has both topics
	go func() { ended <- r.Memberships(ctx) }()
	w.Await("the old version stands by", func() bool { return log.Count("standing by") > 0 })
	w.Feed(a, 200)
	begun := polls.Load()
	w.Await("the new version could have read them", func() bool { return polls.Load() >= begun+enoughPolls })
	w.Feed(b, 200)
	w.CaughtUp(a, b)
	cancel()
	for range 2 {
		<-ended // they were told to end
	}
	for id, c := range r.Report().Counts {
		if c.Late > 0 || c.Aggregated != 200 {
			t.Errorf("%v: %+v", id, c)
		}
	}
}

// The group's commits of a topic count whether this process has met the topic or not.
// Commits of a topic that was deleted, or that the spec does not name, do not count.
func TestKeptOfTopicsNotMet(t *testing.T) {
	w := world.New(t, 12, map[string]int32{"src-a": 2, "src-b": 3, "src-gone": 1, "other": 1})
	r, err := newRun(program.Config(w, "w"), w.Plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	r.Topics.Add("src-a", [16]byte{})
	ctx, commits := context.Background(), kadm.Offsets{}
	for topic, p := range map[string]int32{"src-a": 1, "src-b": 2, "src-gone": 0, "other": 0} {
		commits.Add(kadm.Offset{Topic: topic, Partition: p, At: 7, LeaderEpoch: -1})
	}
	if err := kadm.NewClient(w.Client).CommitAllOffsets(ctx, r.Group, commits); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(w.Client).DeleteTopic(ctx, "src-gone"); err != nil {
		t.Fatal(err)
	}
	counts, err := r.Kept(ctx)
	if want := map[string]int32{"src-a": 2, "src-b": 3}; err != nil || !maps.Equal(counts, want) {
		t.Errorf("got %v, %v; want %v", counts, err, want)
	}
}
