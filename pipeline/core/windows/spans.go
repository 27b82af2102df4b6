package windows

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps the records of spans, and lists their results. A span is a window whose start and end come from a
// record of another topic. It also has the values of that record's fields that window.keep names, its kept values.
//
// A pane holds the group states of one partition, usually for a stretch of event time. Spans may overlap in any way, so
// each span has a pane of its own in each partition, with all its records. That pane is filed under the last nanosecond
// of the span. Panes are thus in the order in which their spans close, and are released by the same code as those of
// windows by the clock. Spans with the same end have panes with the same start:
//
//	span         [10, 20)   [15, 40)   [25, 40)
//	pane.start   19         39         39
//
// Times are event times in ns.

// findSpan returns the pane of a span, and its index in p.open. If there is none, it returns nil and the index at which
// that pane has to be inserted.
func (p *Panes) findSpan(span *stream.Span) (*pane, int) {
	i, _ := p.search(span.End - 1) // the first pane with this start or a later one
	for ; i < len(p.open) && p.open[i].start == span.End-1; i++ {
		if p.open[i].span.Compare(span) == 0 { // the same end, start and kept values
			return p.open[i], i
		}
	}
	return nil, i
}

// spanPane returns the pane of a span. If there is none, it opens one, whose first record is at offset.
//
// The needed offset of a pane is where a replay has to begin to rebuild it and all later panes. The records of
// different spans may be applied out of the order of their offsets. So a new pane can take its needed offset from a
// later pane, and can also lower those of earlier panes.
func (s *Store) spanPane(p *Panes, span *stream.Span, offset int64) *pane {
	pn, i := p.findSpan(span)
	if pn != nil {
		return pn
	}
	neededOffset := offset
	if i < len(p.open) {
		neededOffset = min(offset, p.open[i].neededOffset)
	}
	pn = s.getPane(span.End-1, neededOffset)
	pn.span = span
	p.open = slices.Insert(p.open, i, pn)
	for j := i - 1; j >= 0 && p.open[j].neededOffset > neededOffset; j-- {
		p.open[j].neededOffset = neededOffset
	}
	return pn
}

// AccumulateIn adds rows to the states of their groups, in the pane that a span has in the partition p. As with
// Accumulate, there must be at least one row, b must be the batch that was evaluated last, and the result has the rows
// whose group is refused.
func (s *Store) AccumulateIn(p *Panes, b *stream.Batch, span *stream.Span, rows Selection) []Refusal {
	pn := s.spanPane(p, span, b.Offsets[rows.At(0)])
	// Accumulate finds a pane by its start, which other spans may have too. So it gets a list with only this pane, and
	// the new group states that it counts there are then added to those of p.
	alone := &s.spanPanes
	*alone = Panes{ID: p.ID, Source: p.Source, open: append(alone.open[:0], pn)}
	refused := s.Accumulate(alone, b, pn.start, rows)
	p.Held += alone.Held
	return refused
}

// AppendMatch appends the key by which a row is matched with spans. The row is of the batch that was evaluated last.
// The key has the row's values for the names that are in both group_by and window.keep. A row belongs only to spans
// that have the same values for these.
func (s *Store) AppendMatch(dst []byte, p *Panes, row int) []byte {
	prog := s.programs[p.Source]
	for _, column := range prog.source.Matches {
		dst = appendPart(dst, prog.GroupValue(column, p.ID, row))
	}
	return dst
}

// AppendMatchOf appends the key that AppendMatch gives for the rows that belong to a span.
func (s *Store) AppendMatchOf(dst []byte, span *stream.Span) []byte {
	// Matched has the index in span.Kept of each such name, in the order in which AppendMatch takes them.
	for _, keptIndex := range s.plan.Spans.Matched {
		dst = appendPart(dst, span.Kept[keptIndex])
	}
	return dst
}

// appendPart appends a group value after its length, as in a groupID.
func appendPart(dst, value []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(value))), value...)
}

// EmitSpans lists the results of closed spans, which must be sorted by Span.Compare, and so by their ends. partitions
// has the open panes of one shard, which is the partitions that are aggregated together. A span without records gets a
// result only if writesEmpty returns true for it.
//
// EmitSpans stops before the next end once it has listed limit results or more. through is the end of the last span
// that it has listed, or None if there was none. all reports whether no span is left. As with Emit, the results have no
// values until Compute is called, unless the schema of the sink depends on them.
func (s *Store) EmitSpans(
	partitions []*Panes, e Emission, spans []*stream.Span, writesEmpty func(*stream.Span) bool, limit int,
) (results []stream.Result, through int64, all bool) {
	em := &s.emitter
	if s.schemaNeedsValues() {
		defer func() { s.Compute(len(em.results)) }()
	}
	s.BeginInside(e)         // prepares the functions of series, such as increase, if the plan has any
	first := len(em.results) // earlier results belong to other shards
	consideredBefore := s.Considered()
	through = stream.None
	for _, span := range spans {
		// A commit makes all spans final that end by some time, so those with the same end have to be in the same one.
		hasNewEnd := span.End > through
		hasEnough := s.hasEnough(consideredBefore, limit)
		if hasNewEnd && hasEnough {
			return em.results[first:], through, false
		}

		firstOfSpan := len(em.results)
		s.listSpan(partitions, e, span)
		hasRecords := len(em.results) > firstOfSpan
		if !hasRecords && writesEmpty(span) {
			s.listEmptySpan(e, span)
		}

		// The span's kept values come before the values of each group, also in the key of the result's record.
		if len(span.Kept) > 0 {
			for i := firstOfSpan; i < len(em.results); i++ {
				r := &em.results[i]
				r.Group = slices.Concat(span.Kept, r.Group)
				r.Key = string(stream.GroupKey(r.Group))
			}
		}
		s.ChooseResults(e, firstOfSpan)
		through = span.End
	}
	return em.results[first:], through, true
}

// listSpan adds a result for each group that has records in a span. It never leaves results for a further page.
func (s *Store) listSpan(partitions []*Panes, e Emission, span *stream.Span) {
	st := &s.emitter.sorter
	st.begin()
	for _, p := range partitions {
		// A pane is opened before its rows are checked, so it has no states if all of them were refused.
		if pn, _ := p.findSpan(span); pn != nil && len(pn.states) > 0 {
			st.addPane(p.Source, pn)
		}
	}
	shares := st.sorted(&s.tables.groups)
	switch {
	case len(shares) == 0: // the span has no records
	case s.plan.FollowsInside: // the plan has functions of series, such as increase
		s.listInsideWindow(e, span.Start, span.End, shares)
	case len(s.plan.Groups) == 0: // all states make one result
		s.listResult(e, span.Start, span.End, shares)
	default:
		limit := len(shares) // enough for all groups
		s.listGroups(e, span.Start, span.End, shares, limit)
	}
}

// listEmptySpan adds the one result of a span without records. Its group values are null, until the caller puts the
// span's kept values before them.
func (s *Store) listEmptySpan(e Emission, span *stream.Span) {
	em := &s.emitter
	r := stream.Result{Sink: e.Sink, Key: e.Key, Shard: e.Shard, Start: span.Start, End: span.End}
	if n := len(s.plan.Groups); n > 0 {
		r.Group = make([]stream.GroupValue, n)
		r.Key = string(stream.GroupKey(r.Group))
	}
	em.results = append(em.results, r)
	carried := em.emptySeriesValues() // of the functions of series, such as increase; nil if the plan has none
	// The range of shares is empty, so Compute finds no records.
	origin := resultOrigin{from: len(em.shares), to: len(em.shares), fields: e.Fields, carried: carried}
	em.origins = append(em.origins, origin)
}
