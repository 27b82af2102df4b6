package main

import (
	"encoding/json"
	"os"
	"testing"
)

// TestDocument checks that the table of the page matches the report beside it.
func TestDocument(t *testing.T) {
	const root = "../../../"
	page, err := os.ReadFile(root + pagePath)
	if err != nil {
		t.Fatal(err)
	}
	measured, err := readReport(root + reportPath)
	if err != nil {
		t.Fatal(err)
	}
	got, err := replaceTable(string(page), measured, shownWorks())
	if err != nil || got != string(page) {
		t.Errorf("its table is not that of the report: go run ./internal/tools/benchtable (%v)", err)
	}
}

// TestTable checks that the table comes from the report, that an unusual machine is named, and that the text around the
// table stays.
func TestTable(t *testing.T) {
	const text = `{"version": "v0", "cluster": "embedded", "cpus": 8, "system": "linux/arm64", "works": [
		{"work": "wide", "what": "many fields", "load": {"records": 50000}, "runs": [{}, {}], "summary": {
			"ratio": {"median": 0.2}, "run_records_per_second": {"median": 22500}, "run_peak_resident_megabytes": {"max": 317}}},
		{"work": "other"},
		{"work": "first", "what": "ten fields", "load": {"records": 3000000}, "runs": [{}, {}], "summary": {
			"ratio": {"median": 0.9}, "run_records_per_second": {"median": 3e6}, "run_peak_resident_megabytes": {"max": 100}}}]}`
	var measured report
	if err := json.Unmarshal([]byte(text), &measured); err != nil {
		t.Fatal(err)
	}
	const page = "before\n" + tableBegins + "old\n" + tableEnds + "\nafter\n"
	const want = "before\n" + tableBegins +
		"| Workload | Description | Million records per second | Relative speed | Peak MB |\n|---|---|---|---|---|\n" +
		"| `first` | ten fields | 3.00 | 0.90 | 100 |\n" +
		"| `wide` | many fields | 0.0225 | 0.20 | 317 |\n\n" +
		"The speeds are medians of 2 runs. We ran aggrun v0 on linux/arm64 with 8 CPUs, against the embedded broker. " +
		"Each run reads 3 million records (50,000 for `wide`).\n" +
		tableEnds + "\nafter\n"
	got, err := replaceTable(page, measured, []string{"first", "wide"})
	if err != nil || got != want {
		t.Errorf("got %v and\n%s", err, got)
	}
	if _, err := replaceTable(page, measured, []string{"first", "absent"}); err == nil {
		t.Error("a workload that was not measured is no error")
	}
	if _, err := replaceTable("no markers", measured, []string{"first"}); err == nil {
		t.Error("a page without markers is no error")
	}
}
