package main

import (
	"testing"
	"time"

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

func TestProgressCountsALostRecordOnce(t *testing.T) {
	p := status.Pipeline{Losses: []status.Loss{{Records: 5}, {Records: 5, Rollup: "1h"}}}
	if got := workOf([]status.Pipeline{p}).lost; got != 5 {
		t.Errorf("got %d lost records, want 5", got)
	}
	p.Losses = append(p.Losses, status.Loss{Records: 2, Rollup: "1h"})
	if got := workOf([]status.Pipeline{p}).lost; got != 7 {
		t.Errorf("got %d lost records after two more that only the rollup has lost, want 7", got)
	}
}
