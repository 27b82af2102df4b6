package main

import (
	"errors"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun"
)

func schemaCommand(s streams) *cobra.Command {
	var json bool
	var topics topicSchemas
	var tables tableSchemas
	c := &cobra.Command{
		Use:   "schema [topics|tables]",
		Short: "Print the schema of spec files or tables, or download topic schemas",
		Long: `Schema prints the schema that this version checks spec files with. Editors use it
(as JSON Schema) to complete and check specs while you type, and the cue tool uses
it (as CUE) to check them.

"Schema topics" writes a file for each topic that the specs read, so that
an offline plan can check their fields: TOPIC.avsc, TOPIC.proto,
TOPIC.schema.json, or for plain JSON TOPIC.jsonl, which has the shapes of recent
records and none of their values. If it skips a topic, it explains why.

"Schema tables" prints the SQL that creates the tables of the specs' exports, for
teams that run their own migrations. It takes the column types from the schemas of
the source topics, as a worker does, and says in comments which columns it cannot
know yet. It never connects to the database.`,
		Example: `  # For editors: a JSON Schema.
  aggrun schema --json > schema.json

  # For the cue tool.
  aggrun schema > schema.cue
  cue vet -c schema.cue examples/seed/pipeline.yaml -d '#Spec'

  # For the plan command with --offline.
  aggrun schema topics -f examples/seed --into schemas`,
		ValidArgs: []string{"topics", "tables"},
		Args:      cobra.MatchAll(atMost(1), cobra.OnlyValidArgs),
		RunE: func(c *cobra.Command, args []string) error {
			wantsTables := slices.Contains(args, "tables")
			wantsTopics := slices.Contains(args, "topics")
			switch {
			case wantsTables && (json || topics.into != ""):
				return errors.New("schema: tables are printed as SQL, so --json and --into do not apply")
			case wantsTables:
				return tables.print(c.Context(), s, &topics.inspection)
			case tables.isSet():
				return errors.New("schema: --database, --role, --offline and --schemas require the argument \"tables\"")
			case wantsTopics && topics.into != "" && !json:
				return topics.download(c.Context(), s)
			case wantsTopics || topics.isSet():
				return errors.New("schema: downloading topic schemas requires the argument \"topics\" and the flags -f and " +
					"--into, and does not support --json")
			}
			text := aggrun.Schema()
			if json {
				text = aggrun.JSONSchema()
			}
			_, err := io.WriteString(s.out, text)
			return err
		},
	}
	c.Flags().BoolVar(&json, "json", false, "print a JSON Schema (draft 2020-12) instead of CUE")
	tables.bind(c.Flags())
	topics.bind(c.Flags())
	return c
}
