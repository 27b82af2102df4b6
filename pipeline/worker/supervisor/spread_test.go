package supervisor_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/aggrun/aggrun/spec"
)

// Six pipelines with one topic each are shared out evenly between workers, whenever these come.
func TestSmallPipelinesSpread(t *testing.T) {
	topics := map[string]int32{}
	for i := range 6 {
		topics[fmt.Sprint("one-", i)] = 1
	}
	w := world.New(t, 50, topics)
	var plans []*planner.Plan
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		plans = append(plans, w.Plan(func(p *spec.Pipeline) { p.Name, p.Sources[0].Topics = topic, []string{topic} }))
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 3)
	var monitors []*monitor.Monitor
	for n := range 3 {
		cfg := program.Config(w, fmt.Sprint("w", n))
		monitors = append(monitors, cfg.Monitor)
		go func() { _, err := kafka.Run(ctx, cfg, plans); ended <- err }()
		w.Await(fmt.Sprintf("%d workers have %d pipelines each", n+1, 6/(n+1)), func() bool {
			return !slices.ContainsFunc(monitors, func(m *monitor.Monitor) bool { return reading(m) != 6/(n+1) })
		})
	}
	cancel()
	for range monitors {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

// reading counts the pipelines that a worker reads.
func reading(m *monitor.Monitor) (n int) {
	for _, p := range m.Pipelines() {
		if p.State == status.Reading {
			n++
		}
	}
	return n
}
