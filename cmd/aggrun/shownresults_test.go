//go:build unix

package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// topicAndKey matches what eval prints in addition to the value of a result.
var topicAndKey = regexp.MustCompile(`"\$(topic|key)":"(\\.|[^"\\])*",`)

// TestShownResults checks the pages that run all their specs on one set of records. The first JSON block of such a page
// holds the records, and each later one holds the results of a spec. The README shows its results as a table instead.
func TestShownResults(t *testing.T) {
	t.Parallel()
	checkShownTable(t, "README.md", "masts")
	topics := map[string]string{
		"docs/README.md":              "mast-coast",
		"docs/guides/bad-records.md":  "api-events",
		"docs/concepts/guarantees.md": "orders",
	}
	for path, topic := range topics {
		blocks := blocksByKind(t, path)
		if len(blocks["yaml"]) == 0 || len(blocks["json"]) != len(blocks["yaml"])+1 {
			t.Fatalf("%s has %d specs and %d JSON blocks", path, len(blocks["yaml"]), len(blocks["json"]))
		}
		records := saveShown(t, "records.jsonl", blocks["json"][0])
		for i, text := range blocks["yaml"] {
			args := []string{"eval", "-f", saveShown(t, "spec.yaml", text), "--topic", topic, "--format", "json", records}
			var stdout, stderr buffer
			code := execute(t.Context(), args, streams{out: &stdout, err: &stderr, env: unset})
			got := topicAndKey.ReplaceAllString(stdout.String(), "")
			want := blocks["json"][i+1]
			if code != 0 || got != want || doubtsExpression.MatchString(stderr.String()) {
				t.Errorf("%s: the spec\n%sgives\n%s%sbut the page shows\n%s", path, text, got, stderr.String(), want)
			}
		}
	}
}

func TestShownRepairWarnsOfUnreadAmounts(t *testing.T) {
	t.Parallel()
	repaired := saveShown(t, "spec.yaml", blocksByKind(t, "docs/concepts/guarantees.md")["yaml"][1])
	records := saveShown(t, "records.jsonl", `{"at":"2025-10-03T14:00:00Z","shop":"south","amount":"1.200,50"}`)
	if got := stdoutOf(t, "eval", "-f", repaired, records); !strings.Contains(got, "warnings: unexpected-values") {
		t.Errorf("the amount is left out without a warning:\n%s", got)
	}
}

// blocksByKind returns the texts of a page's blocks, by the language that their fence names.
func blocksByKind(t *testing.T, path string) map[string][]string {
	t.Helper()
	blocks := map[string][]string{}
	for _, b := range documentPage(t, path).Blocks() {
		blocks[b.Kind] = append(blocks[b.Kind], b.Text)
	}
	return blocks
}

// checkShownTable checks that the first table of a page has the rows that its spec would export for its records. The
// page may leave out columns.
func checkShownTable(t *testing.T, path, topic string) {
	t.Helper()
	blocks := blocksByKind(t, path)
	table := firstTableOf(documentPage(t, path).Text)
	if len(blocks["yaml"]) != 1 || len(blocks["json"]) != 1 || len(table) < 3 {
		t.Fatalf("%s has %d specs, %d JSON blocks and a table of %d lines", path, len(blocks["yaml"]), len(blocks["json"]), len(table))
	}
	columns := table[0]
	shown := table[2:] // The second line only underlines the names.
	specFile := saveShown(t, "spec.yaml", blocks["yaml"][0])
	records := saveShown(t, "records.jsonl", blocks["json"][0])

	// A result's own fields keep their names in the table, but the export chooses the names of these columns.
	statements := stdoutOf(t, "schema", "tables", "-f", specFile, "--offline")
	for _, column := range []string{"window_start", "aggrun_warnings"} {
		if !strings.Contains(statements, column) {
			t.Errorf("%s: the exported table has no column %s:\n%s", path, column, statements)
		}
	}

	var want [][]string
	for line := range strings.Lines(stdoutOf(t, "eval", "-f", specFile, "--topic", topic, "--format", "json", records)) {
		cells := exportedCellsOf(t, line)
		var row []string
		for _, column := range columns {
			cell, ok := cells[column]
			if !ok {
				t.Fatalf("%s shows the column %s, for which this result has no value: %s", path, column, line)
			}
			row = append(row, cell)
		}
		want = append(want, row)
	}
	if !slices.EqualFunc(shown, want, slices.Equal[[]string]) {
		t.Errorf("%s: the spec gives the rows\n%q\nbut the page shows\n%q", path, want, shown)
	}
}

// firstTableOf returns the cells of the first Markdown table in a text, line by line.
func firstTableOf(text string) (table [][]string) {
	for line := range strings.Lines(text) {
		inner, isRow := strings.CutPrefix(strings.TrimSpace(line), "|")
		if !isRow && len(table) > 0 {
			break
		}
		if !isRow {
			continue
		}
		var cells []string
		for cell := range strings.SplitSeq(strings.TrimSuffix(inner, "|"), "|") {
			cells = append(cells, strings.TrimSpace(cell))
		}
		table = append(table, cells)
	}
	return table
}

// exportedCellsOf turns a line that eval prints into the cells of an exported row, as psql shows them in UTC. The spec
// has to leave sink.time at its default, which is the middle of the window.
func exportedCellsOf(t *testing.T, line string) map[string]string {
	t.Helper()
	var fields map[string]any
	if err := json.Unmarshal([]byte(line), &fields); err != nil {
		t.Fatalf("%v in %s", err, line)
	}
	middle, _ := fields["time"].(float64)
	size, _ := fields["window_size"].(float64)
	start := time.Unix(int64(middle-size/2), 0).UTC()
	cells := map[string]string{"window_start": start.Format("2006-01-02 15:04:05-07"), "aggrun_warnings": ""}
	for name, value := range fields {
		switch name {
		case "$topic", "$key", "time", "window_size": // The table has no columns for these.
		case "$warnings":
			codes := strings.Fields(strings.Trim(fmt.Sprint(value), "[]")) // Go prints a list as [a b].
			cells["aggrun_warnings"] = "{" + strings.Join(codes, ",") + "}"
		default:
			cells[name] = fmt.Sprint(value)
		}
	}
	return cells
}

// TestCaveats checks the surprising defaults that docs/concepts/guarantees.md describes, and their remedies.
func TestCaveats(t *testing.T) {
	t.Parallel()
	var out buffer
	code := execute(t.Context(), []string{"test", "-f", "testdata/caveats.yaml"}, streams{out: &out, err: &out, env: unset})
	if code != 0 {
		t.Errorf("exit code %d:\n%s", code, out.String())
	}
}
