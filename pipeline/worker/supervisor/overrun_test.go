package supervisor_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A window whose results take longer than a transaction may is written in a longer one, and once.
func TestWindowOutlastsItsTransaction(t *testing.T) {
	for name, operation := range map[string]string{"in pages": "sum", "exact quantiles": "median", "carry": "increase"} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			if log := playOverrun(t, operation, "900000"); log.Count("asking for longer transactions") == 0 || log.Count("transaction.max.timeout.ms") > 0 {
				t.Errorf("the log says\n%s", log)
			}
		}))
	}
}

// If brokers refuse that, the log says so, and the worker goes on trying.
func TestBrokersRefuseLongerTransactions(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		if log := playOverrun(t, "sum", "600"); log.Count("transaction.max.timeout.ms") == 0 {
			t.Errorf("the log says\n%s", log)
		}
	})
}

// playOverrun writes a window to brokers that are too slow for it until the worker has asked for more time.
func playOverrun(t *testing.T, operation, allowed string) *world.Journal {
	const groups, timeout = 60, 600 * time.Millisecond
	w := world.NewGuarded(t, 1, map[string]int32{"wells": 1}, nil, kfake.BrokerConfigs(map[string]string{"transaction.max.timeout.ms": allowed}))
	w.Create("out", map[string]string{"max.message.bytes": "1100", "retention.ms": "-1"}) // each result takes a request
	texts := make([]string, groups)
	for i := range texts {
		texts[i] = fmt.Sprintf(`{"well":"%0300d","n":1}`, i)
	}
	w.PutTexts("wells", 0, world.Epoch, texts...)
	var asked atomic.Bool
	w.Fake.ControlKey(int16(kmsg.InitProducerID), func(req kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		if r := req.(*kmsg.InitProducerIDRequest); r.TransactionalID != nil && int64(r.TransactionTimeoutMillis) > timeout.Milliseconds() {
			asked.Store(true)
		}
		return nil, nil, false
	})
	w.Fake.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if w.Fake.KeepControl(); !asked.Load() && req.(*kmsg.ProduceRequest).TransactionID != nil {
			w.Fake.SleepControl(func() { time.Sleep(timeout / 20) })
		}
		return nil, nil, false
	})
	plan, err := planner.Compile(testkit.Parsed(t, "pipelines: {p: {source: {topics: [wells], format: json}, window: 24h, group_by: well, "+
		"operations: ["+operation+"], sink: {topic: out}}}").Spec, planner.Options{Results: 2})
	if err != nil {
		t.Fatal(err)
	}
	var log world.Journal
	cfg := program.Config(w, "w")
	cfg.UntilEnd, cfg.CloseOpen, cfg.Registries, cfg.Log = true, true, nil, slog.New(slog.NewTextHandler(&log, nil))
	cfg.Timing.Transaction = timeout
	ctx, cancel := context.WithTimeout(t.Context(), world.Patient)
	defer cancel()
	if _, err := kafka.Run(ctx, cfg, []*planner.Plan{plan}); err != nil {
		t.Fatalf("%v\n%s", err, &log)
	}
	if n := len(w.Texts("out")); n != groups {
		t.Errorf("%d results, want %d", n, groups)
	}
	return &log
}
