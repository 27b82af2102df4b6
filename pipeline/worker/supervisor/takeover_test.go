package supervisor_test

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
)

// A changed spec is rolled out, worker by worker, back and forth, while records come.
// Each window is written once. The specs differ only in settings that do not change
// these results.
func TestRunTakesOver(t *testing.T) {
	w := world.New(t, 12, world.FedTopics())
	w.FeedAll(10, world.Sources...)
	plans := []*planner.Plan{w.Plan(nil), w.Plan(func(p *spec.Pipeline) {
		p.Window.Grace *= 3
		p.MaxFuture *= 2 // so the log is asked from where to read again
	})}
	var log world.Journal
	rng := rand.New(rand.NewPCG(12, 5))
	stopped := make(chan error, 100)
	start := func(name string, plan int) context.CancelFunc {
		ctx, cancel := context.WithCancel(context.Background())
		cfg := program.Config(w, name)
		cfg.Log = slog.New(slog.NewTextHandler(&log, nil)).With("worker", name)
		go func() {
			_, err := kafka.Run(ctx, cfg, plans[plan:plan+1])
			stopped <- err
		}()
		return cancel
	}
	workers := []context.CancelFunc{start("w0", 0), start("w1", 0)}
	n := len(workers)
	w.CaughtUp(world.Sources...)
	for round := range testsize.Rounds(4, 12) { // each replaces one of the two workers
		name, version, replaced := fmt.Sprint("w", n), 1-round/2%2, round%2
		stoodBy := log.Count("standing by")
		next := start(name, version)
		n++
		if rng.IntN(2) == 0 {
			feedSome(w, rng)
		}
		if replaced == 0 { // the other one has the old version
			w.Await("the new version is at work", func() bool {
				return log.Count("standing by") > stoodBy && log.Count("taking over from another version") > 0
			})
		}
		workers[replaced]()
		workers[replaced] = next
		feedSome(w, rng)
		if rng.IntN(2) == 0 {
			w.CaughtUp(world.Sources...)
		}
	}
	for _, stop := range workers {
		stop()
	}
	for range n {
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	}
	if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.Instance = "last" }); err != nil {
		t.Fatal(err)
	}
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
	for _, want := range []string{"standing by", "taking over from another version", `differs_in="[grace max_future]"`, "Add --withdraw if"} {
		if log.Count(want) == 0 {
			t.Errorf("the log does not say %q", want)
		}
	}
}

// A version that may not take over is refused before it joins the group, so it takes
// nothing from the workers that run.
func TestRunRefusesToTakeOver(t *testing.T) {
	w := world.New(t, 12, world.FedTopics())
	w.FeedAll(100, world.Sources...)
	var log world.Journal
	cfg := program.Config(w, "old")
	cfg.Loaded, cfg.Log = time.Now(), slog.New(slog.NewTextHandler(&log, nil))
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended, old := make(chan error, 1), w.Plan(nil)
	go func() { _, err := kafka.Run(ctx, cfg, []*planner.Plan{old}); ended <- err }()
	r, err := newRun(program.Config(w, "admin"), old)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	w.Await("the old version commits", func() bool {
		commits, err := r.Cluster.Commits(ctx, r.Group)
		return err == nil && commits[world.Sources[0]].Offset == 100
	})
	for want, change := range map[string]func(p *spec.Pipeline){
		"differs in sink.topic":     func(p *spec.Pipeline) { p.Sink.Topic = "all" },
		"more than max_replay (20)": func(p *spec.Pipeline) { p.Sources[0].Where, p.MaxReplay = "value0 >= 0", 20 },
	} {
		cfg := program.Config(w, "new")
		cfg.Loaded = time.Now()
		within, done := context.WithTimeout(ctx, world.Patient)
		if _, err := kafka.Run(within, cfg, []*planner.Plan{w.Plan(change)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		done()
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if log.Count("standing by") > 0 {
		t.Errorf("the old version was disturbed:\n%s", &log)
	}
}

// If the offsets of a group are gone, a run is refused. With FromSink it continues
// after the last results in its sinks.
func TestRunResumesFromSink(t *testing.T) {
	w := world.New(t, 13, world.TwoTopics())
	w.FeedAll(200, world.Sources...)
	if _, err := program.UntilEnd(w, func(c *kafka.Config) { c.CloseOpen = false }); err != nil {
		t.Fatal(err)
	}
	before := len(w.Results(w.Topics()...))
	r, err := newRun(program.Config(w, "admin"), w.Plan(nil))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if _, err := kadm.NewClient(w.Client).DeleteGroup(context.Background(), r.Group); err != nil {
		t.Fatal(err)
	}
	w.FeedAll(100, world.Sources...)
	if _, err := program.UntilEnd(w, nil); err == nil || !strings.Contains(err.Error(), "Use --resume-from-sink") {
		t.Fatalf("got %v, want a refusal that names the flag", err)
	}
	report, err := program.UntilEnd(w, func(c *kafka.Config) { c.FromSink = true })
	if err != nil {
		t.Fatal(err)
	}
	results := w.Results(w.Topics()...)
	w.Check(results, math.MaxInt64)
	if int(report.Results) != len(results)-before || before == 0 {
		t.Errorf("%d results, %d of them before, %d since", len(results), before, report.Results)
	}
	for id, c := range report.Counts {
		if c.Late > 0 || c.Bad > 0 {
			t.Errorf("%v: %+v: what is written already is neither late nor bad", id, c)
		}
	}
	wantShardsRefused(w)
}

// wantShardsRefused checks that a run is refused if several shards share one sink:
// their results cannot be told apart.
func wantShardsRefused(w *world.World) {
	w.T.Helper()
	plan := w.Plan(func(p *spec.Pipeline) { p.Shard, p.GroupBy = spec.ShardPartition, []string{"$partition"} })
	cfg := program.Config(w, "w")
	cfg.Group, cfg.FromSink, cfg.UntilEnd = "other", true, true
	ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
	defer cancel()
	if _, err := kafka.Run(ctx, cfg, []*planner.Plan{plan}); err == nil || !strings.Contains(err.Error(), "does not work with `shard: partition`") {
		w.T.Errorf("got %v, want a refusal", err)
	}
}
