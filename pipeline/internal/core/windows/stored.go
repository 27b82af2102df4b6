package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file stores the open panes of a partition in a snapshot:
//
//	panes: start, first offset needed, states
//	state: group, records, inputs, whether it has sums; then the sums by input, or the records as they are
//
// Few records stay records, since folding them earlier would change bits. Inputs have the numbers of the
// process that wrote them. Its layout is stored too, and says which fields these are (planner.Layout.Stored).
// restore.go reads this.

// Starts returns the starts of the open panes.
func (p *Panes) Starts() []int64 {
	starts := make([]int64, len(p.open))
	for i, pn := range p.open {
		starts[i] = pn.start
	}
	return starts
}

// Encode writes the open panes of a partition, whose batches have had these fields.
func (cs *Store) Encode(w *state.Writer, p *Panes, fields []stream.Field) {
	width := len(cs.plan.Inputs) // a state that was used before can have more, without values
	for _, f := range fields {
		width = max(width, f.Input+1, cs.plan.Rests(f.Input)+1)
	}
	for _, m := range cs.programs[p.Source].mixed {
		w.Bool(m.hadNumber)
		w.Bool(m.hadString)
	}
	w.Count(len(p.open))
	for _, pn := range p.open {
		w.Int(pn.start)
		w.Int(pn.neededOffset)
		w.Count(len(pn.states))
		for _, c := range pn.states {
			cs.encodeState(w, c, min(c.width(), width))
		}
	}
}

func (cs *Store) encodeState(w *state.Writer, c *groupState, width int) {
	if c.group == nil {
		w.String("")
	} else {
		w.String(string(c.group.id))
	}
	w.Int(c.count)
	w.Uint(uint64(width))
	if w.Bool(c.folded != nil); c.folded != nil {
		for i := range width {
			cs.encodeInput(w, &c.folded.inputs[i], i)
		}
		return
	}
	for row := range slices.Chunk(c.few.rows, c.few.stride()) {
		for _, v := range row[:width] {
			w.Float(v)
		}
		w.Int(int64(math.Float64bits(row[c.few.width])))
	}
}

func (cs *Store) encodeInput(w *state.Writer, s *inputState, input int) {
	if w.Int(s.count); cs.isEmpty(s, input) {
		return
	}
	if s.count > 0 && s.count < int64(cs.plan.Spec.MinSample) {
		w.Int(s.firstTime)
		w.Float(s.firstValue)
	}
	for _, a := range s.accumulators {
		functions.Encode(a, w)
	}
}

// isEmpty reports whether an input is known to have no value. Those of the plan do not count strings.
func (cs *Store) isEmpty(s *inputState, input int) bool {
	return s.count == 0 && input >= len(cs.plan.Inputs)
}
