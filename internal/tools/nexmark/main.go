// Command nexmark runs Nexmark's windowed queries with aggrun and with Flink SQL on the same Kafka topic. It fails
// unless their results are equal, and prints the table of CPU times for docs/reference/benchmarks.md.
//
// `make check NAME=nexmark SIZE=full` runs it. To choose the flags yourself, start a Kafka with `make kafka-up`, and
// run this in the root of the repository:
//
//	. .kafka/env
//	go run ./internal/tools/nexmark --aggrun PATH --old PATH --queries q5,q16 --events 3000000 --flink "$(.ci/speed/nexmark/classpath)"
//
// Every run is a process of its own (programs.go), and writes to a new topic (topics.go). The programs take turns, so
// a machine that is slow for a while affects all of them. The results of every run are compared with those of the
// query's first run (compare.go). Memory is only measured on Linux.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/aggrun/aggrun/internal/benchmark/compression"
	"github.com/aggrun/aggrun/internal/tools/bench/nexmark"
)

type options struct {
	brokers string
	aggrun  string
	old     string
	flink   string
	queries string
	codec   string
	events  int
	runs    int
}

func main() {
	var o options
	flag.StringVar(&o.brokers, "brokers", os.Getenv("AGGRUN_TEST_BROKERS"), "the Kafka brokers, as `HOST:PORT,...`")
	flag.StringVar(&o.aggrun, "aggrun", os.Getenv("AGGRUN"), "measure the aggrun at `PATH`")
	flag.StringVar(&o.old, "old", "", "also measure the older aggrun at `PATH`")
	flag.StringVar(&o.flink, "flink", "", "also measure Flink, with the `CLASSPATH` that .ci/speed/nexmark/classpath prints")
	flag.StringVar(&o.queries, "queries", "", "run only the queries `NAME,...`, such as q5,q16")
	flag.StringVar(&o.codec, "compression", "lz4", "compress the events with `CODEC`: none, "+compression.Names)
	flag.IntVar(&o.events, "events", 30_000_000, "generate `N` events")
	flag.IntVar(&o.runs, "runs", 5, "run each query `N` times with each program")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.run(ctx)
	cancel()
	if err != nil {
		fmt.Fprintln(os.Stderr, "nexmark:", err)
		os.Exit(1)
	}
}

func (o options) run(ctx context.Context) (err error) {
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case o.brokers == "" || o.aggrun == "":
		return errors.New("--brokers and --aggrun are required")
	case o.runs < 1 || o.events < startEvents:
		return fmt.Errorf("--runs must be at least 1, and --events at least %d", startEvents)
	}
	queries, err := chooseQueries(o.queries)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "nexmark-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	kafka, err := connect(o.brokers, o.codec)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, kafka.close()) }()
	programs, err := o.programs(ctx, kafka, dir)
	if err != nil {
		return err
	}
	var outcomes []outcome
	for _, q := range queries {
		measured, err := o.measure(ctx, kafka, q, programs)
		if err != nil {
			return err
		}
		outcomes = append(outcomes, measured)
	}
	fmt.Print(tables(outcomes))
	fmt.Printf("\nEvents: %d. Compression: %s. Runs: %d. The figures are medians, with the range in brackets. All results were equal.\n",
		o.events, o.codec, o.runs)
	return nil
}

func chooseQueries(names string) ([]nexmark.Query, error) {
	all := nexmark.Queries()
	if names == "" {
		return all, nil
	}
	var chosen []nexmark.Query
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(all, func(q nexmark.Query) bool { return q.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("--queries: there is no query %q", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// measure runs a query with each program in turn. Each turn begins with a different program.
func (o options) measure(ctx context.Context, kafka *cluster, q nexmark.Query, programs []program) (outcome, error) {
	samples := map[string][]sample{}
	var j judge
	for turn := range o.runs {
		for i := range programs {
			p := programs[(turn+i)%len(programs)]
			label := fmt.Sprintf("%s, run %d, %s", q.Name, turn+1, p.name)
			s, err := p.run(ctx, kafka, q, &j)
			if err != nil {
				return outcome{}, fmt.Errorf("%s: %w", label, err)
			}
			fmt.Fprintf(os.Stderr, "%s: %.2f CPU s, %.1f s elapsed, %.0f MB\n", label, s.cpu, s.elapsed, s.megabytes)
			samples[p.name] = append(samples[p.name], s)
		}
	}
	return outcome{query: q, results: len(j.first), samples: samples}, nil
}
