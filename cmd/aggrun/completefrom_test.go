package main

import (
	"strings"
	"testing"
	"time"
)

// A where that leaves out more records lowers the counts on purpose, so the backfill writes the results and counts them.
func TestBackfillSummaryCountsResultsWithFewerRecords(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 65)
	s.must("run", "-f", s.pipeline("10s", "sum(x)"), "--until-end")

	// Group a loses half of its records in each of the three windows, and group b loses none.
	filtered := s.spec(`
pipelines:
  MY-p:
    source: {topics: MY-in, format: json, where: 'g == "b" || t % 2 == 0'}
    window: {size: 10s, grace: 1s}
    group_by: [g]
    min_sample_size: 1
    aggregates: {total: sum(x)}
    sink: MY-out
`)
	o := s.backfill(3, filtered, 0, 30, "--overwrite")
	s.wantTotal("out", `["a"] 5`, 5)
	if want := "lower than before in 3 of the new results"; !strings.Contains(o.stdout, want) {
		t.Errorf("want %q in:\n%s", want, o.stdout)
	}
}

// The log begins at second 10, so aggrun cannot rule out that the window from 10 to 20 has lost a record.
func TestCompleteFromFlagOverrulesTheEstimate(t *testing.T) {
	completeFrom := backfillEpoch.Add(10 * time.Second).Format(time.RFC3339)
	truncated := func(t *testing.T) (s backfillStage, spec string) {
		s = newBackfillStage(t)
		s.fill(0, 65)
		s.removeBefore("in", 10)
		return s, s.pipeline("10s", "sum(x)")
	}
	t.Run("run", func(t *testing.T) {
		s, spec := truncated(t)
		s.must("run", "-f", spec, "--until-end", "--complete-from", completeFrom)
		s.wantTotal("out", `["a"] 15`, 10)
	})
	t.Run("backfill", func(t *testing.T) {
		s, spec := truncated(t)
		s.must("run", "-f", spec, "--until-end")
		s.backfill(2, spec, 10, 40, "--only-missing", "--complete-from", completeFrom)
		s.wantTotal("out", `["a"] 15`, 10)
	})
}
