package main

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/aggrun/aggrun/pipeline"
	"github.com/aggrun/aggrun/pipeline/kafka"
)

// summarise prints what happened to the records that were read. A pipeline whose records hold several
// objects has a second line, for its rows. Counts that only some specs produce are printed if they are not 0.
func summarise(w io.Writer, reports []kafka.Report) {
	var all pipeline.Counts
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
	counts := func(name string, f pipeline.Fates, other, results, tombstones any) {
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
