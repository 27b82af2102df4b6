package unique

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
)

// This file has the stored forms. Rules.Label says which deduplicator can read them.

// Section encodes a start for a checkpoint, together with the Rules.Label under which it is valid.
func (s Start) Section(label uint32) string {
	var w state.Writer
	w.Uint(uint64(label))
	w.Int(s.Offset)
	w.Int(s.Time)
	return string(w.Bytes)
}

// StartOf reads what Section returns. The label is 0 if there is no start.
func StartOf(section string) (s Start, label uint32) {
	r := state.NewReader([]byte(section))
	label = uint32(r.Uint())
	s.Offset = r.Int()
	s.Time = r.Int()
	if r.Err() != nil {
		return s, 0
	}
	return s, label
}

// Encode appends the deduplicator to a snapshot.
func (d *Deduplicator) Encode(w *state.Writer) {
	d.sweep()
	for _, n := range []int64{d.time, d.latest, d.blockEnd, d.starts.exact} {
		w.Int(n)
	}
	for _, times := range [][]int64{d.all, d.passed} {
		w.Count(len(times))
		for _, at := range times {
			w.Int(at)
		}
	}
	w.Count(len(d.starts.marks))
	for _, m := range d.starts.marks {
		w.Int(m.Offset)
		w.Int(m.Time)
		w.Int(m.latest)
	}
	w.Count(d.table.used)
	for _, e := range d.table.slots {
		if !e.free() {
			w.Bytes = binary.LittleEndian.AppendUint64(w.Bytes, e.id[0])
			w.Bytes = binary.LittleEndian.AppendUint64(w.Bytes, e.id[1])
			w.Int(d.latest - e.at)
		}
	}
}

// Decode reads what Encode wrote.
func Decode(rules Rules, stored []byte) (*Deduplicator, error) {
	r := state.NewReader(stored)
	d := &Deduplicator{Rules: rules}
	d.time = r.Int()
	d.latest = r.Int()
	d.blockEnd = r.Int()
	d.starts.exact = r.Int()
	for _, times := range []*[]int64{&d.all, &d.passed} {
		for range r.Count() {
			*times = append(*times, r.Int())
		}
	}
	for range r.Count() {
		var m mark
		m.Offset = r.Int()
		m.Time = r.Int()
		m.latest = r.Int()
		d.starts.marks = append(d.starts.marks, m)
	}
	d.swept = d.time
	d.table.kept = r.Count()
	d.table.slots = make([]entry, slotsFor(d.table.kept))
	for range d.table.kept {
		raw := r.Bytes(16)
		if raw != nil {
			id := ID{binary.LittleEndian.Uint64(raw), binary.LittleEndian.Uint64(raw[8:])}
			age := r.Int()
			d.table.put(entry{id: id, at: d.latest - age})
		}
	}
	if r.Left() > 0 {
		r.Fail()
	}
	return d, r.Err()
}
