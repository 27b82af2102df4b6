package supervisor_test

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// accounts returns the sum over a pipeline's partitions.
func accounts(p status.Pipeline) (sum engine.Counts) {
	for _, c := range p.Counts {
		sum.Add(c)
	}
	return sum
}

// All kinds of records come at once, with hopping windows and groups. Each offset is
// counted in one way. A record counts as aggregated once, however many windows and
// aggregates it is in.
func TestMonitorAccounts(t *testing.T) {
	w := world.New(t, 11, map[string]int32{"src-a": 1})
	id := stream.Partition{Topic: "src-a", ID: 0}
	plan := w.Plan(func(p *spec.Pipeline) {
		p.Window.Advance = 250 * time.Millisecond
		p.GroupBy = []string{"value0"}
		p.MaxGroups = 20
		p.Sources[0].Where = "value0 != 7"
	})
	w.Feed(id, 200)
	first := program.Finish(w, plan)
	mixed(w, id) // late by committed-through
	second := program.Finish(w, plan)
	begun := accounts(first)
	c, end := accounts(second), w.End(id)
	if begun.Offsets()+c.Offsets() != end || c.Aggregated == 0 || c.Filtered == 0 || c.Late == 0 || c.Bad == 0 || c.Other == 0 || c.LatePartial == 0 {
		t.Errorf("of %d offsets: %+v and %+v", end, begun, c)
	}
	if second.Letters != c.Bad+c.Late || second.Results == 0 || second.Commits.Count == 0 {
		t.Errorf("%d dead letters, %d results in %d commits; %+v", second.Letters, second.Results, second.Commits.Count, c)
	}
}

// A pipeline that runs again in the same process continues its counts: Prometheus takes a counter
// that falls for a new process.
func TestMonitorOfSeveralRuns(t *testing.T) {
	w := world.New(t, 13, map[string]int32{"src-a": 1})
	id, plan := stream.Partition{Topic: "src-a", ID: 0}, w.Plan(nil)
	cfg := program.Config(w, "w")
	cfg.UntilEnd = true
	var before status.Pipeline
	var began time.Time
	for range 2 {
		w.Feed(id, 100)
		began = time.Now()
		if _, err := kafka.Run(t.Context(), cfg, []*planner.Plan{plan}); err != nil {
			t.Fatal(err)
		}
		now := cfg.Monitor.Pipelines()[0]
		if read := accounts(now).Offsets() - accounts(before).Offsets(); read < 100 || now.Results <= before.Results || now.Windows != now.Results {
			t.Errorf("%d more offsets are accounted for; %d results of %d windows, and %d before", read, now.Results, now.Windows, before.Results)
		}
		before = now
	}
	if delay := began.Sub(time.UnixMilli(w.Clock[id])); before.Delay < delay || before.Delay > delay+time.Hour {
		t.Errorf("the newest window ended about %v ago, and its delay is %v", delay, before.Delay)
	}
}

// Only the rollup is long enough for a snapshot.
func TestMonitorHasSnapshotsOfRollups(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("meters", map[string]string{"retention.ms": "172800000"})
	w.PutTexts("meters", 0, time.Now(), `{"a":1}`)
	_, stop := program.Start(w, testkit.Parsed(t, "pipelines: {m: {source: {topics: meters, format: json}, window: 1s, rollups: 120mo, operations: [sum]}}"))
	defer stop()
	w.Await("the size and time of a snapshot", func() bool {
		return slices.ContainsFunc(w.Monitor.Pipelines(), func(p status.Pipeline) bool {
			shards := p.Worker.Shards
			return len(shards) > 0 && shards[0].Partitions[0].SnapshotBytes > 0 && shards[0].Partitions[0].SnapshotTime > 0
		})
	})
}

// mixed writes records that are filtered, bad, or late for some or all windows. They
// are in transactions, some of which are aborted.
func mixed(w *world.World, id stream.Partition) {
	w.T.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(w.Fake.ListenAddrs()...), kgo.TransactionalID("upstream"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(20*time.Millisecond))
	if err != nil {
		w.T.Fatal(err)
	}
	defer client.Close()
	rng := rand.New(rand.NewPCG(5, 5))
	for i := range 40 {
		if err := client.BeginTransaction(); err != nil {
			w.T.Fatal(err)
		}
		for range 1 + rng.IntN(10) {
			client.Produce(context.Background(), odd(w, id, rng), func(_ *kgo.Record, err error) {
				if err != nil {
					w.T.Error(err)
				}
			})
		}
		err := errors.Join(client.Flush(context.Background()), client.EndTransaction(context.Background(), kgo.TransactionEndTry(i%3 > 0)))
		if err != nil {
			w.T.Fatal(err)
		}
		w.Feed(id, 5)
	}
}

// odd makes one record: bad, filtered, or late by any span.
func odd(w *world.World, id stream.Partition, rng *rand.Rand) *kgo.Record {
	at := w.Clock[id] - rng.Int64N(4*world.SizeMS)
	value := w.ValueOf(id.Topic, at, []float64{7, 8}[rng.IntN(2)])
	if rng.IntN(4) == 0 {
		value = []byte("no record")
	}
	return &kgo.Record{Topic: id.Topic, Partition: id.ID, Timestamp: time.UnixMilli(at), Value: value}
}

// Without a monitor a pipeline still works, and still logs its problems.
func TestNobodyAsks(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"meters": 1})
	w.PutTexts("meters", 0, world.Epoch, `{"a":1}`, "nonsense")
	var log strings.Builder
	cfg := program.Config(w, "w")
	cfg.UntilEnd = true
	cfg.Monitor = nil
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	plan := testkit.Parsed(t, "pipelines: {m: {source: {topics: meters, format: json}, window: 1m, operations: sum}}")
	if _, err := kafka.Run(t.Context(), cfg, []*planner.Plan{plan}); err != nil || !strings.Contains(log.String(), "code=bad-records") {
		t.Errorf("%v\n%s", err, &log)
	}
}

// The last day ended hours before the last minute. That says nothing about how the pipeline keeps up.
func TestDelayIsOfTheShortestWindows(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"meters": 1})
	midnight := time.Now().Truncate(24 * time.Hour).Add(-24 * time.Hour)
	for _, after := range []time.Duration{-time.Hour, 10*time.Hour - time.Minute, 10*time.Hour + 5*time.Second} {
		w.PutTexts("meters", 0, midnight.Add(after), `{"a":1}`)
	}
	cfg := program.Config(w, "w")
	cfg.UntilEnd = true
	plan := testkit.Parsed(t, "pipelines: {m: {source: {topics: meters, format: json}, window: {size: 1m, grace: 1s}, rollups: 1d, idle: off, operations: sum}}")
	if _, err := kafka.Run(t.Context(), cfg, []*planner.Plan{plan}); err != nil {
		t.Fatal(err)
	}
	if p, most := cfg.Monitor.Pipelines()[0], time.Since(midnight.Add(10*time.Hour)); p.Windows != 3 || p.Delay <= 0 || p.Delay > most {
		t.Errorf("%d windows with a delay of %v; want 3, and at most %v", p.Windows, p.Delay, most)
	}
}
