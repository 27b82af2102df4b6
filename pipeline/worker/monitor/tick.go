package monitor

import (
	"context"
	"log/slog"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file updates the problems that depend on the clock alone, such as a worker that hangs.

// TickEvery is how often such problems are updated.
const TickEvery = 5 * time.Second

// Tick updates the problems of all pipelines until ctx ends. It needs a goroutine of its own, because a worker that
// hangs cannot report that itself.
func (m *Monitor) Tick(ctx context.Context, log *slog.Logger) {
	ticker := time.NewTicker(TickEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		m.reportRejection()
		for _, w := range m.Watches() {
			w.tick(log)
		}
	}
}

func (w *Watch) tick(log *slog.Logger) {
	var logged error // A bug in reporting must not end the process.
	defer guard.Recover(log, &logged)
	is := w.Status()
	status.ReportStalls(w.Problems, &is, time.Now())
	w.reportDisplaced(is.State)
	w.Problems.Tick()
}
