package supervisor_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/worker/member"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// newRun returns a run that a test drives step by step, with the settings of cfg that such tests use. It has a
// monitor of its own, and refuses any other setting, which would have no effect.
func newRun(cfg kafka.Config, plan *planner.Plan) (*supervisor.Steps, error) {
	known := strings.Fields("Brokers Options Registries Timing Group Instance Loaded Writers UntilEnd CloseOpen Log Between Fatal Monitor")
	for field, value := range reflect.ValueOf(cfg).Fields() {
		if !value.IsZero() && !slices.Contains(known, field.Name) {
			return nil, fmt.Errorf("newRun does not pass on Config.%s", field.Name)
		}
	}
	return supervisor.NewSteps(supervisor.Config{
		Brokers: cfg.Brokers, Options: cfg.Options, Registries: cfg.Registries, Timing: member.Timing(cfg.Timing),
		Group: cfg.Group, Instance: cfg.Instance, Loaded: cfg.Loaded, Writers: cfg.Writers,
		UntilEnd: cfg.UntilEnd, CloseOpen: cfg.CloseOpen, Log: cfg.Log, Between: cfg.Between, Fatal: cfg.Fatal,
		Monitor: &monitor.Monitor{},
	}, plan)
}

func withDefaults(t member.Timing) member.Timing {
	return member.Timing(supervisor.WithDefaultTiming(member.Timing(t)))
}
