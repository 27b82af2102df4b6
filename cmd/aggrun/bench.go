package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/gctuning"
	"github.com/aggrun/aggrun/internal/benchmark/bench"
	"github.com/aggrun/aggrun/internal/benchmark/compression"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

func benchCommand(s streams) *cobra.Command {
	o := &benchOptions{}
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure how fast a pipeline runs on this machine",
		Long: `Bench measures how many records per second your pipeline processes. It compares that
with the "floor", a consumer that only reads the topics and computes nothing.
It creates and fills its own topics, and deletes them at the end.

The pipeline reads these topics instead of its own, and the flags under "Load" change
their records. They have the fields time, salIndex (with --keys), value0, value1 and
so on. With --mixed, the values are int0, long1, float2, double3, boolean4, string5,
enum6, nullable7, nested8 (with x and n), int9 and so on.

Each measurement runs in a separate process, and is repeated --runs times. Use at
least a million records, or startup will take most of the time. A result is only
reported if every record was counted.

Without --brokers, it starts an embedded broker, which competes with the pipeline
for CPU time.`,
		Example: `  # Get a first estimate without a Kafka cluster.
  aggrun bench -f mine.yaml --records 1e6 --runs 3

  # Measure on a cluster, and save the results to a file.
  aggrun bench -f mine.yaml --json=bench.json --brokers localhost:9092 \
      --source-registry http://localhost:8081 --sink-registry http://localhost:28081`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	s.completeFlag(c, "only", o.completePipelines)
	return c
}

// benchOptions are the flags of bench.
type benchOptions struct {
	specs
	connection.Flags
	logging
	only       string
	load       bench.Load
	records    quantities
	written    choice  // format of records and results
	disorder   float64 // percent
	disorderBy time.Duration
	runs       int
	warmUp     int
	idle       int
	json       string
	profile    string
	job        string
	flags      *pflag.FlagSet
}

// toStdout is the value of --json without a file.
const toStdout = "-"

func (o *benchOptions) bind(fs *pflag.FlagSet) {
	o.flags = fs
	o.records = quantities{bench.Standard().Records}
	fs.Var(&o.records, "records", "total number of records, such as 3000000 or 3e6; several numbers are measured in turn")
	flags.Number(fs, &o.runs, "runs", 5, 1, 1e6, "measure `N` times")
	flags.Number(fs, &o.warmUp, "warm-up", 1, 0, 1e6, "run `N` times before measuring")
	fs.StringVar(&o.json, "json", "", "write the results as JSON to `FILE`; without FILE, print JSON instead of the table")
	fs.Lookup("json").NoOptDefVal = toStdout
	o.specs.bind(fs)
	fs.StringVar(&o.only, "only", "", "if the spec has several pipelines, measure `NAME`")
	flags.Number(fs, &o.idle, "idle", 0, 0, 999, "also measure with `N` idle pipelines in the same process")
	flags.Under("Load", fs, o.bindLoad)
	flags.Under(troubleshooting, fs, func(fs *pflag.FlagSet) {
		fs.StringVar(&o.profile, "profile", "", "write a CPU profile of every process to the folder `DIR`")
	})
	o.bindLog(fs, "warn")
	o.BindAddresses(fs, spec.SourceRegistry, spec.SinkRegistry)
	o.BindSecurity(fs, spec.SourceRegistry, spec.SinkRegistry)
	fs.StringVar(&o.job, bench.JobFlag, "", "the job that the bench gave to this process")
	_ = fs.MarkHidden(bench.JobFlag) // the flag exists
}

// bindLoad declares the flags that change the records.
func (o *benchOptions) bindLoad(fs *pflag.FlagSet) {
	standard := bench.Standard()
	flags.Number(fs, &o.load.Topics, "topics", standard.Topics, 1, mostTopics, "use `N` topics")
	flags.Number(fs, &o.load.Partitions, "partitions", standard.Partitions, 1, mostPartitions, "create `N` partitions in each topic")
	flags.Number(fs, &o.load.Fields, "fields", standard.Fields, 1, mostFields, "`N` fields in each record, not counting time")
	fs.BoolVar(&o.load.Mixed, "mixed", false, "use fields of several types, instead of doubles only")
	o.written = choice{allowed: recordFormat().allowed}
	fs.Var(&o.written, formatFlag, "format of records and results; defaults to the format of the pipeline")
	flags.Number(fs, &o.load.Rate, "rate", standard.Rate, leastRate, 1e9, "`N` records per second of event time in each topic")
	flags.Number(fs, &o.load.Keys, "keys", 0, 0, flags.Unbounded, "give records one of `N` keys, which determines "+
		"their partition and the field salIndex; 0 writes neither")
	flags.Number(fs, &o.disorder, "disorder", 0, 0, 100, "give `PERCENT` of the records an earlier timestamp, so that they are out of order")
	flags.Duration(fs, &o.disorderBy, "disorder-by", 500*time.Millisecond, "move those timestamps back by at most `TIME`, such as 400ms")
	flags.Number(fs, &o.load.Batch, "batch", 0, 0, flags.Unbounded, "about `N` records in each batch; 0 fills the batches")
	fs.StringVar(&o.load.Compression, "compression", "none", "compress batches with `CODEC`: "+compression.Names)
}

func (o *benchOptions) run(ctx context.Context, s streams) error {
	if o.job != "" {
		return o.measured(ctx, s)
	}
	works, err := o.works()
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	b := bench.Bench{
		Works: works, WarmUp: o.warmUp, Runs: o.runs, Idle: o.idle, Profile: o.profile, Tell: s.err,
		Program: bench.Program{Path: self, Flags: o.jobFlags(), Stderr: s.err},
	}
	where, stop, err := o.cluster(&b.Cluster)
	if err != nil {
		return err
	}
	defer stop()
	if err := o.logIn(&b.Cluster, s); err != nil {
		return err
	}
	outcomes, err := b.Run(ctx)
	if err != nil {
		return err
	}
	return o.report(s.out, bench.NewReport(version(), where, outcomes))
}

// jobFlags returns what a measured process gets besides its job. It inherits the environment, too.
func (o *benchOptions) jobFlags() []string {
	logins := typedAmong(o.flags, func(f *pflag.Flag) bool { return connection.IsSecurity(flags.Heading(f)) })
	return slices.Concat([]string{"--log-level", o.level.word, "--log-format", o.format.word}, logins)
}

// logIn gives a cluster the TLS and the logins of the flags. An embedded one has none.
func (o *benchOptions) logIn(c *bench.Cluster, s streams) error {
	if c.Embedded {
		return nil
	}
	o.Brokers, o.SourceURL, o.SinkURL = c.Brokers, c.Source, c.Sink
	cfg := supervisor.Config{Log: o.logger(s.err)}
	err := o.Over(&cfg, &spec.Spec{}, s.env)
	c.Kafka, c.Access = cfg.Cluster, cfg.Access
	return err
}

// measured is the action of a measured process. It does not report an interruption,
// because the process that started it does.
func (o *benchOptions) measured(ctx context.Context, s streams) error {
	var job bench.Job
	if err := json.Unmarshal([]byte(o.job), &job); err != nil {
		return err
	}
	if err := o.logIn(&job.Cluster, s); err != nil {
		return err
	}
	if job.Pipeline != nil {
		gctuning.MakeRoom(ctx) // like the command run; the floor is an ordinary client
	}
	if err := job.Work(ctx, o.logger(s.err), s.out); ctx.Err() == nil {
		return err
	}
	return nil
}

// works returns a work for each number of records.
func (o *benchOptions) works() (all []bench.Work, _ error) {
	if _, _, err := o.specs.load(); err != nil { // the measured processes load the specs again
		return nil, err
	}
	chosen := bench.Chosen{Paths: o.paths, Tags: o.tags, Exclude: o.exclude, Only: o.only, Format: spec.Format(o.written.word)}
	p, err := chosen.Load()
	if err != nil {
		return nil, err
	}
	load := o.load
	if o.disorder > 0 {
		load.Disorder = o.disorder / 100
		load.DisorderBy = o.disorderBy.Seconds()
	}
	for _, load.Records = range o.records {
		if err := load.Check(); err != nil {
			return nil, err
		}
		all = append(all, bench.Work{Name: p.Name, Doc: strings.Join(o.paths, " "), Load: load, Pipeline: chosen})
	}
	return all, nil
}

// cluster sets c to the cluster that was named, or to an embedded one. stop ends
// the embedded one.
func (o *benchOptions) cluster(c *bench.Cluster) (where string, stop func(), err error) {
	if len(o.Brokers) == 0 {
		e, err := embedded.Start(embedded.Options{})
		if err != nil {
			return "", nil, err
		}
		*c = bench.Cluster{Brokers: e.Brokers(), Source: e.SourceRegistry(), Sink: e.SinkRegistry(), Embedded: true}
		return "embedded", func() { _ = e.Close() }, nil // it has no data to lose
	}
	switch {
	case o.written.word == string(spec.FormatJSON): // no registry is needed
	case o.SourceURL == "":
		return "", nil, errors.New("no source registry is configured. Set --source-registry or " +
			"AGGRUN_SOURCE_REGISTRY, or use `--format json`, which needs no registry")
	case o.SinkURL == "":
		return "", nil, errors.New("no sink registry is configured. Set --sink-registry or AGGRUN_SINK_REGISTRY, " +
			"which may be the same URL as the source registry")
	}
	*c = bench.Cluster{Brokers: o.Brokers, Source: o.SourceURL, Sink: o.SinkURL}
	return o.Brokers.String(), func() {}, nil
}

// report writes the table and the JSON. Only one of them can go to stdout.
func (o *benchOptions) report(out io.Writer, r bench.Report) error {
	if o.json == toStdout {
		return r.JSON(out)
	}
	r.Text(out)
	if o.json == "" {
		return nil
	}
	return r.Save(o.json)
}
