package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/explainapi"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/results"
)

// This file prints the rows of explain as they come, and the results after them.

// rowsPerHeading is how many rows of a table are held in memory and aligned with each other.
const rowsPerHeading = 1000

// rowPrinter prints rows in one of results.Formats.
type rowPrinter struct {
	format string
	out    *bufio.Writer
	table  *tabwriter.Writer
	count  int64 // the rows so far
}

func newRowPrinter(w io.Writer, format string) *rowPrinter {
	out := bufio.NewWriterSize(w, 64<<10)
	return &rowPrinter{format: format, out: out, table: tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)}
}

func (p *rowPrinter) print(names []string, values []any) error {
	p.count++
	switch p.format {
	case "json": // The formatter writes $topic, which is the first value, by itself.
		row := results.Record{Topic: fmt.Sprint(values[0]), Names: names[1:], Values: values[1:]}
		return results.NewFormatter(p.format, p.out, nil, 0).Write(&row)
	case "csv":
		if p.count == 1 {
			_ = results.WriteCSVRow(p.out, headingOf(names)) // The buffer reports its error again for the row.
		}
		return results.WriteCSVRow(p.out, values)
	}
	if p.count%rowsPerHeading == 1 {
		printCells(p.table, headingOf(names)...)
	}
	printCells(p.table, values...)
	if p.count%rowsPerHeading == 0 {
		return p.flush()
	}
	return nil
}

func (p *rowPrinter) flush() error { return cmp.Or(p.table.Flush(), p.out.Flush()) }

func headingOf(names []string) (cells []any) {
	for _, name := range names {
		cells = append(cells, name)
	}
	return cells
}

func cellOf(text []byte) any {
	if text == nil {
		return nil
	}
	return string(text)
}

// printCells prints one line of a table. Unlike tail, it neither rounds numbers nor cuts texts.
func printCells(table io.Writer, values ...any) {
	cells := make([]string, len(values))
	for i, value := range values {
		text, err := json.Marshal(value)
		if _, isText := value.(string); isText || err != nil { // JSON has no infinite numbers.
			text = fmt.Append(nil, value)
		} else if value == nil {
			text = []byte("-")
		}
		cells[i] = words.Line(string(text))
	}
	fmt.Fprintln(table, strings.Join(cells, "\t"))
}

// printExplained prints the number of rows with each outcome, and the results. It prints nothing for an empty report.
func printExplained(w io.Writer, report explainapi.Report) {
	var counts []string
	for _, outcome := range []string{explainapi.Counted, explainapi.Duplicate, explainapi.Filtered, explainapi.Bad, explainapi.Baseline} {
		if n := report.Rows[outcome]; n > 0 {
			counts = append(counts, words.Number(n)+" "+outcome)
		}
	}
	if counts != nil {
		fmt.Fprintf(w, "\nRows of the window from %s to %s: %s\n",
			report.Start.Format(time.RFC3339Nano), report.End.Format(time.RFC3339Nano), strings.Join(counts, ", "))
	}
	shown, summaries := abridged(report.Results)
	for _, r := range shown {
		fmt.Fprintf(w, "\n%s\n", words.Line(strings.TrimSpace(r.Sink+" "+r.Group)))
		table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		printCells(table, "", "", "recomputed", "published")
		for _, f := range r.Fields {
			printCells(table, "", f.Name, cellOf(f.Recomputed), cellOf(f.Published))
		}
		_ = table.Flush() // Nobody could be told of the failure.
		for _, note := range r.Notes {
			fmt.Fprintln(w, "  "+words.Line(note))
		}
	}
	for _, summary := range summaries {
		fmt.Fprintf(w, "\n%s\n", words.Line(summary))
	}
}

// mostExplainedSinks is the number of sinks up to which all results are printed.
const mostExplainedSinks = 10

// abridged returns the results to print. Of many sinks, these are the ones that differ, and the first of the others that
// begin with the same note. The summaries count the rest.
func abridged(all []explainapi.Result) (shown []explainapi.Result, summaries []string) {
	sinks := slices.CompactFunc(slices.Clone(all), func(a, b explainapi.Result) bool { return a.Sink == b.Sink })
	if len(sinks) <= mostExplainedSinks {
		return all, nil
	}
	alike := map[string]int{}
	for _, r := range all {
		if r.Differs {
			shown = append(shown, r)
			continue
		}
		alike[r.Notes[0]]++
		if alike[r.Notes[0]] == 1 {
			shown = append(shown, r)
		}
	}
	for _, note := range slices.Sorted(maps.Keys(alike)) {
		if more := alike[note] - 1; more > 0 {
			summaries = append(summaries, words.Plural(more, "more result")+", which --for can select: "+note)
		}
	}
	return shown, summaries
}
