package monitor

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file continues the counts of losses and rollups when a reload or a restart begins a new run of a pipeline. Each
// run counts from zero, but all counts in the status have to cover the same time, or they would contradict each other.

// earlierRuns has the sums over the runs of a pipeline that have ended in this process.
type earlierRuns struct {
	losses  []status.Loss
	advice  map[string]string        // by Loss.What, from the last run that had the loss
	rollups map[string]engine.Counts // by size, including sizes that a reload has removed and may add again
}

// remember takes over the status that the last run has left, whose counts include those of the runs before it.
func (e *earlierRuns) remember(is *status.Pipeline) {
	e.losses = is.Losses
	if e.rollups == nil {
		e.rollups = map[string]engine.Counts{}
	}
	for _, r := range is.Rollups {
		e.rollups[r.Size] = r.Counts
	}
}

// addRollups adds the earlier counts to those of the current run.
func (e *earlierRuns) addRollups(current []status.Rollup) {
	for i := range current {
		current[i].Counts.Add(e.rollups[current[i].Size])
	}
}

// adviceIsOld begins the advice on a loss that the current run has not had.
const adviceIsOld = "These records are from before a reload or a restart of the pipeline, and so is this advice. "

// withLosses adds the earlier losses to those of the current run.
func (e *earlierRuns) withLosses(current []status.Loss) []status.Loss {
	own := len(current)
	for _, old := range e.losses {
		i := slices.IndexFunc(current, func(l status.Loss) bool { return l.What == old.What })
		if i < 0 {
			old.Advice = adviceIsOld + e.advice[old.What]
			current = append(current, old)
			continue
		}
		current[i].Records += old.Records
		current[i].Rows += old.Rows
		current[i].Advice = "The count includes " + words.Plural(old.Records, "record") +
			" from an earlier run of the pipeline, which this advice may not cover. " + current[i].Advice
	}
	if e.advice == nil {
		e.advice = map[string]string{}
	}
	for _, l := range current[:own] {
		e.advice[l.What] = l.Advice
	}
	return current
}
