package supervisor_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The benchmarks here share their process with the broker. The check trial-costs measures the same cases with
// workers of their own, on a real Kafka.

// readings is a broker with topics of plain JSON, and a pipeline that reads them all.
type readings struct {
	testing.TB
	topics   []string
	producer *kgo.Client
	cfg      kafka.Config
	plan     *planner.Plan

	fetches, fetched atomic.Int64 // requests and records of the pipeline
}

func newReadings(tb testing.TB, topics int, sink string) *readings {
	r := &readings{TB: tb}
	for i := range topics {
		r.topics = append(r.topics, fmt.Sprintf("src-%04d", i))
	}
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, r.topics...))
	r.must(err)
	tb.Cleanup(fake.Close)
	r.producer, err = kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.ProducerLinger(0))
	r.must(err)
	tb.Cleanup(r.producer.Close)
	path := filepath.Join(tb.TempDir(), "p.yaml")
	r.must(os.WriteFile(path, fmt.Appendf(nil, `pipelines: {p: {source: {topics: ["src-*"], format: json}, window: 1s, operations: [mean], sink: {topic: %q}}}`, sink), 0o600))
	loaded, err := spec.Load([]string{path}, spec.Options{})
	r.must(err)
	r.plan, err = planner.Compile(loaded.Pipelines[0], planner.Options{})
	r.must(err)
	r.cfg = kafka.Config{Brokers: fake.ListenAddrs(), Group: "g", Log: slog.New(slog.DiscardHandler), Options: []kgo.Opt{kgo.WithHooks(r)}}
	return r
}

func (r *readings) must(err error) {
	if r.Helper(); err != nil {
		r.Fatal(err)
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (r *readings) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.Fetch {
		r.fetches.Add(1)
	}
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (r *readings) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	r.fetched.Add(int64(m.NumRecords))
}

// write writes n records to the topics in turn, with a pause after each.
func (r *readings) write(n int, pause time.Duration) {
	for i := range n {
		r.producer.Produce(r.Context(), &kgo.Record{Topic: r.topics[i%len(r.topics)], Value: []byte(`{"a":1.5,"b":2,"c":-3e2}`)}, nil)
		time.Sleep(pause)
	}
	r.must(r.producer.Flush(r.Context()))
}

// goLive starts the pipeline, and returns when it no longer expects a backlog.
func (r *readings) goLive() {
	ctx, stop := context.WithCancel(r.Context())
	done := make(chan error, 1)
	go func() {
		_, err := kafka.Run(ctx, r.cfg, []*planner.Plan{r.plan})
		done <- err
	}()
	r.Cleanup(func() { stop(); r.must(<-done) })
	for r.fetches.Load() == 0 && len(done) == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(time.Second)
}

// A worker that keeps up does not ask for each record by itself. A slow machine only makes it ask less often.
func TestLiveFetchesArePaced(t *testing.T) {
	world.RunBeside(t)
	const records = 100
	r := newReadings(t, 3, "out")
	r.goLive()
	began, before := time.Now(), r.fetches.Load()
	r.write(records, 3*time.Millisecond)
	for r.fetched.Load() < records && time.Since(began) < time.Minute {
		time.Sleep(10 * time.Millisecond)
	}
	fetches := r.fetches.Load() - before
	if took := time.Since(began); r.fetched.Load() < records || fetches > 3+int64(took/(100*time.Millisecond)) {
		t.Errorf("%d fetches in %v brought %d of %d records", fetches, took, r.fetched.Load(), records)
	}
}

// BenchmarkLive reads 60 topics at about 10 Hz. The requests decide what that costs.
func BenchmarkLive(b *testing.B) {
	r := newReadings(b, 60, "out-{topic}")
	r.goLive()
	before := r.fetches.Load()
	for b.Loop() {
		r.write(60, time.Second/600)
	}
	b.ReportMetric(float64(r.fetches.Load()-before)/b.Elapsed().Seconds(), "fetches/s")
}

// BenchmarkStart starts on topics of 50 records, and reads them. Ten times the topics must take about ten
// times as long.
func BenchmarkStart(b *testing.B) {
	for _, c := range []struct {
		topics int
		sink   string
	}{{200, "all"}, {2000, "all"}, {2000, "{topic}"}} {
		b.Run(fmt.Sprintf("%d-to-%s", c.topics, c.sink), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				r := newReadings(b, c.topics, "out-"+c.sink)
				r.write(50*c.topics, 0)
				r.cfg.UntilEnd, r.cfg.CloseOpen = true, true
				b.StartTimer()
				_, err := kafka.Run(b.Context(), r.cfg, []*planner.Plan{r.plan})
				r.must(err)
			}
		})
	}
}
