package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/importspec"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

func importCommand(s streams) *cobra.Command {
	return &cobra.Command{
		Use:   "import [FILE]",
		Short: "Convert the configuration of kafka-aggregator to a spec",
		Long: `Import prints a spec that computes the same results as kafka-aggregator. FILE is its
aggregator_config.yaml, or - for stdin. Without a file, import reads the one that
AGGREGATOR_CONFIG_FILE names, or else the variables of kafka-aggregator 0.2.0:
TOPIC_REGEX, WINDOW_SIZE, OPERATIONS and the others.

Settings that have no equivalent are reported on stderr and as comments in the spec.`,
		Example: `  aggrun import aggregator_config.yaml > pipelines.yaml

  # Convert the environment variables of kafka-aggregator.
  aggrun import > pipelines.yaml`,
		Args: atMost(1),
		RunE: func(_ *cobra.Command, args []string) error {
			converted, err := convert(args, s.env)
			if err != nil {
				return err
			}
			if _, _, err := loadText("converted", converted.Spec); err != nil {
				return err
			}
			for _, note := range converted.Notes {
				fmt.Fprintln(s.err, "note:", note)
			}
			_, err = fmt.Fprint(s.out, converted.Spec)
			return err
		},
	}
}

func convert(args []string, env importspec.Env) (importspec.Result, error) {
	path, _ := env(importspec.FileVariable)
	from := importspec.FileVariable + " in the environment"
	if len(args) > 0 {
		path, from = args[0], "import"
	} else if path == "" {
		return importspec.FromEnvironment(env)
	}
	if path == "-" {
		return importspec.FromFile("stdin", os.Stdin, env)
	}
	f, err := os.Open(path)
	if err != nil {
		return importspec.Result{}, fmt.Errorf("%s: %w", from, err)
	}
	defer f.Close()
	return importspec.FromFile(path, f, env)
}

// loadText makes the checks of vet on a spec that a command has written.
func loadText(name, text string) (*spec.Spec, []*planner.Plan, error) {
	loaded, err := spec.LoadYAML(name, []byte(text))
	if err != nil {
		return nil, nil, err
	}
	plans, err := compile(loaded.Pipelines)
	return loaded, plans, err
}
