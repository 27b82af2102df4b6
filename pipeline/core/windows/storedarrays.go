package windows

import (
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/state"
)

// This file writes the arrays of a group state (see arrays.go) to a snapshot, and reads them. They follow each state that
// stored.go describes, but only if the source selects arrays, which the snapshot's description says (shape.Shape.HasArrays).
// The format is released:
//
//	arrays   how many follow, which are those that have had an element; each array
//	array    its number among the arrays of the stored layout, whether it is pooled, the number of folded positions, each
//	         position as a joined input; the number of records that are not folded, each record
//	record   its event time; the number of its elements, the elements; the number of their rests, the rests

// encodedSizeOfArrays estimates how many bytes encodeArrays writes.
func (s *Store) encodedSizeOfArrays(gs *groupState) (size int) {
	const perPosition = 64
	arrays := s.tables.arrays.of(gs)
	for i := range arrays {
		a := &arrays[i]
		size += 8*(len(a.values)+len(a.rests)+2*len(a.records)+int(a.samples)) + perPosition*len(a.folded)
	}
	return size
}

func (s *Store) encodeArrays(w *state.Writer, gs *groupState) {
	t := &s.tables.arrays
	arrays := t.of(gs)
	count := 0
	for i := range arrays {
		if arrays[i].length > 0 {
			count++
		}
	}
	w.Count(count)
	for number := range arrays {
		a := &arrays[number]
		if a.length == 0 {
			continue
		}
		w.Uint(uint64(number))
		w.Bool(a.pooled)
		w.Count(len(a.folded))
		for position := range a.folded {
			s.encodeInput(w, &a.folded[position], len(s.plan.Inputs))
		}
		t.rows = a.appendRows(t.rows[:0])
		w.Count(len(t.rows))
		for _, row := range t.rows {
			w.Int(row.time)
			writeFloats(w, row.values)
			writeFloats(w, row.rests)
		}
	}
}

func writeFloats(w *state.Writer, values []float64) {
	w.Count(len(values))
	for _, v := range values {
		w.Float(v)
	}
}

// readArrays reads the arrays of a group state. It drops those of which the plan has no operations.
func (rs *restorer) readArrays(gs *groupState, arrays *shape.Arrays) {
	t := &rs.store.tables.arrays
	r := rs.reader
	for left := r.Count(); left > 0 && r.Err() == nil; left-- {
		stored := r.Uint()
		if stored >= uint64(len(arrays.Numbers)) {
			r.Fail()
			return
		}
		var a arrayState
		rs.readArray(&a, arrays.Element)
		if number := arrays.Numbers[stored]; number >= 0 {
			own := t.stateOf(gs, number)
			t.uncount(own)
			*own = a
			t.count(own)
		}
	}
}

// readArray reads an array, from after its number on.
func (rs *restorer) readArray(a *arrayState, element shape.Stored) {
	t := &rs.store.tables.arrays
	r := rs.reader
	a.pooled = r.Bool()
	a.folded = newElementStates(t.plan, r.Count())
	a.length = len(a.folded)
	for position := range a.folded {
		rs.readInput(a.folded[position:], element, true)
		if t.keepsSamples {
			a.samples += a.folded[position].count
		}
	}
	if a.pooled && a.length > 1 {
		r.Fail()
	}
	for left := r.Count(); left > 0 && r.Err() == nil; left-- {
		time := r.Int()
		from := len(a.values)
		length := r.Count()
		a.values = t.pool.grow(a.values, length)
		for range length {
			a.values = append(a.values, r.Float())
		}
		rs.readRests(a)
		t.noteRecord(a, from, time)
	}
}

// readRests reads the rests of the last record of an array. The plan that wrote them may have had other operations. If it
// kept none, the operations that need them have no value in this window anyway.
func (rs *restorer) readRests(a *arrayState) {
	for range rs.reader.Count() {
		a.rests = append(a.rests, rs.reader.Float())
	}
	needed := 0
	if plan := rs.store.plan; plan.Rests(len(plan.Inputs)) > 0 {
		needed = len(a.values)
	}
	a.rests = append(a.rests, make([]float64, max(needed-len(a.rests), 0))...)[:needed]
}
