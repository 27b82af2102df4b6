package unique

import (
	"encoding/binary"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the stored forms. Rules.Label says which deduplicator can read them.
//
// A deduplicator is stored in version 3, and all versions are read. Version 2 appends its number and the stragglers to
// version 1. Version 3 also says since when each straggler is remembered, and ends with the rows of the table that arrived
// behind the time of their partition.

// The versions of the stored form.
const (
	firstVersion          = 1
	versionWithStragglers = 2
	versionWithArrivals   = 3
)

// labelOf returns the label under which a version is stored. Releases that do not know the version take it for the state
// of another spec, and rebuild their own from the log.
func labelOf(label uint32, version int) uint32 {
	masks := [...]uint32{firstVersion: 0, versionWithStragglers: 0xffffffff, versionWithArrivals: 0x33333333}
	return max(label^masks[version], 1)
}

// Opens reports whether a deduplicator with a label can continue from one that is stored under another.
func Opens(label, stored uint32) bool {
	for version := firstVersion; version <= versionWithArrivals; version++ {
		if labelOf(label, version) == stored {
			return true
		}
	}
	return false
}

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

// Encode appends the deduplicator to a snapshot, and returns the label under which it is stored.
func (d *Deduplicator) Encode(w *state.Writer) (label uint32) {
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
	behind := 0
	for i := range d.table.slots {
		behind += oneIf(d.table.slots[i].isBehind())
	}
	w.Count(d.table.used - behind)
	for _, e := range d.table.slots {
		if !e.free() && !e.isBehind() {
			d.encodeEntry(w, e)
		}
	}
	w.Uint(versionWithArrivals)
	d.encodeStragglers(w)
	d.encodeRowsBehind(w, behind)
	return labelOf(d.Label, versionWithArrivals)
}

// isBehind reports whether a row arrived behind the time of its partition. A free slot is not behind.
func (e *entry) isBehind() bool { return e.since > e.at }

func (d *Deduplicator) encodeEntry(w *state.Writer, e entry) {
	w.Bytes = binary.LittleEndian.AppendUint64(w.Bytes, e.id[0])
	w.Bytes = binary.LittleEndian.AppendUint64(w.Bytes, e.id[1])
	w.Int(d.latest - e.at)
}

func (d *Deduplicator) encodeStragglers(w *state.Writer) {
	w.Int(d.stragglersEnd)
	for _, m := range d.starts.marks {
		w.Int(m.stragglersEnd)
	}
	w.Count(len(d.stragglers.rows))
	for _, row := range d.stragglers.rows {
		d.encodeEntry(w, row.entry)
		w.Int(d.stragglersEnd - row.offset)
		w.Int(row.since - row.at)
	}
}

func (d *Deduplicator) encodeRowsBehind(w *state.Writer, count int) {
	w.Int(d.dropped)
	w.Count(count)
	for _, e := range d.table.slots {
		if e.isBehind() {
			d.encodeEntry(w, e)
			w.Int(e.since - e.at)
		}
	}
}

// Decode reads what Encode wrote.
func Decode(rules Rules, stored []byte) (*Deduplicator, error) {
	r := state.NewReader(stored)
	d := &Deduplicator{Rules: rules, dropped: stream.None}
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
		d.decodeLaterVersion(r)
	}
	if r.Left() > 0 {
		r.Fail()
	}
	return d, r.Err()
}

// decodeEntry returns a zero entry if the reader has failed. The entry is remembered since its own time, which is the
// rule of versions 1 and 2.
func (d *Deduplicator) decodeEntry(r *state.Reader) entry {
	raw := r.Bytes(16)
	if raw == nil {
		return entry{}
	}
	id := ID{binary.LittleEndian.Uint64(raw), binary.LittleEndian.Uint64(raw[8:])}
	at := d.latest - r.Int()
	return entry{id: id, at: at, since: at}
}

// decodeLaterVersion reads what versions 2 and 3 append to version 1.
func (d *Deduplicator) decodeLaterVersion(r *state.Reader) {
	version := r.Uint()
	if version != versionWithStragglers && version != versionWithArrivals {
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
		if version == versionWithArrivals {
			e.since += r.Int()
		}
		d.addStraggler(e, offset)
	}
	if version == versionWithArrivals {
		d.decodeRowsBehind(r)
	}
}

func (d *Deduplicator) decodeRowsBehind(r *state.Reader) {
	d.dropped = r.Int()
	for range r.Count() {
		e := d.decodeEntry(r)
		e.since += r.Int()
		if d.table.full() {
			d.sweep()
		}
		d.table.put(e)
	}
	d.sweep() // This counts the rows.
}
