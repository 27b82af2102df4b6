package supervisor_test

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/worker/member"
	"github.com/aggrun/aggrun/pipeline/internal/worker/monitor"
	"github.com/aggrun/aggrun/pipeline/internal/worker/supervisor"
	"github.com/aggrun/aggrun/pipeline/kafka"
)

// newRun returns a run that a test drives step by step, with the settings of cfg that such tests use.
func newRun(cfg kafka.Config, plan *planner.Plan) (*supervisor.Steps, error) {
	return supervisor.NewSteps(supervisor.Config{
		Brokers: cfg.Brokers, Options: cfg.Options, Registries: cfg.Registries, Timing: member.Timing(cfg.Timing),
		Group: cfg.Group, Instance: cfg.Instance, Loaded: cfg.Loaded, Writers: cfg.Writers,
		UntilEnd: cfg.UntilEnd, CloseOpen: cfg.CloseOpen, Log: cfg.Log, Between: cfg.Between, Fatal: cfg.Fatal,
		Monitor: &monitor.Monitor{},
	}, plan)
}

func withDefaults(t kafka.Timing) kafka.Timing {
	return kafka.Timing(supervisor.WithDefaultTiming(member.Timing(t)))
}
