// Package program runs aggrun in a world, through the functions that the commands call. Only external test packages,
// such as backfill_test, can import it, because it depends on nearly the whole program.
//
// Most functions take a spec as YAML text, and flags, which are functions that change the kafka.Config. Each test ends
// with a check that the workers have accounted for every offset that they have committed.
package program

import (
	"io"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
)

// This file configures a process for a world, and has the changes of that configuration that many tests make.

// AsWorker logs in as the user whose permissions World.Deny takes.
func AsWorker(c *kafka.Config) { c.Options = append(c.Options, world.AsUser("worker")) }

// KeepOpen leaves the windows open that the records have not closed.
func KeepOpen(c *kafka.Config) { c.CloseOpen = false }

// WithRegistry gives a process the registry of the sources, and none for results.
func WithRegistry(w *world.World) func(*kafka.Config) {
	return func(c *kafka.Config) { c.Registries = map[string]string{"source": w.Source} }
}

// checkAccounts compares the offsets that are accounted for with how far commits moved.
// Each test of a run ends with it (Config).
func checkAccounts(t *testing.T, m *monitor.Monitor) {
	t.Helper()
	for _, p := range m.Pipelines() {
		for id, moved := range p.Offsets {
			if c := p.Counts[id]; c.Offsets() != moved || c.LatePartial > c.Aggregated {
				t.Errorf("pipeline %s, %v: commits moved %d offsets, and %d are accounted for: %+v", p.Name, id, moved, c.Offsets(), c)
			}
		}
		for id, c := range p.Counts {
			if _, known := p.Offsets[id]; !known {
				t.Errorf("pipeline %s, %v: %+v are accounted for, and nothing was committed", p.Name, id, c)
			}
		}
	}
}

// Config returns the configuration of a process with short timeouts. It logs only if AGGRUN_TEST_LOG is set.
func Config(w *world.World, instance string) kafka.Config {
	var out io.Writer = io.Discard
	if os.Getenv("AGGRUN_TEST_LOG") != "" {
		out = os.Stderr
	}
	monitor := kafka.NewMonitor()
	w.T.Cleanup(func() { checkAccounts(w.T, monitor) })
	return kafka.Config{
		Monitor: monitor, Options: world.NetworkOf(w.T).ClientOptions(),
		Brokers: w.Fake.ListenAddrs(), Registries: map[string]string{"source": w.Source, "sink": w.Sink},
		Group: "g", Instance: instance, Log: slog.New(slog.NewTextHandler(out, nil)).With("worker", instance),
		Timing: member.Timing{
			Session: 1500 * time.Millisecond, Heartbeat: 100 * time.Millisecond, Rebalance: 1500 * time.Millisecond,
			Transaction: 2 * time.Second, Discover: 300 * time.Millisecond, MetadataMin: 20 * time.Millisecond, Schema: 100 * time.Millisecond,
		},
		Fatal: func(err error) { panic(err) },
	}
}
