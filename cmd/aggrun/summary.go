package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/worker/monitor"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// summarise prints what happened to the records that were read. A pipeline whose records hold several
// objects has a second line, for its rows. Counts that only some specs produce are printed if they are not 0.
func summarise(w io.Writer, reports []supervisor.Report) {
	var all engine.Counts
	for _, r := range reports {
		all.Add(total(r))
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	line := func(first string, last [6]any) {
		fmt.Fprint(t, first)
		for i, n := range []int64{all.Rows().Filtered, all.LatePartial + all.Records().LatePartial, all.Deleted, all.Tombstones, all.Outside, all.Duplicate} {
			fmt.Fprint(t, textIf(n > 0, fmt.Sprint(last[i], "\t")))
		}
		fmt.Fprintln(t)
	}
	counts := func(name string, f engine.Outcomes, other, results, tombstones any) {
		line(fmt.Sprintf("%s\t%d\t%d\t%d\t%d\t%v\t%v\t", name, f.Aggregated, f.Late, f.Skipped, f.Bad, other, results), [6]any{f.Filtered, f.LatePartial, f.Deleted, tombstones, f.Outside, f.Duplicate})
	}
	line("pipeline\taggregated\tlate\tskipped\tdead letters\tother\tresults\t", [6]any{"filtered", "partly late", "deleted", "tombstones", "outside spans", "duplicates"})
	for _, r := range reports {
		c := total(r)
		records := c.Records()
		counts(r.Pipeline, records, records.Other, r.Results, records.Tombstones)
		if c.Further > 0 {
			counts("(rows)", c.Rows(), "-", "-", "-")
		}
	}
	_ = t.Flush() // an error could not be reported anywhere
}

// tellOpenWindows ends the summary with the windows that the finished pipelines have left for the next run.
func tellOpenWindows(w io.Writer, monitor *monitor.Monitor) {
	anyOpen := false
	for _, p := range monitor.Pipelines() {
		if p.State != status.Finished {
			continue
		}
		plan := monitor.Plan(p.Name)
		for _, size := range plan.Sizes() {
			if ends := oldestEnds(p.Worker.Shards, plan, size); len(ends) > 0 {
				fmt.Fprintf(w, "Pipeline %s has open %s.\n", p.Name, nameWindows(size, slices.Min(ends)))
				anyOpen = true
			}
		}
	}
	if anyOpen {
		fmt.Fprintln(w, "Their results are left for a later run. To write them now, add --close-open, but only if the "+
			"topics are complete, because any further records for them would be late.")
	}
}

// oldestEnds returns the end of the oldest open window of each shard that has any in one of a plan's sizes.
func oldestEnds(shards []engine.ShardStatus, plan, size *planner.Plan) (all []int64) {
	for _, s := range shards {
		if s.Due != stream.None && plan.SizeOf(s.Sink) == size {
			all = append(all, s.Due-s.Grace)
		}
		all = append(all, oldestEnds(s.Rollups, plan, size)...)
	}
	return all
}

// nameWindows describes the open windows of one size. end is that of the oldest one.
func nameWindows(size *planner.Plan, end int64) string {
	window := size.Spec.Window
	switch window.Kind() {
	case spec.KindSessions:
		return "sessions"
	case spec.KindSpans:
		return "spans"
	}
	start, _ := size.WindowAfter(end - 1)
	begins := time.Unix(0, start).In(cmp.Or(window.Timezone, time.UTC))
	return fmt.Sprintf("%s windows, the first of which begins at %s", window.Length(), begins.Format(time.RFC3339Nano))
}
