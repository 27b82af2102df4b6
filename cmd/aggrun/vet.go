package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/planprint"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/spectest"
	"github.com/aggrun/aggrun/pipeline/command/vet"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

func vetCommand(s streams) *cobra.Command {
	f := specs{tests: true}
	format := choice{"text", []string{"text", "github"}}
	c := &cobra.Command{
		Use:        "vet",
		SuggestFor: []string{"lint", "validate"},
		Short:      "Check spec files without connecting to Kafka",
		Long: `Vet checks spec files and prints every error with its file, line and column. It
prints nothing if the specs are valid. It does not connect to Kafka, so the fields
that a spec uses are only checked against the topics by plan, or at startup.

Vet also prints the warnings that follow from the specs alone, as plan, eval, test
and a worker do. Examples are a setting that has no effect, a where that drops the
rows which expect is meant to catch, and a second stage that does not fit its first.
Warnings and notes do not change the exit status.`,
		Example: `  # Check one pipeline.
  aggrun vet -f examples/wind-vector

  # Check all specs in a folder and in the folders below it.
  aggrun vet -f examples/many-topics/...`,
		RunE: func(*cobra.Command, []string) error {
			warnings, err := f.vet()
			s.warn(warnings, format.word)
			if format.word == "github" {
				return annotate(s.out, err)
			}
			return err
		},
	}
	f.bind(c.Flags())
	c.Flags().Var(&format, formatFlag, "print errors as text, or as annotations for GitHub Actions")
	return c
}

// vet reports the mistakes of load and of tests, and pipelines whose patterns lead to one sink. Other commands
// accept the latter, since the rest of the spec can run.
//
// The warnings are about specs that can run. They must not fail vet, because deployments call it before an upgrade or
// a reload.
func (f *specs) vet() (warnings []finding.Finding, err error) {
	s, plans, err := f.load()
	if err != nil {
		return nil, err
	}
	return vet.Findings(plans), slices.Concat(patternSinks(plans), spectest.Vet(plans, s.Tests)).Err()
}

// warn prints findings to standard error, or as annotations if the format is github.
func (s streams) warn(found []finding.Finding, format string) {
	for _, f := range found {
		if format == "github" {
			fmt.Fprint(s.out, planprint.Annotation(f))
		} else {
			fmt.Fprintln(s.err, words.Line(f.String()))
		}
	}
}

// patternSinks finds pipelines whose patterns lead to one sink.
func patternSinks(plans []*planner.Plan) spec.Errors {
	var mistakes spec.Errors
	for i, earlier := range overlaps(plans) {
		for _, j := range earlier {
			if sink, ok := plans[i].SharedSink(plans[j], plans); ok {
				mistakes = append(mistakes, bothWrite(plans[j], plans[i], sink))
				break
			}
		}
	}
	return mistakes
}
