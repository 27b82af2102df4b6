// Command bench measures the workloads of docs/reference/benchmarks.md, and further ones that each show the cost of a
// feature. It measures as `aggrun bench` does, and runs the given aggrun for each measurement. Start a Kafka with
// `make kafka-up`, and run this in the root of the repository:
//
//	. .kafka/env
//	go build -o bin/ ./cmd/aggrun
//	go run ./internal/tools/bench --aggrun bin/aggrun --work all
package main

import (
	"context"
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/aggrun/aggrun/internal/benchmark/bench"
)

type options struct {
	aggrun  string
	brokers string
	source  string
	sink    string
	work    string
	records float64 // 0: each workload has its own number
	runs    int
	warmUp  int
	idle    int
	json    string
	profile string
}

func main() {
	var o options
	flag.StringVar(&o.aggrun, "aggrun", os.Getenv("AGGRUN"), "measure the aggrun at `PATH`")
	flag.StringVar(&o.brokers, "brokers", os.Getenv("AGGRUN_TEST_BROKERS"), "the Kafka brokers, as `HOST:PORT,...`")
	flag.StringVar(&o.source, "source-registry", os.Getenv("AGGRUN_TEST_SOURCE_REGISTRY"), "the `URL` of the source registry")
	flag.StringVar(&o.sink, "sink-registry", os.Getenv("AGGRUN_TEST_SINK_REGISTRY"), "the `URL` of the sink registry")
	flag.StringVar(&o.work, "work", allWorks()[0].name, "measure the workloads `NAME,...`, or all, or nexmark; list shows them")
	flag.Float64Var(&o.records, "records", 0, "read `N` records, such as 1e6; with --work all, expensive workloads use fewer")
	flag.IntVar(&o.runs, "runs", 5, "measure `N` times")
	flag.IntVar(&o.warmUp, "warm-up", 1, "run `N` times before measuring")
	flag.IntVar(&o.idle, "idle", 0, "also measure with `N` idle pipelines in the same process")
	flag.StringVar(&o.json, "json", "", "also write the results as JSON to `FILE`")
	flag.StringVar(&o.profile, "profile", "", "write a CPU profile of every process to the folder `DIR`")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.run(ctx, os.Stdout, os.Stderr)
	cancel()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func (o options) run(ctx context.Context, stdout, stderr io.Writer) (err error) {
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case o.work == "list":
		list(stdout)
		return nil
	case o.brokers == "" || o.aggrun == "":
		return errors.New("--brokers and --aggrun are required")
	case o.runs < 1 || o.warmUp < 0 || o.idle < 0 || o.records < 0 || o.records != math.Trunc(o.records):
		return errors.New("--runs must be at least 1, and --warm-up, --idle and --records must be whole numbers of at least 0")
	}
	build, err := buildinfo.ReadFile(o.aggrun)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "aggrun-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	works, err := o.works(dir)
	if err != nil {
		return err
	}
	outcomes, err := bench.Bench{
		Cluster: bench.Cluster{Brokers: strings.Split(o.brokers, ","), Source: o.source, Sink: o.sink},
		Works:   works, WarmUp: o.warmUp, Runs: o.runs, Idle: o.idle, Profile: o.profile,
		Program: bench.Program{Path: o.aggrun, Stderr: stderr}, Tell: stderr,
	}.Run(ctx)
	if err != nil {
		return err
	}
	report := bench.NewReport(build.Main.Version, o.brokers, outcomes)
	report.Text(stdout)
	if o.json == "" {
		return nil
	}
	return report.Save(o.json)
}

// works returns the chosen workloads, and writes their specs to dir.
func (o options) works(dir string) (all []bench.Work, _ error) {
	chosen, err := o.named()
	if err != nil {
		return nil, err
	}
	for _, w := range chosen {
		if !strings.HasPrefix(w.name, allNexmark) && (o.source == "" || o.sink == "") {
			return nil, errors.New("--source-registry and --sink-registry are required, except for Nexmark")
		}
		w.load.Records = o.size(w)
		if err := w.load.Check(); err != nil {
			return nil, err
		}
		path := filepath.Join(dir, w.name+".yaml")
		if err := os.WriteFile(path, []byte(w.text), 0o600); err != nil {
			return nil, err
		}
		all = append(all, bench.Work{Name: w.name, Doc: w.doc, Goal: w.goal, Load: w.load, Pipeline: bench.Chosen{Paths: []string{path}}})
	}
	return all, nil
}

func (o options) named() (works []work, _ error) {
	if o.work == "all" {
		return allWorks(), nil
	}
	for name := range strings.SplitSeq(o.work, ",") {
		found := lookup(strings.TrimSpace(name))
		if found == nil {
			return nil, fmt.Errorf("--work %s: unknown workload. Use --work list to see all workloads", name)
		}
		works = append(works, found...)
	}
	return works, nil
}

// size returns the number of records with which to measure a workload.
func (o options) size(w work) int64 {
	switch {
	case o.records == 0:
		return w.load.Records
	case o.work == "all":
		return w.shareOf(int64(o.records))
	}
	return int64(o.records)
}
