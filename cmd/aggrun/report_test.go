package main

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/status"
)

func TestProgressAfterReloads(t *testing.T) {
	counted := func(name string, since, results int64) status.Pipeline {
		return status.Pipeline{Name: name, CountedSince: time.Unix(since, 0), Results: results}
	}
	earlier := []status.Pipeline{counted("kept", 1, 10), counted("removed", 1, 100), counted("added-again", 1, 1000)}
	current := []status.Pipeline{counted("kept", 1, 11), counted("added-again", 2, 2)}
	if got := workOf(current).results - workOf(stillCounted(earlier, current)).results; got != 3 {
		t.Errorf("got %d new results, want 3", got)
	}
}

func TestProgressHasOnlyTheTitleOfAProblem(t *testing.T) {
	example := []problems.Example{{Subject: "topic orders", Message: "It is a long story.", Action: "Do this."}}
	p := &status.Pipeline{Name: "shop", Problems: []problems.Problem{
		{Code: finding.LateRecords, Severity: finding.Error, Title: "Late", Count: 1, Examples: example},
		{Code: finding.PipelineStopped, Severity: finding.Error, Title: "Stopped", Count: 1, Examples: example},
	}}
	if got := titleOf(p, dashboard.Judge(p, dashboard.Trend{}, time.Time{})); got != "shop: Stopped" {
		t.Errorf("got %q", got)
	}
}

func TestProgressCountsALostRecordOnce(t *testing.T) {
	lost := func(first, rollup int64) []status.Pipeline {
		return []status.Pipeline{{Losses: []status.Loss{{Records: first}, {Records: rollup, Rollup: "1h"}}}}
	}
	if got, _ := lostSince(nil, lost(5, 5)); got != 5 {
		t.Errorf("got %d lost records, want 5", got)
	}
	if got, _ := lostSince(lost(100, 5), lost(100, 45)); got != 40 {
		t.Errorf("got %d records that only the rollup has lost, want 40", got)
	}
}
