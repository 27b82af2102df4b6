package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/tools/bench/nexmark"
)

// outcome is what was measured for one query.
type outcome struct {
	query   nexmark.Query
	results int
	samples map[string][]sample // by the name of the program
}

// cell is a value in a table, with the header of its column.
type cell struct{ header, text string }

// tables returns two Markdown tables: the CPU times, and the other figures.
func tables(outcomes []outcome) string {
	return table(outcomes, outcome.cpuCells) + "\n" + table(outcomes, outcome.otherCells)
}

func table(outcomes []outcome, cells func(outcome) []cell) string {
	var b strings.Builder
	columns := cells(outcomes[0])
	for _, c := range columns {
		fmt.Fprintf(&b, "| %s ", c.header)
	}
	fmt.Fprintf(&b, "|\n%s|\n", strings.Repeat("|---", len(columns)))
	for _, o := range outcomes {
		for _, c := range cells(o) {
			fmt.Fprintf(&b, "| %s ", c.text)
		}
		b.WriteString("|\n")
	}
	return b.String()
}

func (o outcome) cpuCells() []cell {
	ours := o.cpu(aggrun)
	cells := []cell{{"Query", o.query.Name}, {"aggrun, CPU s", ours.String()}}
	for _, name := range []string{olderAggrun, flink} {
		if o.samples[name] == nil {
			continue
		}
		theirs := o.cpu(name)
		cells = append(cells, cell{name + ", CPU s", theirs.String()}, cell{name + " / aggrun", fmt.Sprintf("%.2f", theirs.median/ours.median)})
	}
	return append(cells, cell{consumer + ", CPU s", o.cpu(consumer).String()})
}

// otherCells leaves out Flink's memory, which only reflects the size of the heap that it was given.
func (o outcome) otherCells() []cell {
	cells := []cell{{"Query", o.query.Name}, {"Results", fmt.Sprint(o.results)}}
	for _, name := range []string{aggrun, olderAggrun} {
		if o.samples[name] == nil {
			continue
		}
		elapsed := spreadOf(o.samples[name], func(s sample) float64 { return s.elapsed })
		peak := spreadOf(o.samples[name], func(s sample) float64 { return s.megabytes })
		cells = append(cells, cell{name + ", elapsed s", elapsed.String()}, cell{name + ", peak MB", fmt.Sprintf("%.0f", peak.median)})
	}
	if o.samples[flinkStart] != nil {
		cells = append(cells, cell{flinkStart + " (subtracted), CPU s", o.cpu(flinkStart).String()})
	}
	return cells
}

// cpu returns the CPU seconds of a program. For Flink, it subtracts the median of the start.
func (o outcome) cpu(name string) spread {
	start := 0.0
	if name == flink {
		start = o.cpu(flinkStart).median
	}
	return spreadOf(o.samples[name], func(s sample) float64 { return s.cpu - start })
}

type spread struct{ lowest, median, highest float64 }

func spreadOf(samples []sample, figure func(sample) float64) spread {
	var values []float64
	for _, s := range samples {
		values = append(values, figure(s))
	}
	slices.Sort(values)
	n := len(values)
	return spread{values[0], (values[(n-1)/2] + values[n/2]) / 2, values[n-1]}
}

func (s spread) String() string {
	return fmt.Sprintf("%.1f (%.1f to %.1f)", s.median, s.lowest, s.highest)
}
