package kafka

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/internal/commandapi/explainapi"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// This file has the cases of audit and explain that need a clock. The others are in cmd/aggrun.

// audit returns the summary of an audit, and a text with its log and the reasons of its verdicts.
func (w *world) audit(text string, from, to time.Time) (*auditapi.Summary, string) {
	w.t.Helper()
	var log bytes.Buffer
	cfg := w.config("")
	cfg.Registries = nil
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	summary, err := Audit(w.t.Context(), cfg, []*planner.Plan{testkit.Parsed(w.t, text)}, auditapi.Options{
		From:     from,
		To:       to,
		Selects:  func(spec.Window) bool { return true },
		Allows:   func(string, string) bool { return false },
		Progress: func(string, string, int64, int64) {},
		Report: func(r *auditapi.Result) error {
			log.WriteString(r.Reason + "\n")
			return nil
		},
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return summary, log.String()
}

// holdTransaction leaves a transaction open in t1, with a record at the present time.
func (w *world) holdTransaction(producer *kgo.Client) {
	w.t.Helper()
	if err := producer.BeginTransaction(); err != nil {
		w.t.Error(err)
	}
	if err := producer.ProduceSync(w.t.Context(), &kgo.Record{Topic: "t1", Value: []byte(`{"id":"a","x":1}`)}).FirstErr(); err != nil {
		w.t.Error(err)
	}
}

func (w *world) transactionalProducer() *kgo.Client {
	options := append(networkOf(w.t).clientOptions(), kgo.SeedBrokers(w.fake.ListenAddrs()...), kgo.TransactionalID("other"),
		kgo.TransactionTimeout(time.Hour))
	producer, err := kgo.NewClient(options...)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(producer.Close)
	return producer
}

func TestAuditBesideOpenTransactions(t *testing.T) {
	text := grouped("id", "1h", ", rollups: [2h]")
	text = strings.Replace(text, "topic: out", `topic: "out-{size}"`, 1)
	begin := func(t *testing.T) (*world, *kgo.Client) {
		w := newGuardedWorld(t, 1, map[string]int32{"t1": 1}, nil, kfake.BrokerConfigs(map[string]string{"transaction.max.timeout.ms": "3600000"}))
		w.putEvery("t1", onApril(1, 0), time.Hour, 2)
		w.mustRun(text)
		producer := w.transactionalProducer()
		w.holdTransaction(producer)
		return w, producer
	}
	// commitEvery keeps a transaction open all the time, until the function that it returns is called.
	commitEvery := func(w *world, producer *kgo.Client, interval time.Duration) (stop func()) {
		stopped := make(chan struct{})
		go func() {
			for {
				select {
				case <-stopped:
					return
				case <-time.After(interval):
				}
				if err := producer.EndTransaction(w.t.Context(), kgo.TryCommit); err != nil {
					w.t.Error(err)
				}
				w.holdTransaction(producer)
			}
		}()
		return func() { stopped <- struct{}{} }
	}

	t.Run("a healthy producer", virtually(func(t *testing.T) {
		w, producer := begin(t)
		defer commitEvery(w, producer, time.Minute)()
		began := time.Now()
		summary, log := w.audit(text, onApril(1, 0), onApril(1, 2))
		if !summary.Passed || time.Since(began) > 90*time.Second {
			t.Errorf("the audit has to pass after one commit, but ends after %v with %+v:\n%s", time.Since(began), summary, log)
		}
	}))
	t.Run("a late record is hidden", virtually(func(t *testing.T) {
		w, producer := begin(t)
		w.putOne("t1", onApril(1, 1))
		defer commitEvery(w, producer, 5*time.Minute)()
		summary, log := w.audit(text, onApril(1, 0), onApril(1, 2))
		w.wantLog(log, "open transaction", "t1/0")
		if summary.Passed || summary.Sizes[0].Sinks[0].Different != 1 {
			t.Errorf("the audit has not found the late record: %+v", summary.Sizes[0].Sinks[0])
		}
	}))
	t.Run("a transaction hangs", virtually(func(t *testing.T) {
		w, _ := begin(t)
		began := time.Now()
		summary, log := w.audit(text, time.Time{}, time.Time{})
		w.wantLog(log, "t1/0", "find-hanging")
		if waited := time.Since(began); waited.Round(time.Minute) != 15*time.Minute {
			t.Errorf("the audit has waited for %v, want 15 minutes for both sizes together", waited)
		}
		for _, size := range summary.Sizes {
			if got := *size.Sinks[0]; summary.Passed || got != (auditapi.Sink{Sink: got.Sink, Unchecked: 1}) {
				t.Errorf("got %+v, want an unchecked sink", got)
			}
		}
	}))
	t.Run("explain names the partition", virtually(func(t *testing.T) {
		w, _ := begin(t)
		cfg := w.config("")
		cfg.Registries = nil
		var notes string
		began := time.Now()
		report, err := Explain(t.Context(), cfg, testkit.Parsed(t, text).Sizes()[0], explainapi.Options{
			At:       onApril(1, 0),
			Row:      func([]string, []any) error { return nil },
			Note:     func(text string) { notes += text },
			Progress: func(string, int64, int64) {},
		})
		waited := time.Since(began)
		if err != nil || report.Rows[explainapi.Counted] != 1 || !strings.Contains(notes, "t1/0") || waited < 10*time.Second || waited > 20*time.Second {
			t.Errorf("after %v, got %+v, the error %v and the notes %q", waited, report, err, notes)
		}
	}))
}

// A record has a wrong date, is rejected, and is sent again with the right one. Once that date has passed, nothing about the
// record says that it was rejected.
func TestAuditAfterAWrongDateHasPassed(t *testing.T) {
	const day = 24 * time.Hour
	text := strings.Replace(grouped("id", "1d", ""), "format: json", "format: json, time: {field: t, unit: s}", 1)
	text = strings.Replace(text, "partitions: 1", "partitions: 1, config: {retention.ms: -1}", 1)
	for name, ahead := range map[string]time.Duration{"a window with a warning": 2 * day, "too far ahead for a warning": 40 * day} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newWorld(t, 1, nil)
			w.create("t1", map[string]string{"retention.ms": "-1"})
			put := func(at time.Time) {
				w.putTexts("t1", 0, time.Now(), fmt.Sprintf(`{"id":"a","x":10,"t":%d}`, at.Unix()))
			}
			run := func() {
				if log, err := w.runLogged(text); err != nil {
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
			summary, _ := w.audit(text, time.Time{}, time.Time{})
			if len(summary.Repairs) != 1 || !summary.Repairs[0].Review || !strings.Contains(fmt.Sprint(summary.Repairs), "max_future") {
				t.Errorf("the repair would count the record a second time: %+v", summary.Repairs)
			}
		}))
	}
}
