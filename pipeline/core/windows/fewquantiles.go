package windows

import (
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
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
	// maxOutgrownValues is 4 MiB. While more than that is in unused blocks, growing states get no new memory.
	maxOutgrownValues = 512 << 10
)

// hasQuantiles reports whether any operation or aggregate of a plan is an exact quantile.
func hasQuantiles(plan *planner.Plan) bool { return plan.ExactQuantiles() != "" }

// quantileLimitOf is fewLimitOf for a plan with exact quantiles. It is 0 in five more cases:
//
//   - Only aggregates have quantiles, so that the values of all other fields would be kept for nothing.
//   - An operation needs accumulators, so that there is nothing to gain.
//   - Windows overlap, and each would add up the same records again.
//   - The plan has counters, gauges or empty windows. Only their accumulators know what counts against max_samples.
//   - The plan takes snapshots, whose format allows only maxFewRecords. Its windows are long, so they seldom close.
func quantileLimitOf(plan *planner.Plan) int {
	samplesFields := slices.Contains(plan.Kinds, functions.Samples)
	needsAccumulators := functions.NewFew(plan.Operations) == nil
	overlaps := plan.Size > plan.Advance
	if !samplesFields || needsAccumulators || overlaps || plan.Carries || plan.FollowsInside || plan.Snapshots.Enabled {
		return 0
	}
	return maxQuantileRecords
}

// mayKeep reports whether a state may keep count records, after adding rows of the batch that prog has evaluated.
func (s *Store) mayKeep(gs *groupState, count int, prog *program) bool {
	if !s.hasQuantiles {
		return count <= s.fewLimit
	}
	joinedFields := prog.width - len(s.plan.Inputs)
	return count <= min(s.fewLimit, (joinedFields-1)*recordsPerField) && !s.growthWastesMemory(gs, count, prog.width)
}

// expectAsMany gives the new state of a partition's newest pane, which has no groups, a block for as many records as the
// previous pane has. A live topic sends a few records at a time, and would otherwise outgrow one block after the other.
func (s *Store) expectAsMany(gs *groupState, p *Panes, prog *program) {
	if !s.hasQuantiles || len(p.open) < 2 || p.open[len(p.open)-1].ungrouped() != gs {
		return
	}
	previous := p.open[len(p.open)-2].ungrouped()
	if previous == nil {
		return
	}
	if count := int(s.tables.count(previous)); count > 0 && s.mayKeep(gs, count, prog) {
		s.makeRoomForFew(gs, count, prog.width)
	}
}

// growthWastesMemory reports whether a state would leave its block for newly allocated memory, although much is unused.
// That happens when many groups get their records in turn, because they all outgrow each capacity together.
func (s *Store) growthWastesMemory(gs *groupState, count, width int) bool {
	blocks := &s.tables.blocks
	if gs.contents == noBlock || blocks.spareValues <= maxOutgrownValues {
		return false
	}
	chunk := blocks.chunkOf(gs.contents)
	needed, _ := blocks.classOf(count, max(width, chunk.width))
	return !chunk.holds(count, width) && len(needed.open) == 0
}

// noteKept counts the values of a state's newest records against max_samples. It gives the state accumulators if most of
// its values are missing, as in a topic with many kinds of records, because only kept records need memory for those.
func (s *Store) noteKept(gs *groupState, prog *program, added fewRecords) {
	ownInputs := len(s.plan.Inputs)
	samples := added.countPresent(ownInputs, added.width)
	for input := range ownInputs {
		if slices.Contains(s.plan.Inputs[input].Kinds, functions.Samples) {
			samples += added.countPresent(input, input+1)
		}
	}
	width := added.width
	for i := range prog.quoted {
		if input := prog.quoted[i].input; input < added.width && s.tables.marks.has(gs, input) {
			samples -= added.countPresent(input, input+1)
			width--
		}
	}
	s.tables.blocks.addSamples(gs.contents, samples)
	s.Samples += int64(samples)

	mostlyMissing := 2*s.tables.blocks.samples(gs.contents) < int(gs.fewCount)*width
	if mostlyMissing && gs.fewCount > maxFewRecords {
		s.foldFew(gs, prog)
	}
}

// mergeEach folds one input of each share's records separately, and merges the outcomes into a state of that input.
func (m *mergedGroup) mergeEach(into *inputState, input int, plan *planner.Plan, shares []share) {
	scratch := &m.scratch[min(input, len(plan.Inputs))]
	for i := range shares {
		m.oneShare.load(m.tables.width(shares[i].state), shares[i:i+1])
		scratch.reset()
		m.oneShare.fold(scratch, input, plan)
		into.merge(scratch)
	}
}
