package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/display"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
)

func tailCommand(s streams) *cobra.Command {
	o := &tailOptions{}
	c := &cobra.Command{
		Use:   "tail [TOPIC|PIPELINE]",
		Short: "Print the last results of a topic or pipeline",
		Long: `Tail decodes and prints the last records of a topic, which can be aggrun's results or
any records in a format that aggrun reads. It changes nothing on the cluster.

With -f, it also accepts the name of a pipeline, and prints the results in all of its
sinks. It then uses the spec's schema files for sources, and the spec's time zone for
dates and calendar windows.

A backfill or an update replaces a result by writing it again. The table marks the
earlier versions, and --latest leaves them out. JSON output has one record per line,
with its topic and key. CSV output shows window times as dates, for spreadsheets.
If a backfill has withdrawn a result, --latest leaves out the result and its tombstone.
Use --latest before you add up results. If the topic has gained partitions, add --since,
because -n reads only the end of each partition and can miss a later version.

The table rounds numbers, and on a terminal it hides what does not fit. CSV is separated
by commas, and has no rows for tombstones, which JSON marks with $withdrawn. In CSV, text
that a spreadsheet could take for a formula gets a leading apostrophe, control characters
are escaped, and a missing value looks like an empty string.

A result that may not be exact is printed with its warnings, such as lookup-misses.
In JSON and CSV, they are called $warnings. If the first warning comes after the CSV
header was printed, that column is missing, and a note on standard error says so.

An unreadable record is skipped, and named on standard error with its offset and the cause.
So is a row of CSV with a column that the first row did not have.
Tail prints the other records, and then exits with 1. If it can read none, the registry
is probably missing or wrong. Success does not prove that all records are valid, because
tail ignores text after a JSON object, and invalid lines after valid line protocol.`,
		Example: `  # Print the last three results.
  aggrun tail example-000-aggregated -n 3 --brokers localhost:9092 --sink-registry http://localhost:28081

  # Export the latest version of each result since yesterday, for a spreadsheet.
  aggrun tail -f examples/seed --since yesterday --latest --format csv --brokers localhost:9092`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			err := o.run(c.Context(), s, args)
			if !o.follow {
				return cmp.Or(err, c.Context().Err())
			}
			if errors.Is(err, context.Canceled) {
				return nil // Ctrl-C is the normal way to end it, even while it is still connecting.
			}
			return err
		},
	}
	o.bind(c.Flags())
	s.completeFlag(c, "pipeline", o.completePipelines)
	return c
}

// tailOptions are the flags of tail.
type tailOptions struct {
	specs
	connection.Flags
	pipeline       string
	since          flags.When
	last           int
	latest, follow bool
	format         choice
}

func (o *tailOptions) bind(fs *pflag.FlagSet) {
	o.specs.bind(fs)
	fs.StringVar(&o.pipeline, "pipeline", "", "the pipeline `NAME`, if the specs have several")
	flags.WithShorthand(fs, "n", func(fs *pflag.FlagSet) {
		flags.Number(fs, &o.last, "last", 10, 0, flags.Unbounded, "print the last `N` records")
	})
	o.since.OnlyPast = true
	fs.Var(&o.since, "since", "print the records whose Kafka timestamp is this time or later: earliest, "+flags.Times)
	fs.BoolVar(&o.latest, "latest", false, "print only the last version of each window and group")
	fs.BoolVar(&o.follow, "follow", false, "keep printing new records as they arrive, until Ctrl-C")
	o.format = choice{results.Formats[0], results.Formats}
	fs.Var(&o.format, "format", "print a table, one JSON object per line, or CSV")
	o.BindAddresses(fs, spec.SourceRegistry, spec.SinkRegistry)
	o.BindSecurity(fs, spec.SourceRegistry, spec.SinkRegistry)
}

func (o *tailOptions) run(ctx context.Context, s streams, args []string) error {
	var loaded *spec.Spec
	var plans []*planner.Plan
	if len(o.paths) > 0 {
		var err error
		if loaded, plans, err = o.load(); err != nil {
			return err
		}
	}
	name, err := o.name(args, plans)
	if err != nil {
		return err
	}
	cluster, err := o.Cluster(loaded, s.env, nil)
	if err != nil {
		return err
	}
	if len(cluster.Brokers) == 0 {
		return connection.ErrNoBrokers
	}
	topics, err := clusterTopics(ctx, cluster)
	if err != nil {
		return err
	}
	source := sourceOf(plans, name)
	if topics, plans, err = tailed(name, topics, plans); err != nil {
		return err
	}
	from := results.Cluster{Options: append(cluster.Options(), kgo.MetadataMinAge(time.Second))}
	if from.Registry, err = o.schemas(ctx, topics[0], loaded, s); err != nil {
		return err
	}
	zone, err := zoneFor(concerned(plans, topics[0]), &o.since)
	if err != nil {
		return err
	}
	to := display.Rows(s.out, o.format.word, plans, len(topics) == 1)
	t := &tailing{from: from, topics: topics, source: source, to: to, latest: o.latest, follow: o.follow}
	t.skipped.notes = s.err
	if o.format.word == "csv" {
		t.csv = display.NewCSV(s.out, s.err)
		t.to = &skippingCSV{CSV: t.csv, skipped: &t.skipped}
	}
	return o.print(ctx, s, zone, t)
}

// name returns the topic or pipeline that is asked for. The only pipeline of the specs needs no name.
func (o *tailOptions) name(args []string, plans []*planner.Plan) (string, error) {
	switch {
	case len(args) == 1 && o.pipeline == "":
		return args[0], nil
	case len(args) > 0 || len(plans) == 0:
		return "", errors.New("tail: specify one topic, or one pipeline together with -f")
	case o.pipeline != "":
		_, err := only(plans, []string{o.pipeline})
		return o.pipeline, err
	case len(plans) > 1:
		return "", fmt.Errorf("tail: specify one topic, or one of the pipelines %s", words.List(planNames(plans), 10))
	}
	return plans[0].Spec.Name, nil
}

// concerned returns the pipeline that writes a topic, or else those that read it.
func concerned(plans []*planner.Plan, topic string) []*planner.Plan {
	if i := slices.IndexFunc(plans, func(p *planner.Plan) bool { return p.Writes(topic) }); i >= 0 {
		return plans[i : i+1]
	}
	return slices.DeleteFunc(slices.Clone(plans), func(p *planner.Plan) bool { return !p.Matches(topic, plans) })
}

// sourceOf returns the first source that names a schema file for a topic, or reads it as plain text.
// A pipeline's name comes first.
func sourceOf(plans []*planner.Plan, name string) spec.Source {
	if !slices.ContainsFunc(plans, func(p *planner.Plan) bool { return p.Spec.Name == name || p.Writes(name) }) {
		for _, p := range plans {
			i, ok := p.SourceOf(name)
			if !ok {
				continue
			}
			source := p.Spec.Sources[i]
			if source.Schema != nil || source.Format == spec.FormatText {
				return source
			}
		}
	}
	return spec.Source{}
}

// tailed returns the topics of a name: that of a topic, or of a pipeline. If both have the name, it means the pipeline.
func tailed(name string, topics []string, plans []*planner.Plan) (found []string, of []*planner.Plan, err error) {
	i := slices.IndexFunc(plans, func(p *planner.Plan) bool { return p.Spec.Name == name })
	switch {
	case i >= 0:
		of = plans[i : i+1]
		if found = sinksAmong(of, topics); len(found) == 0 {
			return nil, nil, fmt.Errorf("tail: pipeline %s has no sink topics on this cluster yet", name)
		}
		return found, of, nil
	case slices.Contains(topics, name):
		return []string{name}, plans, nil
	}
	known, hint := topics, ""
	for _, p := range plans {
		known = append(known, p.Spec.Name)
	}
	if len(plans) == 0 {
		hint = "; to name a pipeline, pass its spec with -f"
	}
	return nil, nil, fmt.Errorf("tail: the cluster has no topic %s%s%s", name, planner.DidYouMean(name, known), hint)
}

// schemas returns the registry that has the schemas of a topic: that of the sinks or of the sources.
// It returns nil if there is none.
func (o *tailOptions) schemas(ctx context.Context, topic string, loaded *spec.Spec, s streams) (found *registry.Client, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, name := range []string{spec.SinkRegistry, spec.SourceRegistry} {
		access, err := o.Registry(name, loaded, s.env, nil)
		if err != nil {
			return nil, err
		}
		if access.URL == "" {
			continue
		}
		client, err := registry.New(access, slog.New(slog.DiscardHandler))
		if err != nil {
			return nil, err
		}
		schema, err := client.Latest(ctx, topic+"-value")
		if schema != nil || err != nil && ctx.Err() == nil {
			return client, nil //nolint:nilerr // the registry has the subject, although its schema cannot be read
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			return nil, ctx.Err()
		}
		if ctx.Err() != nil {
			return nil, fmt.Errorf("tail: the %s registry at %s did not respond. Check its URL and that it is running", name, access.URL)
		}
		if found == nil {
			found = client
		}
	}
	return found, nil
}

// print prints what there is, and with --follow what comes after.
func (o *tailOptions) print(ctx context.Context, s streams, zone *time.Location, t *tailing) (err error) {
	if o.since.Given() {
		err = t.printSince(ctx, o.since.Time(zone, time.Now()), o.latest || o.format.word != "json")
	} else {
		err = t.printLast(ctx, o.last)
	}
	if t.replaced > 0 && o.format.word == "csv" {
		fmt.Fprintf(s.err, "note: the output includes %s that later rows replace, so a sum would be too high. Use "+
			"--latest to leave out replaced rows.\n", words.Count(t.replaced, "row"))
	}
	return cmp.Or(err, errors.Join(t.skipped.err(), t.skipped.csvErr()))
}

// sinksAmong returns the topics among these that the plans write results to.
func sinksAmong(plans []*planner.Plan, topics []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool {
		return !slices.ContainsFunc(plans, func(p *planner.Plan) bool {
			return p.Writes(topic) && topic != p.DeadLetter() && !p.WritesUpdates(topic)
		})
	})
}
