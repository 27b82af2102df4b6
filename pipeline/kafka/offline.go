package kafka

import (
	"context"

	"github.com/aggrun/aggrun/internal/offline"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/format/formats"
	"github.com/aggrun/aggrun/pipeline/internal/offline/eval"
	"github.com/aggrun/aggrun/pipeline/internal/offline/spectest"
	"github.com/aggrun/aggrun/spec"
)

// This file is the way from aggrun's commands to the packages that run plans without a broker. Their
// options are internal, so other programs cannot use it.

// VetTests returns the errors in the form of a spec's tests.
func VetTests(plans []*planner.Plan, tests []spec.Data) spec.Errors {
	return spectest.Vet(plans, tests)
}

// RunTests does what aggrun test does, and reports each test when it has run.
func RunTests(ctx context.Context, plans []*planner.Plan, tests []spec.Data, o offline.TestOptions, report func(offline.TestResult)) error {
	return spectest.Run(ctx, plans, tests, o, report)
}

// Eval does what aggrun eval does.
func Eval(ctx context.Context, plans []*planner.Plan, o offline.EvalOptions) error {
	return eval.Run(ctx, plans, o)
}

// VetSchemaFiles returns the errors that formats find in the schema files of sources and of window.from.
func VetSchemaFiles(plans []*planner.Plan) (errs spec.Errors) {
	for _, p := range plans {
		for _, s := range p.Spec.AllSources() {
			if _, err := formats.Load(s); err != nil {
				errs = append(errs, p.Spec.Errorf(s.Path+".format.schema", "%s: %v", s.Schema.Path, err))
			}
		}
	}
	return errs
}
