package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// This file has what a second stage needs to understand the commits of a plan (see package stages).

// longestSilence limits how far empty windows follow the clock while no records come, so that times do not overflow.
const longestSilence = int64(100 * 365 * 24 * 3600e9)

// LastEmptyEnd returns the end of the last window for which window.empty gives a result to a group that was last heard
// of at an event time.
func (p *Plan) LastEmptyEnd(lastHeard int64) int64 {
	return p.EndOfLastStartedBefore(lastHeard + min(p.MaxGap, longestSilence))
}

// CheckpointsOf returns a function that finds the checkpoint of one of the plan's Sizes in a commit. Its second result
// is false if the commit has no checkpoint with the same windows.
func (p *Plan) CheckpointsOf(size *Plan) func(checkpoint.Committed) (checkpoint.Checkpoint, bool) {
	rules := p.sizeRules()
	index := slices.Index(p.Sizes(), size)
	return func(c checkpoint.Committed) (checkpoint.Checkpoint, bool) { return rules.WithSameWindows(index, c) }
}
