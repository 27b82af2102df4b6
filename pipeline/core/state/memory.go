package state

import "bytes"

// Memory is a state topic in memory. The zero value is an empty one.
type Memory struct {
	start   int64
	records []Chunk
}

// memoryChunk is small, so that most links have several records.
const memoryChunk = 200

// Append writes links.
func (m *Memory) Append(links ...Link) {
	for _, l := range links {
		l.Data = bytes.Clone(l.Data)
		m.records = append(m.records, l.Chunks(memoryChunk)...)
	}
}

// Extent returns where the topic begins and ends.
func (m *Memory) Extent() Extent { return Extent{Start: m.start, End: m.start + int64(len(m.records))} }

// Load implements Loader.
func (m *Memory) Load(wanted []Pointer) (map[Pointer][][]byte, error) {
	a := NewAssembler(wanted)
	for at := a.Next(m.start); at < m.Extent().End; at = a.Next(at + 1) {
		a.Add(at, m.records[at-m.start])
	}
	return a.Found, nil
}

// Trim removes the records before an offset, as retention does.
func (m *Memory) Trim(before int64) {
	n := min(max(before-m.start, 0), int64(len(m.records)))
	m.start, m.records = m.start+n, m.records[n:]
}

// Damage changes a bit of the record at an offset, if it has a value.
func (m *Memory) Damage(offset int64) {
	if v := m.records[offset-m.start].Value; len(v) > 0 {
		v[len(v)/2] ^= 1
	}
}
