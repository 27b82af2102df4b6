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
	r       *state.Reader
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
		pn := cs.pane(cs.plan.Nearest(start), r.Int()) // other time zone data may have moved it
		if inherited := t.Inherits(start); !inherited.IsZero() {
			pn.inherited = &inherited
		}
		p.open = append(p.open, pn)
		for n := r.Count(); n > 0 && r.Err() == nil; n-- {
			from.state(pn)
		}
	}
}

func (d *restorer) state(pn *pane) {
	r := d.r
	id, count, stored, folded := r.String(), r.Int(), r.Uint(), r.Bool()
	if stored > uint64(len(d.Inputs)) || !folded && (count < 0 || count > mostFew) || (id == "") != (pn.groups == nil) {
		r.Fail()
		return
	}
	inputs, width := d.Inputs[:stored], len(d.plan.Inputs)
	for _, in := range inputs {
		for _, to := range in.To {
			width = max(width, to.Input+1, d.plan.Rests(to.Input)+1)
		}
	}
	c := d.get(width)
	pn.add(c, d.grouper.index.withID(id))
	d.panes.Held++
	if c.count = count; folded {
		d.useSums(c, d.getSums(d.panes.Source, width))
		for i, in := range inputs {
			d.input(c, in, i >= d.Fixed)
		}
	} else {
		c.few.decode(r, int(count), width, inputs)
		if d.kept += int(count); d.few == 0 {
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
	case n.single:
		id = id[min(lengthBytes, len(id)):]
	}
	return n.of([]byte(id))
}

func (r *records) decode(from *state.Reader, count, width int, inputs []shape.Stored) {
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

// input reads a stored input into those that continue it.
func (d *restorer) input(c *groupState, in shape.Stored, isField bool) {
	stored := fieldState{n: d.r.Int(), firstTime: stream.None, firstValue: nan} // a higher min_sample_size finds no first value
	if isField && stored.n == 0 {
		return
	}
	if stored.n > 0 && stored.n < int64(d.MinSample) {
		stored.firstTime, stored.firstValue = d.r.Int(), d.r.Float()
	}
	for _, to := range in.To {
		if s := &c.inputs[to.Input]; stored.n > s.n {
			s.n, s.firstTime, s.firstValue = stored.n, stored.firstTime, stored.firstValue
		}
	}
	for slot, kind := range in.Kinds {
		begin, read := *d.r, false
		for _, to := range in.To {
			if own := to.Slots[slot]; own >= 0 {
				*d.r, read = begin, true
				functions.Decode(c.inputs[to.Input].accumulators[own], d.r)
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
	functions.Decode(d.dropped[kind], d.r)
	d.dropped[kind].Reset()
}
