package kafka

import (
	"context"

	"github.com/aggrun/aggrun/internal/commandapi/evalapi"
	"github.com/aggrun/aggrun/internal/commandapi/testapi"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/internal/command/eval"
	"github.com/aggrun/aggrun/pipeline/internal/command/spectest"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/format/formats"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file gives aggrun's commands access to the packages under pipeline/internal that run plans without a broker. The
// commands cannot import these packages themselves.

// VetTests checks that the tests of a spec are well formed, without running them or reading the files that they name.
// tests is Spec.Tests, which spec.Load fills if Options.Tests is set. VetTests returns all mistakes found.
func VetTests(plans []*planner.Plan, tests []spec.Data) spec.Errors {
	return spectest.Vet(plans, tests)
}

// VetStageFields returns a warning for each place where a plan names a field that the plans whose results it reads do
// not write. Findings are an internal type, so it is meant for aggrun's own commands.
func VetStageFields(plans []*planner.Plan) (found []finding.Finding) {
	for _, p := range plans {
		found = append(found, preflight.FieldWarnings(p, plans)...)
	}
	return finding.Sort(found)
}

// VetStageWindows returns a warning for each plan that adds up the results of another in windows that they do not fit.
// It is meant for aggrun's own commands.
func VetStageWindows(plans []*planner.Plan) (found []finding.Finding) {
	for _, p := range plans {
		found = append(found, preflight.WindowWarnings(p, plans)...)
	}
	return finding.Sort(found)
}

// VetSlices returns the warnings about plans that select their groups with hash. It is meant for aggrun's own commands.
func VetSlices(plans []*planner.Plan) (found []finding.Finding) {
	for _, p := range plans {
		found = append(found, preflight.SliceWarnings(p, plans)...)
	}
	return finding.Sort(found)
}

// VetTables returns the warnings about lookup tables that may have been misread. It is meant for aggrun's own commands.
func VetTables(plans []*planner.Plan) (found []finding.Finding) {
	for _, p := range plans {
		found = append(found, preflight.TableWarnings(p)...)
	}
	return finding.Sort(found)
}

// RunTests runs the tests of a spec in order and without a broker, as "aggrun test" does, and calls report with the
// outcome of each. It returns spec.Errors if a test is malformed, and an error if there is no test to run. Its options
// are an internal type, so it is meant for aggrun's own commands.
func RunTests(ctx context.Context, plans []*planner.Plan, tests []spec.Data, o testapi.TestOptions, report func(testapi.TestResult)) error {
	return spectest.Run(ctx, plans, tests, o, report)
}

// Eval runs the plans on records from files, without a broker, as "aggrun eval" does. Its options are an internal type,
// so it is meant for aggrun's own commands.
func Eval(ctx context.Context, plans []*planner.Plan, o evalapi.EvalOptions) error {
	return eval.Run(ctx, plans, o)
}

// VetSchemaFiles checks that the decoders can use the Avro and Protobuf schema files that the plans' sources and
// window.from name. It returns all mistakes found, each at the position where the spec names the file.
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
