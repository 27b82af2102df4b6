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

	"github.com/aggrun/aggrun/internal/arrayfield"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/command/explain"
	"github.com/aggrun/aggrun/spec"
)

// This file prints the rows of explain as they come, and the results after them.

const (
	// These limit the rows of a table that are held in memory and aligned with each other.
	rowsPerHeading  = 1000
	bytesPerHeading = 16 << 20

	explainedArrayWidth = 48 // in a terminal, in characters
)

// rowPrinter prints rows in one of results.Formats.
type rowPrinter struct {
	format string
	out    *bufio.Writer
	table  *cellTable
	short  shortener
	count  int64 // the rows so far
}

func newRowPrinter(w io.Writer, format string, short shortener) *rowPrinter {
	out := bufio.NewWriterSize(w, 64<<10)
	return &rowPrinter{format: format, out: out, table: newCellTable(out), short: short}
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
	if p.table.lines == 0 {
		p.table.add(headingOf(names)...)
	}
	cells := make([]any, len(values))
	for i, name := range names {
		cells[i] = p.short(name, values[i])
	}
	p.table.add(cells...)
	if p.table.lines > rowsPerHeading || p.table.bytes > bytesPerHeading {
		return p.flush()
	}
	return nil
}

func (p *rowPrinter) flush() error { return cmp.Or(p.table.flush(), p.out.Flush()) }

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

// cellTable aligns lines of values. Unlike tail, it neither rounds numbers nor cuts texts.
type cellTable struct {
	aligner      *tabwriter.Writer
	lines, bytes int // since the last flush
}

func newCellTable(w io.Writer) *cellTable {
	return &cellTable{aligner: tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)}
}

func (t *cellTable) flush() error {
	t.lines = 0
	t.bytes = 0
	return t.aligner.Flush()
}

func (t *cellTable) add(values ...any) {
	cells := make([]string, len(values))
	for i, value := range values {
		text, err := json.Marshal(value)
		if _, isText := value.(string); isText || err != nil { // JSON has no infinite numbers.
			text = fmt.Append(nil, value)
		} else if value == nil {
			text = []byte("-")
		}
		cells[i] = words.Line(string(text))
		t.bytes += len(cells[i])
	}
	t.lines++
	fmt.Fprintln(t.aligner, strings.Join(cells, "\t"))
}

// shortener returns what a table shows for the value of a column or field.
type shortener func(name string, value any) any

// shortenerOf abbreviates long arrays in a terminal, if a pipeline selects whole arrays. Lists are always shown in full.
func shortenerOf(p *spec.Pipeline, inTerminal bool) shortener {
	hasArrays := slices.ContainsFunc(p.Sources, func(s spec.Source) bool { return arrayfield.Selects(s.Fields, arrayfield.Each, arrayfield.All) })
	return func(name string, value any) any {
		if !inTerminal || !hasArrays || slices.ContainsFunc(p.Aggregates, func(a spec.Named) bool { return a.Name == name }) {
			return value
		}
		text, _ := value.(json.RawMessage) // Rows have JSON, and results have texts.
		if ofResult, ok := value.(string); ok && arrayfield.MayBeResult(name) {
			text = []byte(ofResult)
		}
		if elements, isArray := arrayfield.Elements(text); isArray && len(text) > explainedArrayWidth {
			return words.Array(elements, explainedArrayWidth, allDigits)
		}
		return value
	}
}

func allDigits(x float64) string {
	if text, err := json.Marshal(x); err == nil {
		return string(text)
	}
	return fmt.Sprint(x) // JSON has no infinite numbers.
}

// printExplained prints the number of rows with each outcome, and the results. It prints nothing for an empty report.
func printExplained(w io.Writer, report explain.Report, short shortener) {
	var counts []string
	for _, outcome := range []string{explain.Counted, explain.Duplicate, explain.Filtered, explain.Bad, explain.Baseline} {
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
		table := newCellTable(w)
		table.add("", "", "recomputed", "published")
		for _, f := range r.Fields {
			table.add("", f.Name, short(f.Name, cellOf(f.Recomputed)), short(f.Name, cellOf(f.Published)))
		}
		_ = table.flush() // Nobody could be told of the failure.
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
func abridged(all []explain.Result) (shown []explain.Result, summaries []string) {
	sinks := slices.CompactFunc(slices.Clone(all), func(a, b explain.Result) bool { return a.Sink == b.Sink })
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
