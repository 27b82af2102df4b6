package windows

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// mergedGroup is one group of one window: the sum of its states in all panes and partitions. If all
// of its records are few, and of one source, the fields of that source have no states: their
// operations are computed of the gathered records.
type mergedGroup struct {
	count         int64
	fewSource     int            // the source of the gathered records; none if fields have states
	canComputeFew bool           // operations can be computed of gathered records
	inputs        []inputState   // the inputs of the plan, with the records of all sources
	joined        [][]inputState // of fields that joined, by source
	joinedBuf     [][]inputState // the memory of joined
	inputsBuf     []inputState   // the memory of inputs

	gathered gatheredRecords
}

func newMerged(p planner.Opened, direct bool) mergedGroup {
	return mergedGroup{
		canComputeFew: direct,
		joined:        make([][]inputState, len(p.Sources)), joinedBuf: make([][]inputState, len(p.Sources)),
		inputsBuf: newInputStates(p, 0, len(p.Inputs), 1), gathered: gatheredRecords{hasRests: p.HasRests()},
	}
}

// share is a group state and the source of its partition.
type share struct {
	source int
	state  *groupState
}

// noSource is a source that no record has.
const noSource = -1

// combine makes t the total of shares, in their order. The total is valid until the next call.
func (t *mergedGroup) combine(plan planner.Opened, shares []share) {
	if t.fewSource = noSource; len(shares) == 0 { // a window without records
		t.reset()
		return
	}
	fixed, c := len(plan.Inputs), shares[0].state
	if len(shares) == 1 && c.folded != nil { // a single one is used as it is
		clear(t.joined)
		t.count, t.inputs, t.joined[shares[0].source] = c.count, c.folded.inputs[:fixed], c.folded.inputs[fixed:]
		return
	}
	if t.canComputeFew && c.folded == nil && countAlike(shares) == len(shares) {
		t.gather(plan, shares)
		return
	}
	t.reset()
	for len(shares) > 0 {
		n := countAlike(shares)
		t.add(plan, shares[0].source, shares[:n])
		shares = shares[n:]
	}
}

// gather gathers the records of shares that are alike. Only the plan's own inputs get states.
func (t *mergedGroup) gather(plan planner.Opened, shares []share) {
	clear(t.joined)
	t.count, t.inputs, t.fewSource = 0, t.inputsBuf, shares[0].source
	width := 0
	for i := range shares {
		t.count += shares[i].state.count
		width = max(width, shares[i].state.few.width)
	}
	t.gathered.load(width, shares)
	for i := range t.inputs {
		t.inputs[i].reset()
		t.gathered.fold(&t.inputs[i], i, plan)
	}
}

// countAlike is how many shares from the first on can be added together: those of the same source
// that have few records. It is 1 if the first one has sums.
func countAlike(shares []share) int {
	n := 1
	for shares[0].state.folded == nil && n < len(shares) && shares[n].state.folded == nil && shares[n].source == shares[0].source {
		n++
	}
	return n
}

// add adds shares that are alike: the records of all, or the sums of one.
func (t *mergedGroup) add(plan planner.Opened, source int, shares []share) {
	width := 0
	for _, s := range shares {
		t.count += s.state.count
		width = max(width, s.state.width())
	}
	if have := len(t.inputs) + len(t.joinedBuf[source]); have < width {
		t.joinedBuf[source] = append(t.joinedBuf[source], newInputStates(plan, have, width, 1)...)
	}
	t.joined[source] = t.joinedBuf[source]
	if c := shares[0].state; c.folded != nil {
		for i := range width {
			t.input(source, i).merge(&c.folded.inputs[i])
		}
		return
	}
	t.gathered.load(width, shares)
	for i := range width {
		t.gathered.fold(t.input(source, i), i, plan)
	}
}

func (t *mergedGroup) reset() {
	t.count, t.inputs = 0, t.inputsBuf
	for i := range t.inputsBuf {
		t.inputsBuf[i].reset()
	}
	for s, states := range t.joinedBuf {
		for i := range states {
			states[i].reset()
		}
		t.joined[s] = states
	}
}

// state is the state of a field of a source; nil if no group state had the field.
func (t *mergedGroup) state(source int, f *stream.Field) *inputState {
	if f.Input >= len(t.inputs)+len(t.joined[source]) {
		return nil
	}
	return t.input(source, f.Input)
}

// input is the state of an input of a source.
func (t *mergedGroup) input(source, i int) *inputState {
	if fixed := len(t.inputs); i >= fixed {
		return &t.joined[source][i-fixed]
	}
	return &t.inputs[i]
}
