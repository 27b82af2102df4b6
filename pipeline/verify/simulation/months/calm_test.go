package months

import (
	"errors"
	"fmt"
	"math"

	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// This file plays some seeds a second time without any loss, change or rejected record. Workers are still killed, and
// commits are still aborted. No result of such a schedule may carry a warning.

const (
	calmSchedule = "a schedule without a loss, a change or a rejected record"
	// calmEvery says which seeds are played a second time.
	calmEvery = 20
)

// playCalm plays a seed without the faults that can explain a warning. Its results are left out of the figures.
func playCalm(run *seeds.Schedule, compiled plans) error {
	o := newOperator(&seeds.Schedule{Seed: run.Seed, Trace: run.Trace, Counts: map[string]int{}}, compiled, &figures{})
	o.note("plays the seed again, calmly")
	o.isCalm = true
	o.keeps = math.MaxInt64
	o.features.outliers = leftOut
	o.features.damages = false
	o.features.late = false
	first := firstVersion(int(run.Seed), o.features.first)
	first.maxGroups = 100
	if err := errors.Join(o.play(first), o.invariants.Err()); err != nil {
		return fmt.Errorf("in the calm schedule: %w", err)
	}

	// Each warning has needed a fault (causes_test.go), so there was none if the judge knows of no fault.
	for _, s := range o.judge.shards {
		if len(s.faults[days])+len(s.faults[months]) > 0 {
			return fmt.Errorf("the judge would accept warnings in the calm schedule: %v", s.faults)
		}
	}
	run.Counts[calmSchedule]++
	return nil
}
