package simulation

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/falsealarm"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// This file prints how often the schedules of a test needed each allowance, and how many exact results carried a warning.

// report adds up the figures of the schedules of one test.
type report struct {
	allowances allowance.Tally
	all        falsealarm.Tally
	// withoutRejections has the results of the schedules in which no record can have been rejected, and withoutFaults
	// those of the schedules that had no loss, change or upgrade either.
	withoutRejections, withoutFaults falsealarm.Tally

	mu      sync.Mutex
	reaches map[string]int
}

// newReport returns a report that is printed at the end of a test.
func newReport(t *testing.T) *report {
	r := &report{reaches: map[string]int{}}
	t.Cleanup(func() {
		fmt.Printf("%s: %v\n", t.Name(), &r.allowances)
		fmt.Printf("%s, all schedules: %v\n", t.Name(), &r.all)
		fmt.Printf("%s, schedules without a rejected record: %v\n", t.Name(), &r.withoutRejections)
		fmt.Printf("%s, schedules without any fault: %v\n", t.Name(), &r.withoutFaults)
		fmt.Printf("%s, windows with a warning that begin after the fault:\n", t.Name())
		for _, reach := range slices.Sorted(maps.Keys(r.reaches)) {
			fmt.Printf("%8d  %s\n", r.reaches[reach], reach)
		}
	})
	return r
}

// verdict plays a schedule to its end, and returns what the judges have found.
func (r *report) verdict(run *seeds.Schedule, w *world) error {
	w.play()
	return r.add(run, w)
}

// add adds a schedule that has been played, and returns what the judges have found.
func (r *report) add(run *seeds.Schedule, w *world) error {
	for _, row := range w.allowed {
		r.allowances.Use(row)
	}
	w.countWarningEvents(run.Counts)
	hasRejections := w.hasRejections()
	hasLateDuplicate := slices.Contains(w.allowed, allowance.ForgottenOriginal)
	hasFaults := hasRejections || w.hasLossOrChange()
	for kind, n := range w.figures.results {
		r.all.Note(n, kind.warnings, kind.isExact)
		if !hasRejections {
			r.withoutRejections.Note(n, kind.warnings, kind.isExact)
		}
		if hasFaults {
			continue
		}
		r.withoutFaults.Note(n, kind.warnings, kind.isExact)
		// Counters have random values, so they fall in any schedule. checkNegative has judged that warning.
		if !kind.isExact && !hasLateDuplicate || kind.warnings&^stream.IncreaseNegative != 0 {
			w.judge.violate("W3: a schedule without a fault has results that are inexact or carry warnings: %v", w.figures.results)
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for reach, n := range w.figures.reaches {
		r.reaches[reach] += n
	}
	return violated(w.judge.violations)
}

// hasRejections reports whether a record of the schedule can have been rejected, or looked up in vain.
func (w *world) hasRejections() bool {
	for _, src := range w.script.sources {
		for _, s := range w.scripts {
			if s.hasCauses(src.id.Topic, src.entries) || s.hasCauses(src.id.Topic, w.deletedLogs[src.id]) {
				return true
			}
		}
	}
	return len(w.rejections) > 0
}

// hasCauses reports whether some record of a log can cause a warning.
func (s *script) hasCauses(topic string, log []entry) bool {
	largest := none
	for i := range log {
		e := &log[i]
		if !e.isData() {
			continue
		}
		if s.mayCause(topic, e, largest) != 0 {
			return true
		}
		largest = max(largest, s.when(topic, e))
	}
	return false
}

// hasLossOrChange reports whether anything was lost, changed or upgraded, or a start has passed over records.
func (w *world) hasLossOrChange() bool {
	for _, starts := range w.starts {
		for _, start := range starts {
			if start.lostAt != none || start.changesSpec || start.afterOlderRelease || start.passesOver {
				return true
			}
		}
	}
	return false
}
