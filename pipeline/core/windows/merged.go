package windows

import (
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file merges the shares of one result: the states that its group has in all panes (stretches of event time) of
// the window, and in all partitions. A group state either keeps its few records as they are, or has folded them into
// accumulators. Merging never changes a state, because overlapping windows and an aborted commit read it again.
//
// An input is a column of values that are aggregated. The plan's own inputs, such as the arguments of aggregates, come
// first, and all sources feed them. They are followed by the fields that have joined at run time, when a schema or a
// record showed them. Each source numbers its own fields, so these are merged source by source. The width of a state is
// its number of inputs. An operation is a statistic that the spec asks for of each field, such as mean.

// share is a group state that counts in a result. It is valid until its pane gets more records.
type share struct {
	// source is the position of the partition's source in the spec.
	source int32
	// stay is the number of stays that the state's device has had before it in the same pane (see moving.go).
	stay  int32
	state *groupState
}

// noSource is the position of no source.
const noSource = -1

// mergedGroup is the sum of the shares of one result. It is used again for each result.
type mergedGroup struct {
	tables *stateTables
	// inputs has the states of the plan's own inputs. joined has those of the fields that have joined, by source and
	// then by input - len(inputs). They are in inputsBuf and joinedBuf, or else they are the accumulators of the only
	// share.
	inputs    []inputState
	joined    [][]inputState
	inputsBuf []inputState
	joinedBuf [][]inputState

	// canComputeFew is true if all operations of the plan can be computed directly from few records (see
	// functions.Few).
	canComputeFew bool
	// fewSource is noSource, unless that shortcut applies, because all shares have few records and the same source. It
	// is then that source. Its fields have no states in joined, and the caller computes their operations from gathered.
	fewSource int
	// gathered has the few records of one or more shares.
	gathered gatheredRecords
	// fewShares has these shares if fewSource is a source. parts divides their records into those that are added up
	// separately, and has the number in each part.
	fewShares []share
	parts     []int

	// hasQuantiles is true if the plan has exact quantiles. The records of each share are then a part (see mergeEach).
	hasQuantiles bool
	// oneShare has the records of a part, and scratch has the states into which they are folded: one for each of the
	// plan's own inputs, and one for any joined field.
	oneShare gatheredRecords
	scratch  []inputState
}

func newMerged(plan *planner.Plan, tables *stateTables, canComputeFew bool) mergedGroup {
	return mergedGroup{
		tables:        tables,
		joined:        make([][]inputState, len(plan.Sources)),
		inputsBuf:     newInputStates(plan, 0, len(plan.Inputs), 1),
		joinedBuf:     make([][]inputState, len(plan.Sources)),
		canComputeFew: canComputeFew,
		gathered:      gatheredRecords{tables: tables, hasRests: plan.HasRests()},
		hasQuantiles:  hasQuantiles(plan),
		oneShare:      gatheredRecords{tables: tables, hasRests: plan.HasRests()},
		scratch:       newInputStates(plan, 0, len(plan.Inputs)+1, 1),
	}
}

// combine makes m the sum of shares, which is valid until the next call. The shares are merged in the given order, on
// which the bits of the result can depend.
func (m *mergedGroup) combine(plan *planner.Plan, shares []share) {
	m.fewSource = noSource
	if len(shares) == 0 { // a window without records
		m.reset()
		return
	}

	// The accumulators of a single share are read where they are, without a copy.
	first := shares[0].state
	if len(shares) == 1 && first.isFolded() {
		inputs := m.tables.folded(first).inputs
		ownInputs := len(plan.Inputs)
		clear(m.joined)
		m.inputs = inputs[:ownInputs]
		m.joined[shares[0].source] = inputs[ownInputs:]
		return
	}

	if m.canComputeFew && !first.isFolded() && countAlike(shares) == len(shares) {
		m.gatherFew(plan, shares)
		return
	}

	m.reset()
	for len(shares) > 0 {
		n := countAlike(shares)
		m.addAlike(plan, int(shares[0].source), shares[:n])
		shares = shares[n:]
	}
}

// gatherFew makes m the sum of shares that all have few records and the same source. It copies their records to
// m.gathered, and folds only the plan's own inputs into accumulators.
func (m *mergedGroup) gatherFew(plan *planner.Plan, shares []share) {
	clear(m.joined)
	m.inputs = m.inputsBuf
	m.fewSource = int(shares[0].source)
	m.fewShares = shares
	m.parts = m.parts[:0]
	width := 0
	for i := range shares {
		if i == 0 || m.hasQuantiles {
			m.parts = append(m.parts, 0)
		}
		m.parts[len(m.parts)-1] += int(shares[i].state.fewCount)
		width = max(width, m.tables.width(shares[i].state))
	}
	m.gathered.load(width, shares)
	for input := range m.inputs {
		m.foldGathered(&m.inputs[input], input, plan)
	}
}

// foldGathered replaces a state of an input with that of the records that gatherFew has gathered.
func (m *mergedGroup) foldGathered(into *inputState, input int, plan *planner.Plan) {
	into.reset()
	if len(m.parts) > 1 {
		m.mergeEach(into, input, plan, m.fewShares)
		return
	}
	m.gathered.fold(into, input, plan)
}

// countAlike returns how many shares in a row, from the first one on, can be added in one step. These are the shares
// that have few records and the source of the first. If the first one has accumulators, it is added alone.
func countAlike(shares []share) int {
	first := shares[0]
	if first.state.isFolded() {
		return 1
	}
	n := 1
	for n < len(shares) && !shares[n].state.isFolded() && shares[n].source == first.source {
		n++
	}
	return n
}

// addAlike adds shares of one source to m: either a single one with accumulators, or any number with few records.
func (m *mergedGroup) addAlike(plan *planner.Plan, source int, shares []share) {
	width := 0
	for _, sh := range shares {
		width = max(width, m.tables.width(sh.state))
	}
	// The shares may have fields that no earlier result had.
	if have := len(m.inputs) + len(m.joinedBuf[source]); have < width {
		m.joinedBuf[source] = append(m.joinedBuf[source], newInputStates(plan, have, width, 1)...)
	}
	m.joined[source] = m.joinedBuf[source]

	if folded := m.tables.folded(shares[0].state); folded != nil {
		for input := range width {
			m.input(source, input).merge(&folded.inputs[input])
		}
		return
	}
	if m.hasQuantiles {
		for input := range width {
			m.mergeEach(m.input(source, input), input, plan, shares)
		}
		return
	}
	m.gathered.load(width, shares)
	for input := range width {
		m.gathered.fold(m.input(source, input), input, plan)
	}
}

// reset empties m, and points inputs and joined to its own accumulators.
//
// joined keeps the states of fields that only earlier results had. They do no harm, because they are emptied here, and
// a field without a state is read from an empty state too. gathered keeps its old records, but these are not read:
// combine has set fewSource to noSource, and addAlike loads gathered before it folds from there.
func (m *mergedGroup) reset() {
	m.inputs = m.inputsBuf
	for i := range m.inputsBuf {
		m.inputsBuf[i].reset()
	}
	for source, states := range m.joinedBuf {
		for i := range states {
			states[i].reset()
		}
		m.joined[source] = states
	}
}

// fieldState returns the state of a field of a source. It returns nil if m has none, because no share had the field.
func (m *mergedGroup) fieldState(source int, field *stream.Field) *inputState {
	if field.Input >= len(m.inputs)+len(m.joined[source]) {
		return nil
	}
	return m.input(source, field.Input)
}

// input returns the state of an input of a source, which m must have.
func (m *mergedGroup) input(source, input int) *inputState {
	if ownInputs := len(m.inputs); input >= ownInputs {
		return &m.joined[source][input-ownInputs]
	}
	return &m.inputs[input]
}
