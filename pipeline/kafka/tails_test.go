package kafka

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// twoTails returns a world with two topics, and a plan that reads their last records at the start.
func twoTails(t *testing.T) (*world, *planner.Plan) {
	w := newWorld(t, 1, map[string]int32{"a": 1, "b": 1})
	w.putTexts("a", 0, epoch, `{"ts":1700000000,"x":1}`)
	w.putTexts("b", 0, epoch, `{"ts":1700000000,"x":1}`)
	return w, testkit.Parsed(t, "pipelines: {p: {source: {topics: [a, b], format: json, time: ts}, window: 1s, operations: sum}}")
}

// A batch that is too large stays so. The start does not wait for it, and the worker says what to do.
func TestTailWithABatchThatIsTooLarge(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w, plan := twoTails(t)
		w.append(stream.Partition{Topic: "b"}, zeroBatch(cluster.MaxBatch+1))
		cfg := w.config("w")
		cfg.UntilEnd = true
		ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second) // A start waits 10 seconds for records that may still come.
		defer cancel()
		if _, err := Run(ctx, cfg, []*planner.Plan{plan}); err == nil || !strings.Contains(err.Error(), "set the offset of the group to 2") {
			t.Errorf("got %v", err)
		}
	})
}
