package kafka

import (
	"context"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/internal/commandapi/planapi"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/command/initspec"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/aggrun/aggrun/spec"
)

// This file gives "aggrun init" access to pipeline/internal/command/initspec, which the command cannot import itself.

// Propose samples the records of a topic and returns a commented YAML spec for it, as "aggrun init" does. It also
// returns the warnings and errors that "aggrun plan" would report for that spec. It writes nothing to the cluster, and
// gives up after five minutes.
func Propose(ctx context.Context, cfg Config, topic string) (string, []finding.Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, previewLimit)
	defer cancel()
	in, err := Inspect(ctx, cfg, nil)
	if err != nil {
		return "", nil, err
	}
	defer in.Close()
	sample, err := initspec.Read(ctx, in.Cluster(), in.reachedRegistries(ctx), topic)
	if err != nil {
		return "", nil, err
	}
	return initspec.Propose(sample, func(text string) ([]finding.Finding, error) { return problemsOf(ctx, cfg, text) })
}

// reachedRegistries returns a lookup function that connects to a registry when it is first needed, and fails if the
// registry does not answer within reachLimit.
func (in *Inspector) reachedRegistries(ctx context.Context) initspec.Registries {
	reached := map[string]*registry.Client{}
	return func(name string) (r *registry.Client, err error) {
		if reached[name] == nil && in.cfg.Registries[name] != "" {
			if reached[name], err = in.cfg.registry(true, name); err == nil {
				err = in.reach(ctx, nil)
			}
		}
		return reached[name], err
	}
}

// problemsOf returns the warnings and errors that "aggrun plan" reports for text, a YAML spec with one pipeline.
func problemsOf(ctx context.Context, cfg Config, text string) (found []finding.Finding, err error) {
	loaded, err := spec.LoadYAML("proposed", []byte(text))
	var plan *planner.Plan
	if err == nil {
		plan, err = planner.Compile(loaded.Pipelines[0], planner.Options{})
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
	report, err := Preview(ctx, cfg, []*planner.Plan{plan}, nil, planapi.Options{Registries: cfg.Registries})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(report.Findings, func(f finding.Finding) bool { return f.Severity == finding.Note }), nil
}
