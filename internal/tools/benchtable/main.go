// Command benchtable writes the table of backlogs in docs/reference/benchmarks.md, from the report of
// internal/tools/bench that is stored beside that page. It measures nothing itself. To renew the table, start a Kafka
// with `make kafka-up`, and run this in the root of the repository:
//
//	. .kafka/env
//	go build -o bin/ ./cmd/aggrun
//	go run ./internal/tools/bench --aggrun bin/aggrun --work all --json docs/reference/benchmarks/bench.json
//	go run ./internal/tools/benchtable
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
)

// These paths are relative to the root of the repository.
const (
	pagePath   = "docs/reference/benchmarks.md"
	reportPath = "docs/reference/benchmarks/bench.json"
)

func main() {
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatal("benchtable: ", err)
	}
}

func run() error {
	page, err := os.ReadFile(pagePath)
	if err != nil {
		return err
	}
	measured, err := readReport(reportPath)
	if err != nil {
		return err
	}
	text, err := replaceTable(string(page), measured, shownWorks())
	if err != nil {
		return err
	}
	return os.WriteFile(pagePath, []byte(text), 0o644)
}

// shownWorks returns the workloads that the page shows, in its order. Each stands for a kind of pipeline that users run.
func shownWorks() []string {
	return []string{
		"first", "quartiles", "small", "counters", "unique", "million-keys", "wide",
		"json", "protobuf", "influx", "otlp", "access-log",
	}
}

func readReport(path string) (report, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return report{}, err
	}
	var r report
	if err := json.Unmarshal(text, &r); err != nil {
		return report{}, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}
