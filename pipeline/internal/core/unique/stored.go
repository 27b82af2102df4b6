package unique

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
)

// This file has the stored forms. Rules.Label says which deduplicator can read them.
//
// A deduplicator is stored in one of two versions. Version 2 appends its number and the stragglers to version 1, and is
// written only if the partition has had a straggler.

const versionWithStragglers = 2

// NewerLabel returns the label for a stored deduplicator that earlier releases must not use, because they cannot read
// it or compute other identities. They take it for the state of another spec, and rebuild their own from the log.
func NewerLabel(label uint32) uint32 { return max(^label, 1) }

// HasHadStragglers reports whether Encode writes version 2.
func (d *Deduplicator) HasHadStragglers() bool { return d.stragglersEnd > 0 }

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
			d.encodeEntry(w, e)
		}
	}
	if d.HasHadStragglers() {
		d.encodeStragglers(w)
	}
}

func (d *Deduplicator) encodeEntry(w *state.Writer, e entry) {
	w.Bytes = binary.LittleEndian.AppendUint64(w.Bytes, e.id[0])
	w.Bytes = binary.LittleEndian.AppendUint64(w.Bytes, e.id[1])
	w.Int(d.latest - e.at)
}

func (d *Deduplicator) encodeStragglers(w *state.Writer) {
	w.Uint(versionWithStragglers)
	w.Int(d.stragglersEnd)
	for _, m := range d.starts.marks {
		w.Int(m.stragglersEnd)
	}
	w.Count(len(d.stragglers.rows))
	for _, row := range d.stragglers.rows {
		d.encodeEntry(w, row.entry)
		w.Int(d.stragglersEnd - row.offset)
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
		d.table.put(d.decodeEntry(r))
	}
	if r.Left() > 0 {
		d.decodeStragglers(r)
	}
	if r.Left() > 0 {
		r.Fail()
	}
	return d, r.Err()
}

// decodeEntry returns a zero entry if the reader has failed.
func (d *Deduplicator) decodeEntry(r *state.Reader) entry {
	raw := r.Bytes(16)
	if raw == nil {
		return entry{}
	}
	id := ID{binary.LittleEndian.Uint64(raw), binary.LittleEndian.Uint64(raw[8:])}
	age := r.Int()
	return entry{id: id, at: d.latest - age}
}

func (d *Deduplicator) decodeStragglers(r *state.Reader) {
	version := r.Uint()
	if version != versionWithStragglers {
		r.Fail()
		return
	}
	d.stragglersEnd = r.Int()
	for i := range d.starts.marks {
		d.starts.marks[i].stragglersEnd = r.Int()
	}
	for range r.Count() {
		e := d.decodeEntry(r)
		offset := d.stragglersEnd - r.Int()
		d.stragglers.add(e, offset, d.Rules)
	}
}
