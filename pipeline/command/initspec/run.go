package initspec

import (
	"context"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// This file connects the command to the cluster.

// Run samples the records of a topic, and returns a commented YAML spec for it, with the warnings and errors that `aggrun plan`
// would report for that spec. Unless table is empty, the spec exports its results to that table. Run writes nothing.
func Run(ctx context.Context, cfg supervisor.Config, topic, table string) (string, []finding.Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, plan.Patience)
	defer cancel()
	in, err := supervisor.Inspect(ctx, cfg, nil)
	if err != nil {
		return "", nil, err
	}
	defer in.Close()
	sample, err := Read(ctx, in.Cluster(), reachedRegistries(ctx, in), topic)
	if err != nil {
		return "", nil, err
	}
	sample.Export = table
	return Propose(sample, func(text string) ([]finding.Finding, error) { return problemsOf(ctx, cfg, text) })
}

// reachedRegistries returns a lookup function that connects to a registry when it is first needed, and fails if the
// registry does not answer soon.
func reachedRegistries(ctx context.Context, in *supervisor.Inspector) Registries {
	reached := map[string]*registry.Client{}
	return func(name string) (r *registry.Client, err error) {
		if reached[name] == nil && in.Config.Registries[name] != "" {
			if reached[name], err = in.Config.Registry(true, name); err == nil {
				err = in.Reach(ctx, nil)
			}
		}
		return reached[name], err
	}
}

// problemsOf returns the warnings and errors that "aggrun plan" reports for text, a YAML spec with one pipeline.
func problemsOf(ctx context.Context, cfg supervisor.Config, text string) (found []finding.Finding, err error) {
	loaded, err := spec.LoadYAML("proposed", []byte(text))
	var proposed *planner.Plan
	if err == nil {
		proposed, err = planner.Compile(loaded.Pipelines[0], planner.Options{})
	}
	if invalid, ok := errors.AsType[spec.Errors](err); ok {
		for _, e := range invalid {
			found = append(found, finding.FromError(finding.InvalidSpec, e))
		}
		return found, nil
	}
	if err != nil {
		return nil, err
	}
	report, err := plan.Preview(ctx, cfg, []*planner.Plan{proposed}, nil, plan.Options{Registries: cfg.Registries})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(report.Findings, func(f finding.Finding) bool { return f.Severity == finding.Note }), nil
}
