package backfill_test

import (
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/falsealarm"
)

// This file has what TestRandomRepairs and TestRandomQueries count over all their schedules.

// scheduleEvents counts situations. Each one that is ever asked about has to occur, if there are enough schedules.
type scheduleEvents struct {
	sync.Mutex
	counts map[string]int

	allowances  allowance.Tally
	falseAlarms falsealarm.Tally
}

// newScheduleEvents returns the counts of a test with so many schedules. They are printed when it ends.
func newScheduleEvents(t *testing.T, schedules int) *scheduleEvents {
	t.Helper()
	e := &scheduleEvents{counts: map[string]int{}}
	t.Cleanup(func() {
		for _, event := range slices.Sorted(maps.Keys(e.counts)) {
			t.Logf("%6d %s", e.counts[event], event)
			if schedules >= 40 && e.counts[event] == 0 {
				t.Errorf("no schedule had %s", event)
			}
		}
		t.Logf("%v\n%v", &e.allowances, &e.falseAlarms)
	})
	return e
}

func (e *scheduleEvents) note(event string, happened bool) {
	e.Lock()
	defer e.Unlock()
	count := e.counts[event]
	if happened {
		count++
	}
	e.counts[event] = count
}
