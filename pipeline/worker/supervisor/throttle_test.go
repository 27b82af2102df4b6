package supervisor_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// quota makes the brokers ask for pauses when the workers write more than so many bytes a second.
func quota(w *world.World, rate float64) {
	w.T.Helper()
	direct, err := kgo.NewClient(append(world.NetworkOf(w.T).ClientOptions(), kgo.SeedBrokers(w.Fake.ListenAddrs()...))...)
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(direct.Close)
	const passed = 4711 // marks a request that is on its way to the broker itself
	var mu sync.Mutex
	var due time.Time // when all that was written would have been written at the rate
	w.Fake.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (resp kmsg.Response, err error, handled bool) {
		w.Fake.KeepControl()
		produce := req.(*kmsg.ProduceRequest)
		if produce.TimeoutMillis == passed || produce.TransactionID == nil {
			return nil, nil, false
		}
		again, node := *produce, w.Fake.CurrentNode()
		again.TimeoutMillis = passed
		w.Fake.SleepControl(func() { resp, err = direct.Broker(int(node)).Request(context.Background(), &again) })
		if err != nil {
			return nil, err, true
		}
		size := 0
		for _, t := range produce.Topics {
			for _, p := range t.Partitions {
				size += len(p.Records)
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if now := time.Now(); due.Before(now) {
			due = now
		}
		due = due.Add(time.Duration(float64(size) / rate * float64(time.Second)))
		resp.(*kmsg.ProduceResponse).ThrottleMillis = int32(time.Until(due).Milliseconds())
		return resp, nil, true
	})
}

// If brokers ask for a pause, the worker writes fewer results at once. It does not lose its session,
// and writes each result once.
func TestQuota(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) { playQuota(t, "window: 10ms") })
}

// The results of one window are in one commit, so the worker pauses within it.
func TestQuotaWithManyGroups(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) { playQuota(t, "window: 24h, group_by: n, aggregates: {all: sum(n)}") })
}

func playQuota(t *testing.T, window string) {
	const windows = 4000
	w := world.New(t, 1, map[string]int32{"wells": 1})
	texts := make([]string, windows)
	for i := range texts {
		texts[i] = fmt.Sprintf(`{"n":%d}`, i)
	}
	w.PutTexts("wells", 0, world.Epoch, texts...)
	quota(w, 15_000)
	var log world.Journal
	cfg := program.Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Registries, cfg.Log = true, true, nil, slog.New(slog.NewTextHandler(&log, nil))
	cfg.Timing.Transaction = world.Patient
	cfg.Options = append(cfg.Options, kgo.ProducerBatchMaxBytes(20_000)) // a commit takes several requests
	ctx, cancel := context.WithTimeout(t.Context(), world.Patient)
	defer cancel()
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: [wells], format: json}, "+window+", operations: [sum], min_sample_size: 1, sink: {topic: out}}}")
	if _, err := kafka.Run(ctx, cfg, []*planner.Plan{plan}); err != nil {
		t.Fatal(err)
	}
	if n := len(w.Texts("out")); n != windows {
		t.Errorf("%d results, want %d", n, windows)
	}
	if log.Count("code=group-rejoined") > 0 || log.Count("(producer_byte_rate or request_percentage)") != 1 {
		t.Errorf("the log says\n%s", &log)
	}
}
