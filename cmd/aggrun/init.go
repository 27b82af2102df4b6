package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/initspec"
	"github.com/aggrun/aggrun/spec"
)

func initCommand(s streams) *cobra.Command {
	o := &inspection{}
	var table string
	c := &cobra.Command{
		Use:   "init TOPIC",
		Short: "Generate a starter spec from the latest records of a topic",
		Long: `Init reads about 500 recent records of a topic, and prints a commented spec for it. It
detects the format, envelope, event time, numeric fields, counters and their series,
duplicates, candidates for group_by, and a window size that suits the record rate.
It takes log lines apart, and uses the time in them unless that time is in doubt.
It cannot help if the topic is empty, or if its records need a schema file.

These are guesses, so read the comments. A filter or deduplication that could drop
real events is only offered in a comment. Init sets unique only for CloudEvents, and
for events with an id and a time if the sample has retries. The grace period is at
least twice the longest delay in the sample, up to an hour and as far as retention
allows. Records with a longer delay become dead letters, as do those that cannot be
read like the sample.

It checks the spec as the plan command does, and prints any remaining problems on
stderr. It exits with status 1 if one of them is an error. It is read-only, and does
not join a consumer group or connect to a database.`,
		Example: `  aggrun init wells --brokers localhost:9092 > wells.yaml

  # The spec also copies its results to a table in PostgreSQL.
  aggrun init wells --brokers localhost:9092 --export well_stats > wells.yaml

  # Records with a schema id need their registry.
  aggrun init example-000 --brokers localhost:9092 \
      --source-registry http://localhost:8081 --sink-registry http://localhost:28081`,
		Args:              atMost(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("init: no topic was given. Add the name of the topic to read, or run " +
					"`aggrun init-example` to create example topics")
			}
			if table == "" && c.Flags().Changed("export") {
				return errors.New("--export: the name is empty. Name a table, such as usage or metering.usage")
			}
			return propose(c.Context(), o, s, args[0], table, repeatFlags(c.Flags()))
		},
	}
	c.Flags().StringVar(&table, "export", "", "make the spec export its results to this `table`, in the PostgreSQL database at DATABASE_URL")
	o.bindCluster(c.Flags())
	return c
}

// propose prints a spec for a topic. connections has the flags that suggested commands have to repeat.
func propose(ctx context.Context, o *inspection, s streams, topic, table string, connections []string) error {
	cfg, err := o.config(&spec.Spec{}, s)
	if err != nil {
		return err
	}
	// The spec has no file yet, so suggested commands assume the name that the example in the help uses.
	cfg.Flags = append([]string{"-f", topic + ".yaml"}, connections...)
	text, left, err := initspec.Run(ctx, cfg, topic, table)
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(s.out, text)
	for _, f := range left {
		fmt.Fprintf(s.err, "%s[%s]: %s\n", f.Severity, f.Code, words.Escaped(f.Text()))
		if f.Severity == finding.Error {
			err = errPrinted
		}
	}
	return err
}
