package supervisor_test

import (
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// newRun returns a run that a test drives step by step. It has a monitor of its own.
func newRun(cfg kafka.Config, plan *planner.Plan) (*supervisor.Steps, error) {
	cfg.Monitor = &monitor.Monitor{}
	return supervisor.NewSteps(cfg, plan)
}
