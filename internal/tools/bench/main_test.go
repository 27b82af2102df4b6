package main

import (
	"bytes"
	"context"
	"encoding/json"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/benchmark/bench"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
)

// TestMain lets the test's program stand in for aggrun as a measured process.
func TestMain(m *testing.M) {
	if len(os.Args) != 4 || os.Args[2] != "--"+bench.JobFlag {
		m.Run()
		return
	}
	var job bench.Job
	if err := json.Unmarshal([]byte(os.Args[3]), &job); err != nil {
		log.Fatal(err)
	}
	if err := job.Work(context.Background(), slog.New(slog.DiscardHandler), os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// once returns the options that measure workloads once, on an embedded cluster.
func once(t *testing.T, work string, records float64) options {
	t.Helper()
	c, err := embedded.Start(embedded.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return options{
		aggrun: self, brokers: c.Brokers()[0], source: c.SourceRegistry(), sink: c.SinkRegistry(), work: work, records: records, runs: 1,
	}
}

func output(t *testing.T, o options) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if err := o.run(t.Context(), &stdout, &stderr); err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	return stdout.String()
}

func wantLines(t *testing.T, text string, beginnings ...string) {
	t.Helper()
	for _, pattern := range beginnings {
		if !regexp.MustCompile("(?m)^" + pattern).MatchString(text) {
			t.Errorf("no line begins with %s:\n%s", pattern, text)
		}
	}
}

func TestList(t *testing.T) {
	want, err := os.ReadFile("testdata/works.txt")
	if err != nil {
		t.Fatal(err)
	}
	if got := output(t, options{work: "list"}); got != string(want) {
		t.Errorf("got\n%s", got)
	}
}

func TestNames(t *testing.T) {
	if works, err := (options{work: "first,nexmark"}).named(); err != nil || len(works) != 8 {
		t.Errorf("got %d workloads, want first and seven queries: %v", len(works), err)
	}
	if _, err := (options{work: "first,fisrt"}).named(); err == nil || !strings.HasPrefix(err.Error(), "--work fisrt: unknown workload") {
		t.Errorf("a misspelt name: %v", err)
	}
}

// Nexmark needs no registry. People and auctions count as filtered, and the open day is written.
func TestNexmark(t *testing.T) {
	o := once(t, "nexmark-q15", 1000)
	o.source, o.sink = "", ""
	o.json = filepath.Join(t.TempDir(), "bench.json")
	wantLines(t, output(t, o), "1000 records of Nexmark events as plain JSON, ")
	report, err := os.ReadFile(o.json)
	if err != nil {
		t.Fatal(err)
	}
	wantLines(t, string(report), ` +"filtered": 80,$`, ` +"results": 1,$`)
}

func TestWorkloadsRun(t *testing.T) {
	goal := `( +\d+\.\d+){3} +`
	work := "first,expressions"
	want := []string{"WORK +RATIO MIN +MEDIAN +MAX +GOAL ", "first" + goal + "0.90 ", "expressions" + goal + "0.75 "}
	if testsize.Long() {
		work = "all"
		want = append(want, "1000 records of 10 fields as otlp", "20 records of 10 fields as otlp", "1000 records of plain text")
	}
	wantLines(t, output(t, once(t, work, 2000)), want...)
}

func TestShareOf(t *testing.T) {
	f := func(own, n, want int64) {
		t.Helper()
		if got := (work{load: bench.Load{Records: own}}).shareOf(n); got != want {
			t.Errorf("a load of %d records gets %d of %d, want %d", own, got, n, want)
		}
	}
	f(standard.Records, 1e6, 1e6)
	f(3*standard.Records, 1e6, 1e6)
	f(standard.Records/50, 1e6, 20_000)
	f(standard.Records/50, 2000, 1000)
	f(standard.Records/50, 10, 10)
}
