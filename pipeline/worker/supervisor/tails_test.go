package supervisor_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// twoTails returns a world with two topics, and a plan that reads their last records at the start.
func twoTails(t *testing.T) (*world.World, *planner.Plan) {
	w := world.New(t, 1, map[string]int32{"a": 1, "b": 1})
	w.PutTexts("a", 0, world.Epoch, `{"ts":1700000000,"x":1}`)
	w.PutTexts("b", 0, world.Epoch, `{"ts":1700000000,"x":1}`)
	return w, testkit.Parsed(t, "pipelines: {p: {source: {topics: [a, b], format: json, time: ts}, window: 1s, operations: sum}}")
}

// A batch that is too large stays so. The start does not wait for it, and the worker says what to do.
func TestTailWithABatchThatIsTooLarge(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w, plan := twoTails(t)
		appendBatch(w, stream.Partition{Topic: "b"}, zeroBatch(cluster.MaxBatch+1))
		cfg := program.Config(w, "w")
		cfg.UntilEnd = true
		ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second) // A start waits 10 seconds for records that may still come.
		defer cancel()
		if _, err := kafka.Run(ctx, cfg, []*planner.Plan{plan}); err == nil || !strings.Contains(err.Error(), "add b/0/1 to source.dismiss") {
			t.Errorf("got %v", err)
		}
	})
}

// The checks at the start meet a corrupt batch before the worker does, and must not keep a batch run waiting either.
func TestTailWithACorruptBatch(t *testing.T) {
	for _, corrupt := range [][]string{{"b"}, {"a", "b"}} {
		world.InVirtualTime(t, func(t *testing.T) {
			w, plan := twoTails(t)
			for _, topic := range corrupt {
				appendBatch(w, stream.Partition{Topic: topic}, gzipBatch([]byte("this is not gzip")))
			}
			cfg := program.Config(w, "w")
			cfg.UntilEnd = true
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := kafka.Run(ctx, cfg, []*planner.Plan{plan})
			if ctx.Err() != nil || err == nil || !strings.Contains(err.Error(), "unable to decompress batch") {
				t.Errorf("in %v: got %v, and the context has %v", corrupt, err, ctx.Err())
			}
		})
	}
}
