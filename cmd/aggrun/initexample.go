package main

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/example"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/spec"
)

func initExampleCommand(s streams) *cobra.Command {
	o := &initOptions{}
	c := &cobra.Command{
		Use:   "init-example",
		Short: "Create example topics for aggrun produce",
		Long: `Init-example creates the topics example-000, example-001 and so on. Their records
have a time and the fields value0, value1 and so on, all of them doubles. Topics
that exist are left unchanged.`,
		Example: `  # Avro records, with a schema in the registry.
  aggrun init-example --brokers localhost:9092 --source-registry http://localhost:8081

  # Plain JSON records need no registry.
  aggrun init-example --name plain --format json --brokers localhost:9092`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	return c
}

// exampleTopics says which example topics a command works on.
type exampleTopics struct {
	connection.Flags
	name    string
	topics  int
	records choice
	fields  int
}

func (o *exampleTopics) bind(fs *pflag.FlagSet) {
	fs.StringVar(&o.name, "name", "example", "prefix of the topic names: `NAME`-000, ...")
	flags.Number(fs, &o.topics, "topics", 10, 1, mostTopics, "use `N` topics")
	o.records = recordFormat()
	fs.Var(&o.records, formatFlag, "format of the records: Avro, with a schema in the source registry, or plain JSON")
	o.BindAddresses(fs, spec.SourceRegistry)
	o.BindSecurity(fs, spec.SourceRegistry)
}

// plain reports whether the records are plain JSON, which needs no registry.
func (o *exampleTopics) plain() bool { return o.records.word == string(spec.FormatJSON) }

// check reports missing flags, and returns the source and its topics.
func (o *exampleTopics) check(s streams) (example.Source, []example.Topic, error) {
	switch {
	case len(o.Brokers) == 0:
		return example.Source{}, nil, errors.New("no brokers are configured. Set --brokers or AGGRUN_BROKERS")
	case o.SourceURL == "" && !o.plain():
		return example.Source{}, nil, errors.New("no source registry is configured. Set --source-registry or " +
			"AGGRUN_SOURCE_REGISTRY, or use `--format json`, which needs no registry")
	}
	cluster, err := o.Cluster(nil, s.env, nil)
	if err != nil {
		return example.Source{}, nil, err
	}
	registry, err := o.Registry(spec.SourceRegistry, nil, s.env, nil)
	if err != nil {
		return example.Source{}, nil, err
	}
	topics := example.Topics(o.name, o.topics)
	for i := range topics {
		topics[i].Signals, topics[i].Plain = o.fields, o.plain()
	}
	return example.Source{Cluster: cluster, Registry: registry}, topics, nil
}

// initOptions are the flags of init-example.
type initOptions struct {
	exampleTopics
	partitions, replication int
}

func (o *initOptions) bind(fs *pflag.FlagSet) {
	o.exampleTopics.bind(fs)
	flags.Number(fs, &o.partitions, "partitions", 4, 1, mostPartitions, "create `N` partitions in each topic")
	flags.Number(fs, &o.replication, "replication", -1, -1, math.MaxInt16, "`N` replicas of each partition; -1 uses the broker's default")
	flags.Number(fs, &o.fields, "fields", 10, 1, mostFields, "`N` fields in each Avro record: value0, value1, ...; "+
		"for plain JSON, pass --fields to aggrun produce")
}

func (o *initOptions) run(ctx context.Context, s streams) error {
	source, topics, err := o.check(s)
	if err != nil {
		return err
	}
	made, err := source.Init(ctx, topics, o.partitions, o.replication)
	if err != nil {
		return err
	}
	for _, topic := range made {
		fmt.Fprintf(s.err, "created %s\n", topic)
	}
	if there := len(topics) - len(made); there > 0 {
		fmt.Fprintf(s.err, "%s already existed\n", words.Count(there, "topic"))
	}
	return nil
}
