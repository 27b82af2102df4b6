package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
)

// This file has the rules by which a plan with exact quantiles keeps records as they are (see few.go). Its accumulators
// would keep every value anyway, so it can afford far more records than other plans, and functions.Few sorts them for
// many fields at once.
//
// In such a plan, it makes no difference to anything but speed and memory whether a state keeps its records:
//
//   - Their values count against max_samples, and the state counts as a full one (see memory.go).
//   - A result adds up the records of each state separately, and then merges the sums, as it would merge accumulators.
//     Other plans add up the kept records of all states in one go, which rounds differently if values cancel, such as
//     1e40, 0.1 and -1e40.
//
// So the limits below can be tuned freely, and the results equal those of releases that always use accumulators.

const (
	// maxQuantileRecords is the most records that a group state keeps as they are.
	maxQuantileRecords = 128
	// recordsPerField lowers that limit for narrow records, which leave the lanes of functions.Few unused. A state keeps
	// this many records for each joined field but the first, so a topic with three fields keeps 32.
	recordsPerField = 16
)

// hasQuantiles reports whether any operation or aggregate of a plan is an exact quantile.
func hasQuantiles(plan planner.Opened) bool { return plan.ExactQuantiles() != "" }

// quantileLimitOf is fewLimitOf for a plan with exact quantiles. It is 0 in four more cases:
//
//   - An operation needs accumulators, so that there is nothing to gain.
//   - Windows overlap, and each would add up the same records again.
//   - The plan has counters or gauges. Only their accumulators know how many samples count against max_samples.
//   - The plan takes snapshots, whose format allows only maxFewRecords. Its windows are long, so they seldom close.
func quantileLimitOf(plan planner.Opened) int {
	needsAccumulators := functions.NewFew(plan.Operations) == nil
	overlaps := plan.Size > plan.Advance
	if needsAccumulators || overlaps || len(plan.CarriedFunctions()) > 0 || plan.Snapshots.Enabled {
		return 0
	}
	return maxQuantileRecords
}

// fewLimitFor returns how many records a state may keep after adding rows of the batch that prog has evaluated.
func (s *Store) fewLimitFor(prog *program) int {
	if !s.hasQuantiles {
		return s.fewLimit
	}
	joinedFields := prog.width - len(s.plan.Inputs)
	return min(s.fewLimit, (joinedFields-1)*recordsPerField)
}

// countKept counts the values of a state's newest records against max_samples. It returns how many values these
// records have in all inputs, including those without quantiles.
func (s *Store) countKept(gs *groupState, added fewRecords) (present int) {
	ownInputs := len(s.plan.Inputs)
	samples := 0
	for input := range ownInputs {
		n := added.countPresent(input, input+1)
		present += n
		if slices.Contains(s.plan.Inputs[input].Kinds, functions.Samples) {
			samples += n
		}
	}
	n := added.countPresent(ownInputs, added.width)
	present += n
	if slices.Contains(s.plan.Kinds, functions.Samples) { // These are the accumulators of each field that has joined.
		samples += n
	}
	s.tables.blocks.addSamples(gs.contents, samples)
	s.Samples += int64(samples)
	return present
}

// noteKept is called when a state has added records to those that it keeps. It counts their values, and gives the state
// accumulators if most are missing, as in a topic with many kinds of records. Only kept records need memory for those.
func (s *Store) noteKept(gs *groupState, prog *program, added fewRecords) {
	present := s.countKept(gs, added)
	mostlyMissing := 2*present < added.count()*added.width
	if mostlyMissing && gs.count > maxFewRecords {
		s.foldFew(gs, prog)
	}
}

// mergeEach folds one input of each share's records separately, and merges the outcomes into a state of that input.
func (m *mergedGroup) mergeEach(into *inputState, input int, plan planner.Opened, shares []share) {
	scratch := &m.scratch[min(input, len(plan.Inputs))]
	for i := range shares {
		m.oneShare.load(m.tables.width(shares[i].state), shares[i:i+1])
		scratch.reset()
		m.oneShare.fold(scratch, input, plan)
		into.merge(scratch)
	}
}
