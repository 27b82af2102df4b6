package supervisor

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/memory"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reports the size of a pipeline to the memory watchdog, and ends the pipeline if the watchdog chooses it. It
// then ends as in a shutdown, so its last commit stays valid and its records wait in Kafka.

// outOfMemory is the error of a pipeline that the watchdog has stopped. It wraps a Stop.
type outOfMemory struct{ error }

func (e outOfMemory) Unwrap() error { return e.error }

func isOutOfMemory(err error) bool { return errors.As(err, new(outOfMemory)) }

// runWithinMemory is runPlan under the memory watchdog, if there is one.
func runWithinMemory(ctx context.Context, cfg Config, plan *planner.Plan, stops func(error)) (Report, error) {
	if cfg.watchdog == nil {
		return runPlan(ctx, cfg, plan, stops)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	meter := &memoryMeter{watchdog: cfg.watchdog}
	meter.account = cfg.watchdog.Open(func(s memory.Shortage) { cancel(explainShortage(s, meter.total())) })
	defer meter.account.Close()
	cfg.meter = meter

	report, err := runPlan(ctx, cfg, plan, stops)
	if cause := context.Cause(ctx); isOutOfMemory(cause) {
		return report, cause
	}
	return report, err
}

// workerRole tells apart the two workers that a pipeline can have at a time, each in a goroutine of its own.
type workerRole int

const (
	liveWorker workerRole = iota
	revisingWorker
	workerRoles
)

// memoryMeter measures the workers of one pipeline. Without a watchdog it is nil, and its methods do nothing.
type memoryMeter struct {
	watchdog *memory.Watchdog
	account  *memory.Account

	// measuredAt and took say when each worker was last measured, and how long that took. Only its goroutine uses them.
	measuredAt [workerRoles]time.Time
	took       [workerRoles]time.Duration

	mu         sync.Mutex
	footprints [workerRoles]engine.Footprint
}

// stepped measures a worker after a step, if that is due.
func (m *memoryMeter) stepped(role workerRole, w *engine.Worker) {
	if m == nil || time.Since(m.measuredAt[role]) < m.account.Interval(m.took[role]) {
		return
	}
	m.measuredAt[role] = time.Now()
	footprint := w.Footprint()
	// The time may only double, because a goroutine that had to wait for a processor must not put off its next report.
	m.took[role] = min(time.Since(m.measuredAt[role]), 2*m.took[role]+time.Microsecond)
	m.report(role, footprint)
}

// limitWait shortens the default wait of the live worker if the watchdog asks for that, and restores it when there is room
// again.
func (m *memoryMeter) limitWait(w *engine.Worker) {
	switch {
	case m == nil:
	case m.account.TakeRequestToWaitLess():
		w.WaitLess()
	case m.watchdog.HasRoomToWait():
		w.WaitFully()
	}
}

// ended notes that a worker's state is garbage.
func (m *memoryMeter) ended(role workerRole) {
	if m != nil {
		m.report(role, engine.Footprint{})
	}
}

func (m *memoryMeter) report(role workerRole, footprint engine.Footprint) {
	m.mu.Lock()
	m.footprints[role] = footprint
	m.mu.Unlock()

	total := m.total()
	m.account.Report(memory.Usage{State: total.Bytes(), Burst: footprint.Burst, CanWaitLess: total.CanWaitLess})
}

// total returns the footprint of both workers together.
func (m *memoryMeter) total() (sum engine.Footprint) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, f := range m.footprints {
		sum.Windows += f.Windows
		sum.Unique += f.Unique
		sum.Carry += f.Carry
		sum.Groups += f.Groups
		sum.CanWaitLess = sum.CanWaitLess || f.CanWaitLess
		sum.Burst = max(sum.Burst, f.Burst)
	}
	return sum
}

// largeGroup is the average size of a group, in bytes, from which its values are to blame rather than the number of groups.
const largeGroup = 32 << 10

func explainShortage(s memory.Shortage, f engine.Footprint) error {
	holds := "open windows with " + words.Plural(max(f.Groups, 1), "group")
	cure := "Remove any field from group_by or series that is new in almost every record, such as a request id, or use shorter windows"
	switch {
	case f.Unique > max(f.Windows, f.Carry):
		holds = "the rows that deduplication remembers"
		cure = "Shorten unique.within"
	case f.Carry > f.Windows:
		holds = "the last samples of its series"
		cure = "Shorten max_gap, or remove short-lived ids from group_by and series"
	case f.Windows > int64(f.Groups)*largeGroup:
		cure = "Use shorter windows, fewer fields, or approximate functions in place of exact distinct counts and quantiles"
	}
	return outOfMemory{stream.Stopf("the process is running out of memory (it uses %s, and its memory limit is %s), and this "+
		"pipeline has the largest state. It holds about %s, mostly for %s, and may need another %s at any moment. Its records wait "+
		"in Kafka. %s. If the spec is right, give the process more memory, or turn this protection off with `--memory-limit off`",
		mebibytes(s.Used), mebibytes(s.Limit), mebibytes(f.Bytes()), holds, mebibytes(f.Burst), cure)}
}

func mebibytes(bytes int64) string { return fmt.Sprint(words.Number((bytes+1<<20-1)>>20), " MiB") }
