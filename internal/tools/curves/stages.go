package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
)

// stagesName is the name of the micro-benchmarks in --only.
const stagesName = "stages"

// stage is a step of the flow, with the micro-benchmark that measures its cost.
type stage struct {
	name      string
	what      string // the unit of work that the cost is for
	pkg       string
	benchmark string // its name in go test
	unit      string // the unit of its metric
}

// stages returns the stages in the order of the flow.
func stages() []stage {
	const avro, expression, core, functions = "./pipeline/internal/format/avro", "./pipeline/expression", "./pipeline/internal/core/engine", "./functions"
	all := []stage{
		{"decode 10 doubles, the schema id and the event time", "record", "./pipeline/records", "DecodeChunks", "ns/record"},
		{"decode 3 of 13 fields", "record", avro, "Decode/13_fields_3_selected", "ns/op"},
		{"decode 11 of 13 fields", "record", avro, "Decode/13_fields_11_selected", "ns/op"},
		{"decode 3 of 50 fields of mixed types", "record", avro, "Decode/50_mixed_fields_3_selected", "ns/op"},
		{"scan JSON with 10 numbers and a timestamp", "record", "./pipeline/internal/format/scan", "Scan", "ns/op"},
		{"`where: value0 > 3 && value1 < 2`", "record", expression, "Rows/value0_>_3_&&_value1_<_2/full/columns", "ns/row"},
		{"derive `hypot(value0, value1)`", "record", expression, "Rows/hypot(value0,_value1)/full/columns", "ns/row"},
		{"derive `sqrt(value0^2 + value1^2)` with `--vm`", "record", expression, "Rows/sqrt(value0^2_+_value1^2)/full/vm", "ns/row"},
		{"assign, accumulate and close, with 10 fields, 5 operations and 1 s windows at 1 kHz", "record", core, "Apply/first", "ns/record"},
		{"the same, at 10 Hz across four partitions", "record", core, "Small", "ns/record"},
		{"the same, with seven operations including exact quartiles", "record", core, "Apply/quartiles", "ns/record"},
		{"the same, with 100 groups at 10 kHz", "record", core, "Apply/groups", "ns/record"},
		{"the same, with 10 s windows that advance by 1 s", "record", core, "Apply/hopping", "ns/record"},
		{"the same, with a filter, a derived field and an aggregate", "record", core, "Apply/where", "ns/record"},
	}
	for _, k := range []struct{ kind, of string }{
		{"tally", "count"}, {"moments", "sum, mean, rms, deviations and variances"}, {"extent", "min, max and range"},
		{"samples", "median, quartiles and quantiles"}, {"distinct", "count_distinct and mode"}, {"ends", "first, last and their times"},
		{"sketch", "approx_quantile"},
	} {
		all = append(all, stage{"accumulate values for " + k.of, "value", functions, "Add/" + k.kind + "/offset/1000", "ns/value"})
	}
	return append(all,
		stage{"accumulate and take the median of 100 values per window", "value", functions, "Value/median/100", "ns/value"},
		stage{"accumulate and take the median of 1,000 values per window", "value", functions, "Value/median/1000", "ns/value"},
		stage{"merge one partition's moments when a window closes", "field and partition", functions, "Merge/moments", "ns/merge"},
		stage{"evaluate an expression over aggregates when a window closes", "window and group", expression, "Window", "ns/op"},
		stage{"encode the results of 7 operations on 10 fields", "result", avro, "Encode/plain", "ns/op"},
	)
}

// stages runs each micro-benchmark five times.
func (o *options) stages(ctx context.Context) (costs []cost, err error) {
	for _, s := range stages() {
		cmd := exec.CommandContext(ctx, "go", "test", "-run=^$", "-bench="+s.pattern(), "-count=5", "-benchtime="+o.benchtime, s.pkg)
		var log bytes.Buffer
		cmd.Dir, cmd.Stderr = o.root, &log
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("%s: %w\n%s%s", s.command(), err, out, log.Bytes())
		}
		found := s.metrics(string(out))
		if len(found) == 0 {
			return nil, fmt.Errorf("%s: no benchmark %s with %s", s.pkg, s.benchmark, s.unit)
		}
		c := cost{s.name, spreadOf(found).rounded()}
		fmt.Fprintf(o.progress, "%s: %g ns a %s\n", s.name, c.Median, s.what)
		costs = append(costs, c)
	}
	return costs, nil
}

// pattern returns the pattern for go test -bench that matches only this benchmark.
func (s stage) pattern() string {
	parts := strings.Split("Benchmark"+s.benchmark, "/")
	for i := range parts {
		parts[i] = "^" + regexp.QuoteMeta(parts[i]) + "$"
	}
	return strings.Join(parts, "/")
}

// command returns the command that measures the stage by hand.
func (s stage) command() string {
	name, _, _ := strings.Cut(s.benchmark, "/")
	return fmt.Sprintf("go test -run '^$' -bench '^Benchmark%s$' %s", name, s.pkg)
}

// metrics finds the stage's metric in the output of go test.
func (s stage) metrics(out string) (found []float64) {
	for line := range strings.Lines(out) {
		f := strings.Fields(line)
		if len(f) == 0 || processors.ReplaceAllString(f[0], "") != "Benchmark"+s.benchmark {
			continue
		}
		for i, unit := range f {
			if x, err := strconv.ParseFloat(f[max(i-1, 0)], 64); unit == s.unit && err == nil {
				found = append(found, x)
			}
		}
	}
	return found
}

// processors matches what go test adds to the name of a benchmark.
var processors = regexp.MustCompile(`-\d+$`)
