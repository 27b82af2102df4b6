package main

import (
	"context"
	"fmt"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/pipeline/command/spectest"
	"github.com/aggrun/aggrun/pipeline/command/vet"
)

// testOptions are the flags of test.
type testOptions struct {
	specs
	spectest.Options
	pattern string
	format  choice
}

func testCommand(s streams) *cobra.Command {
	o := &testOptions{specs: specs{tests: true}, format: choice{"text", []string{"text", "github"}}}
	c := &cobra.Command{
		Use:   "test",
		Short: "Run the tests in spec files",
		Long: `Test feeds the records of each test to the pipelines, and compares their results
with the expected ones. It runs the decoders and the engine of a worker on a
virtual clock, and does not need Kafka. Tests can be in any spec file:

  tests:
    gust-is-max-minus-min:
      records:                             # in order of arrival
        - {time: 0s, value: {speed: 3}}
        - {time: 20s, value: {speed: 9}}
      results:                             # all results, in order
        - {count: 2, gust: 6}              # only these fields are compared

It exits with status 1 if a test fails, or if there are no tests.`,
		Example: `  # Run the tests of one folder.
  aggrun test -f examples/wind-vector

  # Run the tests whose names contain "wind".
  aggrun test -f examples/wind-vector --run wind`,
		RunE: func(c *cobra.Command, _ []string) error {
			if o.format.word == "github" {
				return annotate(s.out, o.run(c.Context(), s))
			}
			return o.run(c.Context(), s)
		},
	}
	fs := c.Flags()
	o.bind(fs)
	fs.StringVar(&o.pattern, "run", "", "run only the tests whose names match the regular expression `PATTERN`")
	fs.BoolVar(&o.Update, "update", false, "rewrite the files of expected results instead of comparing against them")
	fs.StringVar(&o.Schemas, "schemas", "", "look for TOPIC.avsc, .proto or .schema.json in `DIR` first, and then beside the test; without one, the schema is inferred")
	fs.Var(&o.format, formatFlag, "print failures as text, or as annotations for GitHub Actions")
	return c
}

func (o *testOptions) run(ctx context.Context, s streams) (err error) {
	if o.Run, err = regexp.Compile(o.pattern); err != nil {
		return fmt.Errorf("--run: expected a regular expression, such as ^wind-: %w", err)
	}
	loaded, plans, err := o.load()
	if err != nil {
		return err
	}
	s.warn(vet.Findings(plans), o.format.word)
	report := &testPrinter{To: s.out, GitHub: o.format.word == "github"}
	if err := spectest.Run(ctx, plans, loaded.Tests, o.Options, report.Add); err != nil {
		return err
	}
	if report.End(); report.Failed > 0 {
		return errPrinted
	}
	return nil
}
