package backfill

import (
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file adapts the plan of a live pipeline for a backfill, a revision run or a dry run. An updates topic is
// the companion of a sink that gets every version of a result.

// PlanOf returns the plan that a run uses in place of a live plan, which must have only one window size. The new plan
// computes the same results, and differs in what it does with late records, bad records and updates.
func PlanOf(live *planner.Plan, mode Mode) *planner.Plan { return planFor(live, traitsOf(mode)) }

// DryPlanOf is PlanOf for a dry run.
func DryPlanOf(live *planner.Plan) *planner.Plan {
	const withOpen = false // The plan is the same either way.
	return planFor(live, traitsOfDryRun(withOpen))
}

func planFor(live *planner.Plan, run traits) *planner.Plan {
	plan := *live

	// Only the live pipeline writes dead letters.
	plan.Spec.Late = spec.LateDrop

	// The engine counts a record as bad only if it makes a dead letter of it. Under on_error: skip, bad records would
	// be counted together with those that are skipped for being outside the windows. The Client drops all dead letters,
	// so none is written. Revision runs and dry runs also override on_error: fail, so no bad record stops them.
	if plan.Spec.OnError == spec.OnErrorSkip || !run.failsOnBadRecords {
		plan.Spec.OnError = spec.OnErrorDeadLetter
	}

	// Of the settings for updates, only the topic stays, so the engine lists final results and no partial ones. A
	// backfill into another sink has no updates topics at all.
	plan.Spec.Updates = spec.Updates{}
	if run.usesLiveSink {
		plan.Spec.Updates.Topic = live.Spec.Updates.Topic
	}
	return &plan
}
