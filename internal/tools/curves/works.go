package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file makes the tables that come from reports of aggrun bench.

// readReports reads the reports of aggrun bench --json that are beside the numbers.
func readReports(dir string) (all []report, err error) {
	paths, err := filepath.Glob(filepath.Join(dir, "bench*.json"))
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var r report
		if err := json.Unmarshal(text, &r); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = append(all, r)
	}
	return all, nil
}

// plainWork returns the work of which most others are variations, as it was measured without idle pipelines.
func plainWork(reports []report) (work, bool) {
	for _, r := range reports {
		for _, w := range r.Works {
			if w.Work == "first" && w.Idle == 0 {
				return w, true
			}
		}
	}
	return work{}, false
}

// noReport stands in the place of a table whose works no report has.
const noReport = "*Not measured yet: `aggrun bench --json` measures it.*\n"

// reportTable has a row for each work for which row gives one.
func reportTable(reports []report, head []string, row func(report, work) []string) string {
	all, sources := [][]string{head}, []string(nil)
	for _, r := range reports {
		shown := slices.DeleteFunc(slices.Clone(r.Works), func(w work) bool { return row(r, w) == nil })
		if len(shown) == 0 {
			continue
		}
		for _, w := range shown {
			all = append(all, row(r, w))
		}
		sources = append(sources, fmt.Sprintf("%s %s\n", r.describe(len(shown[0].Runs)), recordsRead(shown)))
	}
	if len(sources) == 0 {
		return noReport
	}
	return rows(all) + "\n" + strings.Join(slices.Compact(sources), "")
}

// recordsRead says how many records the first work read, and lists the works that read a different number.
func recordsRead(works []work) string {
	common := works[0].Load.Records
	var exceptions []string
	for _, w := range works {
		if w.Load.Records != common {
			exceptions = append(exceptions, fmt.Sprintf("%s for `%s`", amount(w.Load.Records), w.Work))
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

func (s spread) withRange() string { return fmt.Sprintf("%.2f (%.2f to %.2f)", s.Median, s.Min, s.Max) }

func worksTable(reports []report) string {
	head := []string{"Workload", "Description", "Relative speed (range)", "Million records per second", "CPU ns per record", "Peak MB"}
	return reportTable(reports, head, func(_ report, w work) []string {
		if w.Idle > 0 {
			return nil
		}
		s := w.Summary
		return []string{
			"`" + w.Work + "`", w.Doc, s["ratio"].withRange(),
			fmt.Sprintf("%#.3g", s[runSpeed].Median/1e6), fmt.Sprintf("%.0f", 1e3*s[runCPU].Median), fmt.Sprintf("%.0f", s[runPeak].Max),
		}
	})
}

func idleTable(reports []report) string {
	return reportTable(reports, []string{"Workload", "Idle pipelines", "Speed relative to running alone (range)"}, func(_ report, w work) []string {
		if w.Idle == 0 {
			return nil
		}
		return []string{"`" + w.Work + "`", fmt.Sprint(w.Idle), w.Summary["ratio_with_idle_to_alone"].withRange()}
	})
}
