package main

// This file turns a report of internal/tools/bench into a table in Markdown.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// report is the output of internal/tools/bench --json.
type report struct {
	Version string `json:"version"` // of aggrun
	Cluster string `json:"cluster"`
	CPUs    int    `json:"cpus"`
	System  string `json:"system"`
	Works   []work `json:"works"`
}

// work is what a report says of one workload.
type work struct {
	Name string `json:"work"`
	Doc  string `json:"what"`
	Load struct {
		Records int64 `json:"records"`
	} `json:"load"`
	Runs    []struct{} `json:"runs"`
	Summary struct {
		Ratio spread `json:"ratio"`
		Speed spread `json:"run_records_per_second"`
		Peak  spread `json:"run_peak_resident_megabytes"`
	} `json:"summary"`
}

// spread has the median and the greatest value of several runs.
type spread struct {
	Median float64 `json:"median"`
	Max    float64 `json:"max"`
}

// These markers enclose the table in the page.
const (
	tableBegins = "<!-- table: works -->\n"
	tableEnds   = "<!-- end of table -->"
)

// replaceTable returns a page whose table has a row for each of the named workloads.
func replaceTable(page string, r report, names []string) (string, error) {
	before, rest, _ := strings.Cut(page, tableBegins)
	_, after, found := strings.Cut(rest, tableEnds)
	if !found {
		return "", errors.New("the page lacks the markers of its table")
	}
	var works []work
	for _, name := range names {
		i := slices.IndexFunc(r.Works, func(w work) bool { return w.Name == name })
		if i < 0 {
			return "", fmt.Errorf("the report lacks the workload %s", name)
		}
		works = append(works, r.Works[i])
	}
	method := fmt.Sprintf("The speeds are medians of %d runs. %s%s\n", len(works[0].Runs), r.circumstances(), recordsRead(works))
	return before + tableBegins + table(works) + "\n" + method + tableEnds + after, nil
}

func table(works []work) string {
	var b strings.Builder
	b.WriteString("| Workload | Description | Million records per second | Relative speed | Peak MB |\n|---|---|---|---|---|\n")
	for _, w := range works {
		s := w.Summary
		fmt.Fprintf(&b, "| `%s` | %s | %#.3g | %.2f | %.0f |\n", w.Name, w.Doc, s.Speed.Median/1e6, s.Ratio.Median, s.Peak.Max)
	}
	return b.String()
}

// circumstances names the build and the machine, unless they are those that the page describes at its top.
func (r report) circumstances() string {
	development := r.Version == "(devel)"
	embedded := r.Cluster == "embedded"
	if development && !embedded && r.System == "linux/amd64" && r.CPUs == 2 {
		return ""
	}
	build := "aggrun " + r.Version
	if development {
		build = "a development build"
	}
	broker := "a Kafka broker"
	if embedded {
		broker = "the embedded broker"
	}
	return fmt.Sprintf("We ran %s on %s with %d CPUs, against %s. ", build, r.System, r.CPUs, broker)
}

// recordsRead says how many records the first workload read, and lists those that read a different number.
func recordsRead(works []work) string {
	common := works[0].Load.Records
	var exceptions []string
	for _, w := range works {
		if w.Load.Records != common {
			exceptions = append(exceptions, fmt.Sprintf("%s for `%s`", amount(w.Load.Records), w.Name))
		}
	}
	if len(exceptions) == 0 {
		return fmt.Sprintf("Each run reads %s records.", amount(common))
	}
	return fmt.Sprintf("Each run reads %s records (%s).", amount(common), strings.Join(exceptions, ", "))
}

func amount(n int64) string {
	switch {
	case n >= 1e6:
		return fmt.Sprintf("%.3g million", float64(n)/1e6)
	case n >= 1000:
		return fmt.Sprintf("%d,%03d", n/1000, n%1000)
	}
	return fmt.Sprint(n)
}
