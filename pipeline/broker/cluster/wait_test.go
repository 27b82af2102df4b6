package cluster

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aggrun/aggrun/pipeline/broker/guard"
)

func divide(a, b int64) int64 { return a / b }

// A panic in one of the parallel checks reaches the caller, with the stack in which it began.
func TestPanicInEach(t *testing.T) {
	var log strings.Builder
	var sum atomic.Int64
	err := guard.Do(slog.New(slog.NewTextHandler(&log, nil)), func() {
		Each([]int64{2, 0, 3}, func(n int64) { sum.Add(divide(6, n)) })
	})
	if !IsUserError(err) || !strings.Contains(err.Error(), "divide by zero") || !strings.Contains(log.String(), "cluster.divide(") || sum.Load() != 5 {
		t.Errorf("got %v, the sum %d, and the log %s", err, sum.Load(), &log)
	}
}
