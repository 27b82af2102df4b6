package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/shape"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file reads the panes of a snapshot, which any version of the spec with the same rows may have written.

// restorer reads one snapshot.
type restorer struct {
	*Store
	*shape.Translation
	reader  *state.Reader
	panes   *Panes
	dropped map[functions.Kind]functions.Accumulator // read in place of those that the plan does not have
}

// Decode reads what Encode wrote into a partition without panes. r reports errors.
func (cs *Store) Decode(r *state.Reader, p *Panes, t *shape.Translation) {
	for _, in := range t.Inputs[:t.Fixed] {
		hadNumber, hadString := r.Bool(), r.Bool()
		for _, to := range in.To {
			if mixed := cs.programs[p.Source].mixed; to.Input < len(mixed) {
				m := &mixed[to.Input]
				m.hadNumber, m.hadString = m.hadNumber || hadNumber, m.hadString || hadString
			}
		}
	}
	from := restorer{cs, t, r, p, map[functions.Kind]functions.Accumulator{}}
	for range r.Count() {
		start := r.Int()
		pn := cs.getPane(cs.plan.Nearest(start), r.Int()) // other time zone data may have moved it
		if inherited := t.Inherits(start); !inherited.IsZero() {
			pn.inherited = &inherited
		}
		p.open = append(p.open, pn)
		for n := r.Count(); n > 0 && r.Err() == nil; n-- {
			from.readState(pn)
		}
	}
}

func (d *restorer) readState(pn *pane) {
	r := d.reader
	id, count, stored, folded := r.String(), r.Int(), r.Uint(), r.Bool()
	if stored > uint64(len(d.Inputs)) || !folded && (count < 0 || count > maxFewRecords) || (id == "") != (pn.groups == nil) {
		r.Fail()
		return
	}
	inputs, width := d.Inputs[:stored], len(d.plan.Inputs)
	for _, in := range inputs {
		for _, to := range in.To {
			width = max(width, to.Input+1, d.plan.Rests(to.Input)+1)
		}
	}
	c := d.getState(width)
	pn.add(c, d.grouper.index.withID(id))
	d.panes.Held++
	if c.count = count; folded {
		d.useSet(c, d.getSet(d.panes.Source, width))
		for i, in := range inputs {
			d.readInput(c, in, i >= d.Fixed)
		}
	} else {
		c.few.decode(r, int(count), width, inputs)
		if d.fewRecordCount += int(count); d.fewLimit == 0 {
			d.foldFew(c, d.programs[d.panes.Source])
		}
	}
	d.Samples += c.samples()
}

// withID returns the group that has an id, or nil for that of all records.
func (n *groupIndex) withID(id string) *group {
	switch {
	case id == "":
		return nil
	case n.singleValue:
		id = id[min(lengthBytes, len(id)):]
	}
	return n.groupOf([]byte(id))
}

func (r *fewRecords) decode(from *state.Reader, count, width int, inputs []shape.Stored) {
	r.widen(width)
	r.extend(count)
	for row := range slices.Chunk(r.rows, r.stride()) {
		for i := range row {
			row[i] = nan
		}
		for _, in := range inputs {
			v := from.Float()
			for _, to := range in.To {
				if !missing(v) { // of two stored inputs with the same values, one may have been added after this record
					row[to.Input] = v
				}
			}
		}
		row[width] = math.Float64frombits(uint64(from.Int()))
	}
}

// readInput reads a stored input into those that continue it.
func (d *restorer) readInput(c *groupState, in shape.Stored, isField bool) {
	stored := inputState{count: d.reader.Int(), firstTime: stream.None, firstValue: nan} // a higher min_sample_size finds no first value
	if isField && stored.count == 0 {
		return
	}
	if stored.count > 0 && stored.count < int64(d.MinSample) {
		stored.firstTime, stored.firstValue = d.reader.Int(), d.reader.Float()
	}
	for _, to := range in.To {
		if s := &c.folded.inputs[to.Input]; stored.count > s.count {
			s.count, s.firstTime, s.firstValue = stored.count, stored.firstTime, stored.firstValue
		}
	}
	for slot, kind := range in.Kinds {
		begin, read := *d.reader, false
		for _, to := range in.To {
			if own := to.Slots[slot]; own >= 0 {
				*d.reader, read = begin, true
				functions.Decode(c.folded.inputs[to.Input].accumulators[own], d.reader)
			}
		}
		if !read {
			d.skip(kind)
		}
	}
}

// skip reads an accumulator that the plan does not have.
func (d *restorer) skip(kind functions.Kind) {
	if d.dropped[kind] == nil {
		d.dropped[kind] = functions.Make(kind, 1)[0]
	}
	functions.Decode(d.dropped[kind], d.reader)
	d.dropped[kind].Reset()
}
