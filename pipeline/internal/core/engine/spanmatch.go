package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file divides the rows of a stretch if each span is for one group. For a row, the spans of other groups
// do not exist. All else goes by time alone: when a row is applied, and how far the shard is committed.

// stretchPart is rows of a stretch that are in the same spans. Its stretch has only these.
type stretchPart struct {
	stretch
	rows windows.Selection
}

// matcher is the memory for the parts of one stretch.
type matcher struct {
	parts     []stretchPart
	lists     [][]int32 // the rows of each part
	partByKey map[string]int
	key       []byte
}

// split returns the parts of some rows, of which there is at least one. They are valid until the next call.
func (k *spanKind) split(p *partition, at *stretch, rows windows.Selection) []stretchPart {
	m, store := &k.matcher, k.shard.store
	if m.parts = m.parts[:0]; len(k.shard.plan.Spans.Matched) == 0 {
		m.parts = append(m.parts, stretchPart{*at, rows})
		return m.parts
	}
	clear(m.partByKey)
	for n := range rows.Length() {
		m.key = store.AppendMatch(m.key[:0], &p.Panes, rows.At(n))
		m.add(rows.At(n), at.beforeCommittedThrough)
	}
	for i := range m.parts {
		m.parts[i].rows = windows.Listed(m.lists[i])
	}
	for _, span := range at.open {
		if of := m.partOf(store, span); of != nil {
			of.open = append(of.open, span)
		}
	}
	for _, span := range at.skipped {
		if of := m.partOf(store, span); of != nil {
			of.skipped = append(of.skipped, span)
		}
	}
	return m.parts
}

// add adds a row to the part that has its key.
func (m *matcher) add(row int, closed bool) {
	i, ok := m.partByKey[string(m.key)]
	if !ok {
		if i = len(m.parts); i == len(m.lists) {
			m.lists = append(m.lists, nil)
		}
		m.partByKey[string(m.key)], m.lists[i] = i, m.lists[i][:0]
		m.parts = append(m.parts, stretchPart{stretch: stretch{beforeCommittedThrough: closed}})
	}
	m.lists[i] = append(m.lists[i], int32(row))
}

// partOf returns the part whose rows belong to a span, or nil.
func (m *matcher) partOf(store *windows.Store, span *stream.Span) *stretchPart {
	m.key = store.AppendMatchOf(m.key[:0], span)
	if i, ok := m.partByKey[string(m.key)]; ok {
		return &m.parts[i]
	}
	return nil
}
