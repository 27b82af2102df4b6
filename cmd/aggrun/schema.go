package main

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun"
)

func schemaCommand(s streams) *cobra.Command {
	var json bool
	var topics topicSchemas
	c := &cobra.Command{
		Use:   "schema [topics]",
		Short: "Print the schema of spec files, or download topic schemas",
		Long: `Schema prints the schema that this version checks spec files with. Editors use it
(as JSON Schema) to complete and check specs while you type, and the cue tool uses
it (as CUE) to check them.

"Schema topics" writes a file for each topic that the specs read, so that
an offline plan can check their fields: TOPIC.avsc, TOPIC.proto,
TOPIC.schema.json, or for plain JSON TOPIC.jsonl, which has the shapes of recent
records and none of their values. If it skips a topic, it explains why.`,
		Example: `  # For editors: a JSON Schema.
  aggrun schema --json > schema.json

  # For the cue tool.
  aggrun schema > schema.cue
  cue vet -c schema.cue examples/seed/pipeline.yaml -d '#Spec'

  # For the plan command with --offline.
  aggrun schema topics -f examples/seed --into schemas`,
		ValidArgs: []string{"topics"},
		Args:      cobra.MatchAll(atMost(1), cobra.OnlyValidArgs),
		RunE: func(c *cobra.Command, args []string) error {
			if topics.topics = topics.topics || len(args) > 0; topics.wanted() {
				return topics.download(c.Context(), s, json)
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
	topics.bind(c.Flags())
	return c
}
