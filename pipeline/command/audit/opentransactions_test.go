package audit_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/command/explain"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has the cases of audit and explain that need a clock.

// holdTransaction leaves a transaction open in t1, with a record at the present time.
func holdTransaction(w *world.World, producer *kgo.Client) {
	w.T.Helper()
	if err := producer.BeginTransaction(); err != nil {
		w.T.Error(err)
	}
	if err := producer.ProduceSync(w.T.Context(), &kgo.Record{Topic: "t1", Value: []byte(`{"id":"a","x":1}`)}).FirstErr(); err != nil {
		w.T.Error(err)
	}
}

func transactionalProducer(w *world.World) *kgo.Client {
	options := append(world.NetworkOf(w.T).ClientOptions(), kgo.SeedBrokers(w.Fake.ListenAddrs()...), kgo.TransactionalID("other"),
		kgo.TransactionTimeout(time.Hour))
	producer, err := kgo.NewClient(options...)
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(producer.Close)
	return producer
}

func TestAuditBesideOpenTransactions(t *testing.T) {
	text := world.Grouped("id", "1h", ", rollups: [2h]")
	text = strings.Replace(text, "topic: out", `topic: "out-{size}"`, 1)
	begin := func(t *testing.T) (*world.World, *kgo.Client) {
		w := world.NewGuarded(t, 1, map[string]int32{"t1": 1}, nil, kfake.BrokerConfigs(map[string]string{"transaction.max.timeout.ms": "3600000"}))
		w.PutEvery("t1", world.OnApril(1, 0), time.Hour, 2)
		program.MustRun(w, text)
		producer := transactionalProducer(w)
		holdTransaction(w, producer)
		return w, producer
	}
	// commitEvery keeps a transaction open all the time, until the function that it returns is called.
	commitEvery := func(w *world.World, producer *kgo.Client, interval time.Duration) (stop func()) {
		stopped := make(chan struct{})
		go func() {
			for {
				select {
				case <-stopped:
					return
				case <-time.After(interval):
				}
				if err := producer.EndTransaction(w.T.Context(), kgo.TryCommit); err != nil {
					w.T.Error(err)
				}
				holdTransaction(w, producer)
			}
		}()
		return func() { stopped <- struct{}{} }
	}

	t.Run("a healthy producer", world.Virtually(func(t *testing.T) {
		w, producer := begin(t)
		defer commitEvery(w, producer, time.Minute)()
		began := time.Now()
		summary, log := program.Audit(w, text, world.OnApril(1, 0), world.OnApril(1, 2))
		if !summary.Passed || time.Since(began) > 90*time.Second {
			t.Errorf("the audit has to pass after one commit, but ends after %v with %+v:\n%s", time.Since(began), summary, log)
		}
	}))
	t.Run("a late record is hidden", world.Virtually(func(t *testing.T) {
		w, producer := begin(t)
		w.PutOne("t1", world.OnApril(1, 1))
		defer commitEvery(w, producer, 5*time.Minute)()
		summary, log := program.Audit(w, text, world.OnApril(1, 0), world.OnApril(1, 2))
		w.WantLog(log, "open transaction", "t1/0")
		if summary.Passed || summary.Sizes[0].Sinks[0].Different != 1 {
			t.Errorf("the audit has not found the late record: %+v", summary.Sizes[0].Sinks[0])
		}
	}))
	t.Run("a transaction hangs", world.Virtually(func(t *testing.T) {
		w, _ := begin(t)
		began := time.Now()
		summary, log := program.Audit(w, text, time.Time{}, time.Time{})
		w.WantLog(log, "t1/0", "find-hanging")
		if waited := time.Since(began); waited.Round(time.Minute) != 15*time.Minute {
			t.Errorf("the audit has waited for %v, want 15 minutes for both sizes together", waited)
		}
		for _, size := range summary.Sizes {
			if got := *size.Sinks[0]; summary.Passed || got != (audit.Sink{Sink: got.Sink, Unchecked: 1}) {
				t.Errorf("got %+v, want an unchecked sink", got)
			}
		}
	}))
	t.Run("explain names the partition", world.Virtually(func(t *testing.T) {
		w, _ := begin(t)
		cfg := program.Config(w, "")
		cfg.Registries = nil
		var notes string
		began := time.Now()
		report, err := explain.Run(t.Context(), cfg, testkit.Parsed(t, text).Sizes()[0], explain.Options{
			At:       world.OnApril(1, 0),
			Row:      func([]string, []any) error { return nil },
			Note:     func(text string) { notes += text },
			Progress: func(string, int64, int64) {},
		})
		waited := time.Since(began)
		if err != nil || report.Rows[explain.Counted] != 1 || !strings.Contains(notes, "t1/0") || waited < 10*time.Second || waited > 20*time.Second {
			t.Errorf("after %v, got %+v, the error %v and the notes %q", waited, report, err, notes)
		}
	}))
}

// A record has a wrong date, is rejected, and is sent again with the right one. Once that date has passed, nothing about the
// record says that it was rejected.
func TestAuditAfterAWrongDateHasPassed(t *testing.T) {
	const day = 24 * time.Hour
	text := strings.Replace(world.Grouped("id", "1d", ""), "format: json", "format: json, time: {field: t, unit: s}", 1)
	text = strings.Replace(text, "partitions: 1", "partitions: 1, config: {retention.ms: -1}", 1)
	for name, ahead := range map[string]time.Duration{"a window with a warning": 2 * day, "too far ahead for a warning": 40 * day} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, nil)
			w.Create("t1", map[string]string{"retention.ms": "-1"})
			put := func(at time.Time) {
				w.PutTexts("t1", 0, time.Now(), fmt.Sprintf(`{"id":"a","x":10,"t":%d}`, at.Unix()))
			}
			run := func() {
				if log, err := program.RunLogged(w, text); err != nil {
					t.Fatal(err, log)
				}
			}
			wrongDate := time.Now().Add(ahead)
			put(wrongDate)
			put(time.Now())
			run()
			for range ahead/day + 2 {
				time.Sleep(day)
				put(time.Now())
				run()
			}
			summary, _ := program.Audit(w, text, time.Time{}, time.Time{})
			if len(summary.Repairs) != 1 || !summary.Repairs[0].Review || !strings.Contains(fmt.Sprint(summary.Repairs), "max_future") {
				t.Errorf("the repair would count the record a second time: %+v", summary.Repairs)
			}
		}))
	}
}
