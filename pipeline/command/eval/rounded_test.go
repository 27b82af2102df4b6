package eval

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// logsRounding reports whether a pipeline logs integers-rounded for a window with some values of the field v, which has an
// Avro type.
func logsRounding(t *testing.T, avroType, settings string, values ...string) bool {
	t.Helper()
	schemas := t.TempDir()
	schema := `{"type":"record","name":"R","fields":[{"name":"t","type":"long"},{"name":"v","type":` + avroType + `}]}`
	if err := os.WriteFile(filepath.Join(schemas, "in.avsc"), []byte(schema), 0o644); err != nil {
		t.Fatal(err)
	}
	var input, log strings.Builder
	for i, value := range values {
		fmt.Fprintf(&input, `{"t":%d,"v":%s}`+"\n", midnight+i, value)
	}
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: in, time: {field: t, unit: s}}, window: 1m, "+settings+"}}")
	err := Run(t.Context(), []*planner.Plan{plan}, Options{
		Name: "rounded", Schemas: schemas, Input: strings.NewReader(input.String()), Result: func(*results.Record) error { return nil },
		Flush: func() error { return nil }, Note: func(spec.Error) {}, Log: slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatalf("%s: %v", settings, err)
	}
	return strings.Contains(log.String(), "integers-rounded")
}

func TestOperationsWarnOfRoundingLikeAggregates(t *testing.T) {
	const odd = "9007199254740993" // 2^53 + 1
	for _, name := range functions.Operations() {
		asAggregate := logsRounding(t, `"long"`, "aggregates: {a: "+name+"(v)}", odd, odd)
		asOperation := logsRounding(t, `"long"`, "operations: ["+name+"]", odd, odd)
		if asOperation != asAggregate {
			t.Errorf("%s warns as an aggregate: %t, and as an operation: %t", name, asAggregate, asOperation)
		}
	}
	if !logsRounding(t, `"long"`, "operations: [sum]", odd) {
		t.Error("the sum of a rounded long has no warning")
	}
}

func TestFunctionsOfSeriesWarnOfRounding(t *testing.T) {
	for _, name := range []string{"increase", "rate", "delta", "integral", "time_weighted_mean"} {
		if !logsRounding(t, `"long"`, "aggregates: {a: "+name+"(v)}", "1152921504606846976", "1152921504606846986") {
			t.Errorf("%s of samples beyond 2^53 has no warning", name)
		}
	}
}

func TestLargeResultsThatAreNoRoundedIntegers(t *testing.T) {
	if logsRounding(t, `"long"`, "operations: [var_pop, var_samp]", "0", "400000000") {
		t.Error("the variance of small integers has a warning")
	}
	if logsRounding(t, `["long","double"]`, "operations: [mean]", "1e30", "1e30") {
		t.Error("numbers that are too large for a long have a warning")
	}
}
