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

// noReport stands in the place of a table whose works no report has.
const noReport = "*Not measured yet: see [how to measure again](#to-measure-again).*\n"

// reportTable has a row for each work for which row gives one.
func reportTable(reports []report, head []string, row func(report, work) []string) string {
	all, sources := [][]string{head}, []string(nil)
	for _, r := range reports {
		shown := slices.DeleteFunc(slices.Clone(r.Works), func(w work) bool { return row(r, w) == nil })
		if len(shown) == 0 {
			continue
		}
		records := fmt.Sprintf("%.3g million records", float64(shown[0].Load.Records)/1e6)
		for _, w := range shown {
			if all = append(all, row(r, w)); w.Load.Records != shown[0].Load.Records {
				records += fmt.Sprintf(", %.3g million for %s", float64(w.Load.Records)/1e6, w.Work)
			}
		}
		sources = append(sources, fmt.Sprintf("%s; %s; medians of %d runs.\n", r.on, records, len(shown[0].Runs)))
	}
	if len(sources) == 0 {
		return noReport
	}
	return rows(all) + "\n" + strings.Join(slices.Compact(sources), "")
}

func (s spread) withRange() string { return fmt.Sprintf("%.2f (%.2f to %.2f)", s.Median, s.Min, s.Max) }

func worksTable(reports []report) string {
	head := []string{"workload", "what", "ratio to the raw drain", "10⁶ records/s", "ns per record", "peak MB"}
	return reportTable(reports, head, func(_ report, w work) []string {
		if w.Idle > 0 {
			return nil
		}
		s := w.Summary
		return []string{
			w.Work, w.Doc, s["ratio"].withRange(),
			fmt.Sprintf("%.2f", s[runSpeed].Median/1e6), fmt.Sprintf("%.0f", 1e3*s[runCPU].Median), fmt.Sprintf("%.0f", s[runPeak].Max),
		}
	})
}

func idleTable(reports []report) string {
	return reportTable(reports, []string{"workload", "idle pipelines", "speed beside them / speed alone"}, func(_ report, w work) []string {
		if w.Idle == 0 {
			return nil
		}
		return []string{w.Work, fmt.Sprint(w.Idle), w.Summary["ratio_with_idle_to_alone"].withRange()}
	})
}
