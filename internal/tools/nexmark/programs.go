package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	"github.com/aggrun/aggrun/internal/tools/bench/nexmark"
)

// These are the names of the programs.
const (
	aggrun      = "aggrun"
	olderAggrun = "Older aggrun"
	consumer    = "Read-only consumer"
	flink       = "Flink"
	flinkStart  = "Flink's start"
)

// startEvents is the size of the topic that Flink's start is measured on. It is not empty, so that the start includes
// loading the code that reads, aggregates and commits.
const startEvents = 1000

// program is something to measure.
type program struct {
	name     string
	compared bool // it writes the results of all events
	command  command
}

// command returns the command line that runs a query and writes its results to sink.
type command func(q nexmark.Query, sink string) ([]string, error)

// programs writes the events, and returns the programs that will read them. They keep their files in dir.
func (o options) programs(ctx context.Context, kafka *cluster, dir string) ([]program, error) {
	source, err := kafka.fill(ctx, o.events)
	if err != nil {
		return nil, err
	}
	all := []program{{name: aggrun, compared: true, command: o.aggrunCommand(o.aggrun, source, dir)}}
	if o.old != "" {
		all = append(all, program{name: olderAggrun, compared: true, command: o.aggrunCommand(o.old, source, dir)})
	}
	all = append(all, program{name: consumer, command: o.consumerCommand(source)})
	if o.flink == "" {
		return all, nil
	}
	tiny, err := kafka.fill(ctx, startEvents)
	if err != nil {
		return nil, err
	}
	return append(all,
		program{name: flink, compared: true, command: o.flinkCommand(source, dir)},
		program{name: flinkStart, command: o.flinkCommand(tiny, dir)},
	), nil
}

func (o options) aggrunCommand(binary, source, dir string) command {
	return func(q nexmark.Query, sink string) ([]string, error) {
		path := filepath.Join(dir, q.Name+".yaml")
		err := os.WriteFile(path, []byte(q.Spec(source, sink)), 0o600)
		return []string{binary, "run", "-f", path, "--brokers", o.brokers, "--group", sink, "--until-end", "--close-open"}, err
	}
}

// consumerCommand runs the read-only consumer of `aggrun bench`, which is a bench.Job without a pipeline.
func (o options) consumerCommand(source string) command {
	return func(nexmark.Query, string) ([]string, error) {
		job, err := json.Marshal(map[string]any{"brokers": strings.Split(o.brokers, ","), "topics": []string{source}, "records": o.events})
		return []string{o.aggrun, "bench", "--job", string(job)}, err
	}
}

// flinkCommand gives Flink a generous heap, and the garbage collector that is designed for throughput.
func (o options) flinkCommand(source, dir string) command {
	return func(q nexmark.Query, sink string) ([]string, error) {
		return []string{
			"java", "-Xms4g", "-Xmx8g", "-XX:+UseParallelGC", "-Djava.io.tmpdir=" + dir, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
			"-cp", o.flink, "RunQuery", o.brokers, source, sink, dir, q.SQL(),
		}, nil
	}
}

// run measures the program once, and has the judge check its results.
func (p program) run(ctx context.Context, kafka *cluster, q nexmark.Query, j *judge) (sample, error) {
	sink, err := kafka.createTopic(ctx)
	if err != nil {
		return sample{}, err
	}
	line, err := p.command(q, sink)
	if err != nil {
		return sample{}, err
	}
	s, err := measureProcess(ctx, line)
	if err != nil {
		return s, err
	}
	if p.compared {
		results, err := kafka.read(ctx, sink)
		if err != nil {
			return s, err
		}
		if err := j.check(results); err != nil {
			return s, err
		}
	}
	return s, kafka.deleteTopics(ctx, sink)
}
