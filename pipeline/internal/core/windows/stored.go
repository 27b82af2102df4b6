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
		w.Int(pn.needed)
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
	if w.Bool(c.sums != nil); c.sums != nil {
		for i := range width {
			cs.encodeInput(w, &c.inputs[i], i)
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

func (cs *Store) encodeInput(w *state.Writer, s *fieldState, input int) {
	if w.Int(s.n); cs.isEmpty(s, input) {
		return
	}
	if s.n > 0 && s.n < int64(cs.plan.Spec.MinSample) {
		w.Int(s.firstTime)
		w.Float(s.firstValue)
	}
	for _, a := range s.accumulators {
		functions.Encode(a, w)
	}
}

// isEmpty reports whether an input is known to have no value. Those of the plan do not count strings.
func (cs *Store) isEmpty(s *fieldState, input int) bool {
	return s.n == 0 && input >= len(cs.plan.Inputs)
}

// Decode reads what Encode wrote into a partition without panes. inputs has this process's number for each
// stored one. r reports errors.
func (cs *Store) Decode(r *state.Reader, p *Panes, inputs []int) {
	program := cs.programs[p.Source]
	for i := range program.mixed {
		m := &program.mixed[i]
		m.hadNumber, m.hadString = r.Bool() || m.hadNumber, r.Bool() || m.hadString
	}
	for range r.Count() {
		pn := cs.pane(r.Int(), r.Int())
		p.open = append(p.open, pn)
		for n := r.Count(); n > 0 && r.Err() == nil; n-- {
			cs.decodeState(r, p, pn, inputs)
		}
	}
}

func (cs *Store) decodeState(r *state.Reader, p *Panes, pn *pane, inputs []int) {
	id, count, stored, folded := r.String(), r.Int(), r.Uint(), r.Bool()
	if stored > uint64(len(inputs)) || !folded && (count < 0 || count > int64(cs.few)) || (id == "") != (pn.groups == nil) {
		r.Fail()
		return
	}
	inputs = inputs[:stored]
	width := len(cs.plan.Inputs)
	for _, input := range inputs {
		width = max(width, input+1)
	}
	c := cs.get(width)
	pn.add(c, cs.grouper.index.withID(id))
	p.Held++
	if c.count = count; !folded {
		c.few.decode(r, int(count), width, inputs)
		cs.kept += int(count)
		return
	}
	cs.useSums(c, cs.getSums(p.Source, width))
	for _, input := range inputs {
		cs.decodeInput(r, &c.inputs[input], input)
	}
	cs.Samples += c.samples()
}

// withID returns the group that has an id, or nil for that of all records.
func (n *groupIndex) withID(id string) *group {
	switch {
	case id == "":
		return nil
	case n.single:
		id = id[min(lengthBytes, len(id)):]
	}
	return n.of([]byte(id))
}

func (r *records) decode(from *state.Reader, count, width int, inputs []int) {
	r.widen(width)
	r.extend(count)
	for row := range slices.Chunk(r.rows, r.stride()) {
		for i := range row {
			row[i] = nan
		}
		for _, input := range inputs {
			row[input] = from.Float()
		}
		row[width] = math.Float64frombits(uint64(from.Int()))
	}
}

func (cs *Store) decodeInput(r *state.Reader, s *fieldState, input int) {
	if s.n = r.Int(); cs.isEmpty(s, input) {
		return
	}
	if s.n > 0 && s.n < int64(cs.plan.Spec.MinSample) {
		s.firstTime, s.firstValue = r.Int(), r.Float()
	}
	for _, a := range s.accumulators {
		functions.Decode(a, r)
	}
}
