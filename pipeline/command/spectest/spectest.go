// Package spectest implements `aggrun test`, which runs the tests that a spec declares. Vet
// only checks that the tests are well-formed.
//
//	spec.Data -> a test and its records (parse.go) -> localrun.Rig (run.go) -> failures (compare.go)
//
// The file topics.go decides which topic each record goes to. The file files.go reads records and expected results from
// files, and rewrites the expected results for --update. Tests share no state that could affect a result, so each gives
// the same results alone as together with the others.
package spectest

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/spec"
)

// Vet returns the errors in the form of tests. It reads no file.
func Vet(plans []*planner.Plan, tests []spec.Data) spec.Errors {
	_, errs := parseAll(plans, tests)
	return errs
}

// suite has what the tests of a run share.
type suite struct {
	Options
	plans    []*planner.Plan
	registry *localrun.Registry
	producer *producer.Producer
	decode   func(context.Context, *kgo.Record) (results.Record, error)
	defaults map[scope]defaultTopic
	updated  map[string]update // by the path of the file
	inputs   []input           // of all tests, also of those that --run leaves out
}

// Run runs tests in their order, and reports each. The error is spec.Errors if one is malformed.
// It is also an error if there is none to run.
func Run(ctx context.Context, plans []*planner.Plan, all []spec.Data, o Options, report func(Result)) error {
	tests, errs := parseAll(plans, all)
	if len(errs) > 0 {
		return errs.Err()
	}
	if len(tests) == 0 {
		return errors.New("no tests: the specs have no top-level tests section. Run `aggrun help test` for an example")
	}
	inputs := inputsOf(plans, tests)
	if tests = slices.DeleteFunc(tests, func(t *test) bool { return o.Run != nil && !o.Run.MatchString(t.name) }); len(tests) == 0 {
		return fmt.Errorf("no tests: --run %s does not match the name of any test, such as %q", o.Run, all[0].Name)
	}
	s := &suite{Options: o, plans: plans, registry: localrun.NewRegistry(), defaults: map[scope]defaultTopic{}, updated: map[string]update{}, inputs: inputs}
	s.decode = results.Cluster{Registry: s.registry.Client}.Decoder()
	var err error
	if s.producer, err = producer.New(s.registry, o.Schemas); err != nil {
		return err
	}
	for _, t := range tests {
		result := s.run(ctx, t)
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		report(result)
	}
	return nil
}
