// Package display prints results as they arrive, for the commands demo, tail and eval. Rows and BufferedRows return a
// Display that prints one line per result, and Live returns one that draws curves on a terminal and updates them in
// place. Follow feeds a Display from a results.Reader.
package display

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// Display shows results as they come.
type Display interface {
	Write(r *results.Record) error
	Flush() error // after the results that came together
}

// rows prints each result as a line, as programs and logs want it.
type rows struct{ results.Formatter }

func (rows) Flush() error { return nil }

// fitter is a display whose columns can be adapted to a result before earlier ones are written.
type fitter interface{ Fit(*results.Record) }

func (r rows) Fit(record *results.Record) {
	if table, ok := r.Formatter.(fitter); ok {
		table.Fit(record)
	}
}

// writeAll displays results that came together. In a table their columns line up.
func writeAll(to Display, all []results.Record) error {
	if table, ok := to.(fitter); ok {
		for i := range all {
			table.Fit(&all[i])
		}
	}
	for i := range all {
		if err := to.Write(&all[i]); err != nil {
			return err
		}
	}
	return to.Flush()
}

// Rows returns a display that prints a line for each result, in a format of results.NewFormatter.
// oneTopic says that all results are of the same topic.
func Rows(out io.Writer, format string, plans []*planner.Plan, oneTopic bool) Display {
	return rows{formatter(out, out, format, plans, results.Table{OneTopic: oneTopic})}
}

// buffered prints rows when it is flushed, or has many.
type buffered struct {
	results.Formatter
	to *bufio.Writer
}

func (b buffered) Flush() error { return b.to.Flush() }

// BufferedRows is Rows for results that come faster than single lines can be written.
func BufferedRows(out io.Writer, format string, plans []*planner.Plan) Display {
	to := bufio.NewWriterSize(out, 64<<10)
	f := formatter(to, out, format, plans, results.Table{})
	if _, isTable := f.(fitter); isTable && terminalOf(out) != nil {
		return &held{to: rows{f}, flush: to.Flush}
	}
	return buffered{f, to}
}

// held keeps results until it is flushed, so that their narrow columns line up in a terminal.
type held struct {
	to     Display
	flush  func() error
	all    []results.Record
	values int // of all
}

func (h *held) Write(r *results.Record) error {
	h.all = append(h.all, *r)
	h.values += valuesIn(r)
	if len(h.all) >= atOnce || h.values >= mostValuesHeld {
		return h.Flush()
	}
	return nil
}

func (h *held) Flush() error {
	err := writeAll(h.to, h.all)
	h.all = nil
	h.values = 0
	return errors.Join(err, h.flush())
}

// formatter writes lines that fit into out if that is a terminal. A pipe or a file gets all columns in full.
func formatter(to, out io.Writer, format string, plans []*planner.Plan, table results.Table) results.Formatter {
	if format != "table" {
		return results.NewFormatter(format, to, nil, 0)
	}
	for _, p := range plans {
		if top := p.Spec.Top; top != nil && top.Rank != "" {
			table.First = append(table.First, top.Rank)
		}
		for _, a := range p.Spec.Aggregates {
			table.First = append(table.First, a.Name)
		}
	}
	table.Width = -1
	if terminal := terminalOf(out); terminal != nil {
		table.Width, _ = sizeOf(terminal)
	}
	table.Zone = func(sink string) *time.Location { return calendarZone(plans, sink) }
	f := table.Formatter(to)
	if table, ok := f.(fitter); ok && slices.ContainsFunc(plans, func(p *planner.Plan) bool { return len(p.Spec.Rollups) > 0 }) {
		return bySink{f, table}
	}
	return f
}

// calendarZone returns the zone of the calendar windows in a sink, or nil if it has others.
func calendarZone(plans []*planner.Plan, sink string) *time.Location {
	for _, p := range plans {
		if w := p.SizeOf(sink).Spec.Window; p.Writes(sink) && (w.Timezone != nil || w.Unit != "") {
			return cmp.Or(w.Timezone, time.UTC)
		}
	}
	return nil
}

// bySink is a table that names results by their sinks, since those of rollups have the same keys.
type bySink struct {
	results.Formatter
	fitter
}

func (b bySink) Write(r *results.Record) error { return b.Formatter.Write(withoutKey(r)) }

func (b bySink) Fit(r *results.Record) { b.fitter.Fit(withoutKey(r)) }

func withoutKey(r *results.Record) *results.Record {
	if r.Groups() > 0 {
		return r
	}
	named := *r
	named.Key = ""
	return &named
}

// since leaves out the results from before a time, except the last: the next one of a long window is far off.
type since struct {
	Display
	begin time.Time
	hops  bool // windows overlap, so the next one is near
}

func (s since) Write(r *results.Record) error {
	if r.IsResult() && r.Middle().Before(s.begin) && (s.hops || r.Middle().Add(r.Size()/2).Add(r.Size()).Before(s.begin)) {
		return nil
	}
	return s.Display.Write(r)
}

// Shown counts the results that were displayed, and the records in them.
type Shown struct{ Results, Records int64 }

// Reader is the part of a results.Reader that feeds a display.
type Reader interface {
	Poll(ctx context.Context) ([]*kgo.Record, error)
	DecodeRows(ctx context.Context, record *kgo.Record) ([]results.Record, error)
}

// Follow displays what a reader reads, until ctx ends.
func Follow(ctx context.Context, r Reader, to Display) (sum Shown, err error) {
	for {
		records, err := r.Poll(ctx)
		if err != nil || ctx.Err() != nil {
			return sum, err
		}
		shown, err := Show(ctx, r, records, func(*kgo.Record) bool { return false }, to)
		if sum = (Shown{sum.Results + shown.Results, sum.Records + shown.Records}); err != nil || ctx.Err() != nil {
			return sum, err
		}
	}
}

// atOnce is how many results are decoded before the first of them is displayed.
const atOnce = 1000

// Show decodes and displays records that came together.
func Show(ctx context.Context, r Reader, records []*kgo.Record, replaced func(*kgo.Record) bool, to Display) (sum Shown, err error) {
	var all []results.Record
	for _, raw := range records {
		rows, err := r.DecodeRows(ctx, raw)
		if ctx.Err() != nil {
			break // the caller has ended the reading, and the error says no more
		}
		if err != nil {
			return sum, errors.Join(writeAll(to, all), err)
		}
		for i := range rows {
			rows[i].Replaced = replaced(raw)
			if rows[i].IsWithdrawal() {
				continue
			}
			sum.Results++
			sum.Records += int64(rows[i].Number(results.Count))
		}
		if all = append(all, rows...); len(all) >= atOnce {
			if err := writeAll(to, all); err != nil {
				return sum, err
			}
			all = all[:0]
		}
	}
	return sum, writeAll(to, all)
}
