package windows

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// merged is one group of one window: the sum of its states in all panes and partitions. If all
// of its records are few, and of one source, the fields of that source have no states: their
// operations are computed of the gathered records.
type merged struct {
	count  int64
	few    int            // the source of the gathered records; none if fields have states
	direct bool           // operations can be computed of gathered records
	inputs []fieldState   // the inputs of the plan, with the records of all sources
	joined [][]fieldState // of fields that joined, by source
	own    [][]fieldState // the memory of joined
	shared []fieldState   // the memory of inputs

	gathering gathering
}

func newMerged(p planner.Opened, direct bool) merged {
	return merged{
		direct: direct,
		joined: make([][]fieldState, len(p.Sources)), own: make([][]fieldState, len(p.Sources)),
		shared: newFieldStates(p, 0, len(p.Inputs), 1), gathering: gathering{rests: p.HasRests()},
	}
}

// paneState is a group state and the source of its partition.
type paneState struct {
	source int
	state  *groupState
}

// none is a source that no record has.
const none = -1

// of makes t the total of shares, in their order. The total is valid until the next call.
func (t *merged) of(plan planner.Opened, shares []paneState) {
	if t.few = none; len(shares) == 0 { // a window without records
		t.reset()
		return
	}
	fixed, c := len(plan.Inputs), shares[0].state
	if len(shares) == 1 && c.sums != nil { // a single one is used as it is
		clear(t.joined)
		t.count, t.inputs, t.joined[shares[0].source] = c.count, c.inputs[:fixed], c.inputs[fixed:]
		return
	}
	if t.direct && c.sums == nil && alike(shares) == len(shares) {
		t.gather(plan, shares)
		return
	}
	t.reset()
	for len(shares) > 0 {
		n := alike(shares)
		t.add(plan, shares[0].source, shares[:n])
		shares = shares[n:]
	}
}

// gather gathers the records of shares that are alike. Only the plan's own inputs get states.
func (t *merged) gather(plan planner.Opened, shares []paneState) {
	clear(t.joined)
	t.count, t.inputs, t.few = 0, t.shared, shares[0].source
	width := 0
	for i := range shares {
		t.count += shares[i].state.count
		width = max(width, shares[i].state.few.width)
	}
	t.gathering.of(width, shares)
	for i := range t.inputs {
		t.inputs[i].reset()
		t.gathering.fold(&t.inputs[i], i, plan)
	}
}

// alike is how many shares from the first on can be added together: those of the same source
// that have few records. It is 1 if the first one has sums.
func alike(shares []paneState) int {
	n := 1
	for shares[0].state.sums == nil && n < len(shares) && shares[n].state.sums == nil && shares[n].source == shares[0].source {
		n++
	}
	return n
}

// add adds shares that are alike: the records of all, or the sums of one.
func (t *merged) add(plan planner.Opened, source int, shares []paneState) {
	width := 0
	for _, s := range shares {
		t.count += s.state.count
		width = max(width, s.state.width())
	}
	if have := len(t.inputs) + len(t.own[source]); have < width {
		t.own[source] = append(t.own[source], newFieldStates(plan, have, width, 1)...)
	}
	t.joined[source] = t.own[source]
	if c := shares[0].state; c.sums != nil {
		for i := range width {
			t.input(source, i).merge(&c.inputs[i])
		}
		return
	}
	t.gathering.of(width, shares)
	for i := range width {
		t.gathering.fold(t.input(source, i), i, plan)
	}
}

func (t *merged) reset() {
	t.count, t.inputs = 0, t.shared
	for i := range t.shared {
		t.shared[i].reset()
	}
	for s, states := range t.own {
		for i := range states {
			states[i].reset()
		}
		t.joined[s] = states
	}
}

// state is the state of a field of a source; nil if no group state had the field.
func (t *merged) state(source int, f *stream.Field) *fieldState {
	if f.Input >= len(t.inputs)+len(t.joined[source]) {
		return nil
	}
	return t.input(source, f.Input)
}

// input is the state of an input of a source.
func (t *merged) input(source, i int) *fieldState {
	if fixed := len(t.inputs); i >= fixed {
		return &t.joined[source][i-fixed]
	}
	return &t.inputs[i]
}
