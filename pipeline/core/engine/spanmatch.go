package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file matches rows with spans by their values, for specs in which each span is for one group.
//
// A span is a window that a record of another topic declares. If the same name is in window.keep and in group_by, a
// span holds only the rows that have its value: a print job holds the readings of its own printer. These values are the
// match key. For a row, the spans with other keys do not exist. Everything else goes by time alone, such as when a row
// is applied and how far the shard is committed.
//
// A stretch is a range of event time in which no span begins or ends, with the spans that cover it (spanplace.go). For
// example, take a stretch with the jobs J1 of printer A and J2 of printer B, and four rows of the printers A, C, B and
// A. They are split into three parts: the rows 0 and 3 with J1, row 1 with no span, and row 2 with J2.

// stretchPart has the rows of a stretch that are in the same spans. Its own stretch lists only these spans.
type stretchPart struct {
	stretch
	rows windows.Selection
}

// matcher has the parts of the stretch that was split last. Its memory is reused for each stretch.
type matcher struct {
	parts     []stretchPart
	partRows  [][]int32      // partRows[i] has the rows of parts[i]; further entries are spare memory
	partByKey map[string]int // the index in parts for each match key
	key       []byte         // the match key of the row or span that is being looked up
}

// split divides rows of a stretch into parts by their match keys. There must be at least one row. If the spec matches
// nothing, all rows are one part. The parts are valid until the next call.
func (k *spanKind) split(p *partition, at *stretch, rows windows.Selection) []stretchPart {
	m := &k.matcher
	store := k.shard.store
	m.parts = m.parts[:0]
	if len(k.shard.plan.Spans.Matched) == 0 { // No name is in both window.keep and group_by.
		m.parts = append(m.parts, stretchPart{stretch: *at, rows: rows})
		return m.parts
	}

	clear(m.partByKey)
	for n := range rows.Length() {
		m.key = store.AppendMatch(m.key[:0], &p.Panes, rows.At(n))
		m.add(rows.At(n), at.beforeCommittedThrough)
	}
	for i := range m.parts {
		m.parts[i].rows = windows.Listed(m.partRows[i])
	}
	// Open spans are still to be written. Skipped ones began before reading did, and get no result.
	for _, span := range at.open {
		if part := m.partOf(store, span); part != nil {
			part.open = append(part.open, span)
		}
	}
	for _, span := range at.skipped {
		if part := m.partOf(store, span); part != nil {
			part.skipped = append(part.skipped, span)
		}
	}
	return m.parts
}

// add adds a row to the part for m.key, and creates that part if this is its first row. A new part takes
// beforeCommittedThrough from the stretch that is being split. That flag makes the rows late if the part gets no span.
func (m *matcher) add(row int, beforeCommittedThrough bool) {
	i, ok := m.partByKey[string(m.key)]
	if !ok {
		i = len(m.parts)
		if i == len(m.partRows) {
			m.partRows = append(m.partRows, nil)
		}
		m.partByKey[string(m.key)] = i
		m.partRows[i] = m.partRows[i][:0]
		m.parts = append(m.parts, stretchPart{stretch: stretch{beforeCommittedThrough: beforeCommittedThrough}})
	}
	m.partRows[i] = append(m.partRows[i], int32(row))
}

// partOf returns the part whose rows belong to a span, or nil if no row has the span's match key.
func (m *matcher) partOf(store *windows.Store, span *stream.Span) *stretchPart {
	m.key = store.AppendMatchOf(m.key[:0], span)
	if i, ok := m.partByKey[string(m.key)]; ok {
		return &m.parts[i]
	}
	return nil
}
