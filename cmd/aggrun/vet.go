package main

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/pipeline"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/spec"
)

func vetCommand(s streams) *cobra.Command {
	f := specs{tests: true}
	format := choice{"text", []string{"text", "github"}}
	c := &cobra.Command{
		Use:   "vet",
		Short: "Check spec files without connecting to Kafka",
		Long: `Vet checks spec files and prints every error with its file, line and column. It
prints nothing if the specs are valid. It does not connect to Kafka, so the fields
that a spec uses are only checked against the topics by plan, or at startup.`,
		Example: `  # Check one pipeline.
  aggrun vet -f examples/wind-vector

  # Check all specs in a folder and in the folders below it.
  aggrun vet -f examples/many-topics/...`,
		RunE: func(*cobra.Command, []string) error {
			if format.word == "github" {
				return annotate(s.out, f.vet())
			}
			return f.vet()
		},
	}
	f.bind(c.Flags())
	c.Flags().Var(&format, formatFlag, "print errors as text, or as annotations for GitHub Actions")
	return c
}

// vet reports the mistakes of load and of tests, and pipelines whose patterns lead to one sink. Other commands
// accept the latter, since the rest of the spec can run.
func (f *specs) vet() error {
	s, plans, err := f.load()
	if err != nil {
		return err
	}
	return slices.Concat(patternSinks(plans), kafka.VetTests(plans, s.Tests)).Err()
}

// patternSinks finds pipelines whose patterns lead to one sink.
func patternSinks(plans []*pipeline.Plan) spec.Errors {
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
