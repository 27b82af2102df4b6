package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/bench"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/internal/benchmark/compression"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/spec"
)

func benchCommand(s streams) *cobra.Command {
	o := &benchOptions{}
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure how fast a pipeline runs on this machine",
		Long: `Bench measures how many records per second a pipeline processes. It compares that
with the "floor", a consumer that only reads the topics and computes nothing.
It creates and fills its own topics, and deletes them at the end.

--work selects the workloads (--work list shows them, and --work all measures all of
them). The flags under "Load" change the records. With -f, it measures your pipeline
on the benchmark topics. Their records have the fields time, salIndex (with --keys),
value0, value1 and so on. With --mixed, the values are int0, long1, float2, double3,
boolean4, string5, enum6, nullable7, nested8 (with x and n), int9 and so on.

--work nexmark measures seven queries of the Nexmark benchmark. Its events are always
the same JSON, so --fields, --mixed and --format do not apply to them.

Each measurement runs in a separate process, and is repeated --runs times. Use at
least a million records, or startup will take most of the time. A result is only
reported if every record was counted.

Without --brokers, it starts an embedded broker, which competes with the pipeline
for CPU time.`,
		Example: `  # Get a first estimate without a Kafka cluster.
  aggrun bench --records 1e6 --runs 3

  # Measure all workloads on a cluster, and save the results to a file.
  aggrun bench --work all --json=bench.json --brokers localhost:9092 \
      --source-registry http://localhost:8081 --sink-registry http://localhost:28081`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	s.completeFlag(c, "work", completeWork)
	s.completeFlag(c, "only", o.completePipelines)
	return c
}

func completeWork(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	names := []cobra.Completion{"list", "all", "nexmark"}
	for _, w := range bench.Works() {
		names = append(names, cobra.CompletionWithDesc(w.Name, w.Doc))
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// benchOptions are the flags of bench.
type benchOptions struct {
	specs
	connection.Flags
	logging
	work       string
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
	first := bench.Works()[0]
	o.records = quantities{first.Load.Records}
	fs.StringVar(&o.work, "work", first.Name, "measure the workloads `NAME,...`; use list to show them, or "+
		"all to measure them all")
	fs.Var(&o.records, "records", "total number of records, such as 3000000 or 3e6; several numbers are measured in "+
		"turn; with --work all, expensive workloads use fewer")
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
	fs.StringVar(&o.job, benchJob, "", "the job that the bench gave to this process")
	_ = fs.MarkHidden(benchJob) // the flag exists
}

// bindLoad declares the flags that change the records of a work.
func (o *benchOptions) bindLoad(fs *pflag.FlagSet) {
	standard := bench.Works()[0].Load
	flags.Number(fs, &o.load.Topics, "topics", standard.Topics, 1, mostTopics, "use `N` topics")
	flags.Number(fs, &o.load.Partitions, "partitions", standard.Partitions, 1, mostPartitions, "create `N` partitions in each topic")
	flags.Number(fs, &o.load.Fields, "fields", standard.Fields, 1, mostFields, "`N` fields in each record, not counting time")
	fs.BoolVar(&o.load.Mixed, "mixed", false, "use fields of several types, instead of doubles only")
	o.written = choice{allowed: recordFormat().allowed}
	fs.Var(&o.written, formatFlag, "format of records and results; defaults to the format of the pipeline "+
		"given with -f, or Avro")
	flags.Number(fs, &o.load.Rate, "rate", standard.Rate, leastRate, 1e9, "`N` records per second of event time in each topic")
	flags.Number(fs, &o.load.Keys, "keys", 0, 0, flags.Unbounded, "give records one of `N` keys, which determines "+
		"their partition and the field salIndex; 0 writes neither")
	flags.Number(fs, &o.disorder, "disorder", 0, 0, 100, "give `PERCENT` of the records an earlier timestamp, so that they are out of order")
	flags.Duration(fs, &o.disorderBy, "disorder-by", 500*time.Millisecond, "move those timestamps back by at most `TIME`, such as 400ms")
	flags.Number(fs, &o.load.Batch, "batch", 0, 0, flags.Unbounded, "about `N` records in each batch; 0 fills the batches")
	fs.StringVar(&o.load.Compression, "compression", "none", "compress batches with `CODEC`: "+compression.Names)
}

// benchJob is the flag with which bench starts the processes that it measures.
const benchJob = "job"

func (o *benchOptions) run(ctx context.Context, s streams) error {
	if o.job != "" {
		return o.measured(ctx, s)
	}
	if o.work == "list" {
		bench.List(s.out)
		return nil
	}
	works, err := o.works()
	if err != nil {
		return err
	}
	b := bench.Bench{
		Works: works, Format: spec.Format(o.written.word), WarmUp: o.warmUp, Runs: o.runs, Idle: o.idle, Profile: o.profile, Tell: s.err,
		Self: bench.Self{Args: o.jobArguments(), Stderr: s.err},
	}
	if len(o.paths) > 0 {
		if _, _, err := o.specs.load(); err != nil { // the measured processes load the specs again
			return err
		}
		b.Chosen = &bench.Chosen{Paths: o.paths, Tags: o.tags, Exclude: o.exclude, Only: o.only}
	}
	where, stop, err := o.cluster(&b.Cluster, works)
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

// jobArguments returns what a measured process gets before its job. It inherits the environment, too.
func (o *benchOptions) jobArguments() []string {
	logins := typedAmong(o.flags, func(f *pflag.Flag) bool { return connection.IsSecurity(flags.Heading(f)) })
	return slices.Concat([]string{"bench", "--log-level", o.level.word, "--log-format", o.format.word}, logins, []string{"--" + benchJob})
}

// logIn gives a cluster the TLS and the logins of the flags. An embedded one has none.
func (o *benchOptions) logIn(c *bench.Cluster, s streams) error {
	if c.Embedded {
		return nil
	}
	o.Brokers, o.SourceURL, o.SinkURL = c.Brokers, c.Source, c.Sink
	cfg := kafka.Config{Log: o.logger(s.err)}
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
	if err := job.Work(ctx, o.logger(s.err), s.out); ctx.Err() == nil {
		return err
	}
	return nil
}

// works returns the works that were chosen, changed by the flags that were given. A
// work occurs once for each number of records.
func (o *benchOptions) works() ([]bench.Work, error) {
	chosen, err := o.named()
	if err != nil {
		return nil, err
	}
	if len(o.paths) > 0 && len(chosen) > 1 {
		return nil, errors.New("-f can only be used with a single workload. Choose one with --work")
	}
	var all []bench.Work
	for _, w := range chosen {
		o.change(&w.Load)
		if len(o.paths) > 0 {
			w.Doc, w.Goal = strings.Join(o.paths, " "), 0
		}
		for _, w.Load.Records = range o.sizes(w.Load) {
			if err := w.Load.Check(); err != nil {
				return nil, err
			}
			all = append(all, w)
		}
	}
	return all, nil
}

func (o *benchOptions) named() (works []bench.Work, _ error) {
	if o.work == "all" {
		return bench.Works(), nil
	}
	for name := range strings.SplitSeq(o.work, ",") {
		found := bench.Lookup(strings.TrimSpace(name))
		if found == nil {
			return nil, fmt.Errorf("--work %s: unknown workload. Run `aggrun bench --work list` to see all workloads", name)
		}
		works = append(works, found...)
	}
	return works, nil
}

// sizes returns the numbers of records with which to measure a load.
func (o *benchOptions) sizes(l bench.Load) []int64 {
	if !o.flags.Changed("records") {
		return []int64{l.Records}
	}
	sizes := slices.Clone(o.records)
	if o.work == "all" {
		for i, n := range sizes {
			sizes[i] = l.ShareOf(n)
		}
	}
	return sizes
}

// change applies the flags that were given to a load.
func (o *benchOptions) change(l *bench.Load) {
	for flag, set := range map[string]func(){
		"fields":      func() { l.Fields = o.load.Fields },
		"mixed":       func() { l.Mixed = o.load.Mixed },
		"topics":      func() { l.Topics = o.load.Topics },
		"partitions":  func() { l.Partitions = o.load.Partitions },
		"rate":        func() { l.Rate = o.load.Rate },
		"keys":        func() { l.Keys = o.load.Keys },
		"disorder":    func() { l.Disorder, l.DisorderBy = o.disorder/100, o.disorderBy.Seconds() },
		"batch":       func() { l.Batch = o.load.Batch },
		"compression": func() { l.Compression = o.load.Compression },
	} {
		if o.flags.Changed(flag) {
			set()
		}
	}
}

// cluster sets c to the cluster that was named, or to an embedded one. stop ends
// the embedded one.
func (o *benchOptions) cluster(c *bench.Cluster, works []bench.Work) (where string, stop func(), err error) {
	if len(o.Brokers) == 0 {
		e, err := embedded.Start(embedded.Options{})
		if err != nil {
			return "", nil, err
		}
		*c = bench.Cluster{Brokers: e.Brokers(), Source: e.SourceRegistry(), Sink: e.SinkRegistry(), Embedded: true}
		return "embedded", func() { _ = e.Close() }, nil // it has no data to lose
	}
	onlyNexmark := !slices.ContainsFunc(works, func(w bench.Work) bool { return !w.Load.Nexmark })
	switch {
	case o.written.word == string(spec.FormatJSON), onlyNexmark: // no registry is needed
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
	file, err := os.Create(o.json)
	if err != nil {
		return err
	}
	return errors.Join(r.JSON(file), file.Close())
}
