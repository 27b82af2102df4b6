package windows

import (
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file keeps the records of windows that another topic declares. A span has one pane in each
// partition, which is its last nanosecond. So panes close and are dropped as those of the clock are. Spans
// with the same end have panes with the same start.

// findSpan returns the pane of a span. If there is none, it returns nil and where it belongs.
func (p *Panes) findSpan(span *stream.Span) (*pane, int) {
	i, _ := p.search(span.End - 1)
	for ; i < len(p.open) && p.open[i].start == span.End-1; i++ {
		if p.open[i].span.Compare(span) == 0 {
			return p.open[i], i
		}
	}
	return nil, i
}

// spanPane returns the pane of a span, which needs the records from an offset on. Those of different
// spans may come out of the order of their offsets.
func (s *Store) spanPane(p *Panes, span *stream.Span, offset int64) *pane {
	pn, i := p.findSpan(span)
	if pn != nil {
		return pn
	}
	if i < len(p.open) {
		offset = min(offset, p.open[i].neededOffset)
	}
	pn = s.getPane(span.End-1, offset)
	pn.span = span
	p.open = slices.Insert(p.open, i, pn)
	for i--; i >= 0 && p.open[i].neededOffset > offset; i-- {
		p.open[i].neededOffset = offset
	}
	return pn
}

// AccumulateIn is Accumulate for rows of one span.
func (s *Store) AccumulateIn(p *Panes, b *stream.Batch, span *stream.Span, rows Selection) []Refusal {
	pn := s.spanPane(p, span, b.Offsets[rows.At(0)])
	alone := &s.spanPanes
	*alone = Panes{ID: p.ID, Source: p.Source, open: append(alone.open[:0], pn)}
	refused := s.Accumulate(alone, b, pn.start, rows)
	p.Held += alone.Held
	return refused
}

// AppendMatch appends the values by which a row of the batch that was evaluated last is matched with spans.
func (s *Store) AppendMatch(dst []byte, p *Panes, row int) []byte {
	prog := s.programs[p.Source]
	for _, g := range prog.source.Matches {
		dst = appendPart(dst, prog.GroupValue(g, p.ID, row))
	}
	return dst
}

// AppendMatchOf appends what AppendMatch does for the rows that belong to a span.
func (s *Store) AppendMatchOf(dst []byte, span *stream.Span) []byte {
	for _, kept := range s.plan.Spans.Matched {
		dst = appendPart(dst, span.Kept[kept])
	}
	return dst
}

// appendPart appends a value as a groupID has it.
func appendPart(dst, value []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(value))), value...)
}

// EmitSpans is Emit for spans, which are in their order. Those without records have a result if empty is
// set. through is None if it stops before the first.
func (s *Store) EmitSpans(
	of []*Panes, e Emission, spans []*stream.Span, empty func(*stream.Span) bool, most int,
) (results []stream.Result, through int64, all bool) {
	em := &s.emitter
	if s.schemaNeedsValues() {
		defer func() { s.Compute(len(em.results)) }()
	}
	s.BeginInside(e)
	first := len(em.results)
	through = stream.None
	for _, span := range spans {
		if span.End > through && len(em.results)-first >= most {
			return em.results[first:], through, false
		}
		from := len(em.results)
		s.listSpan(of, e, span)
		hasRecords := len(em.results) > from
		if !hasRecords && empty(span) {
			s.listEmptySpan(e, span)
		}
		for i := from; i < len(em.results) && len(span.Kept) > 0; i++ {
			r := &em.results[i]
			r.Group = slices.Concat(span.Kept, r.Group)
			r.Key = string(stream.GroupKey(r.Group))
		}
		through = span.End
	}
	return em.results[first:], through, true
}

// listSpan adds the results of a span, by group.
func (s *Store) listSpan(of []*Panes, e Emission, span *stream.Span) {
	st := &s.emitter.sorter
	st.begin()
	for _, p := range of {
		if pn, _ := p.findSpan(span); pn != nil && len(pn.states) > 0 {
			st.addRun(p.Source, pn.byGroup())
		}
	}
	switch {
	case len(st.shares) == 0:
	case s.plan.FollowsInside:
		s.listInsideWindow(e, span.Start, span.End, st.sorted())
	case len(s.plan.Groups) == 0:
		s.listResult(e, span.Start, span.End, st.shares)
	default:
		s.listGroups(e, span.Start, span.End, st.sorted(), len(st.shares))
	}
}

// listEmptySpan adds a result without records. Its group values are null.
func (s *Store) listEmptySpan(e Emission, span *stream.Span) {
	em := &s.emitter
	r := stream.Result{Sink: e.Sink, Key: e.Key, Shard: e.Shard, Start: span.Start, End: span.End}
	if n := len(s.plan.Groups); n > 0 {
		r.Group = make([]stream.GroupValue, n)
		r.Key = string(stream.GroupKey(r.Group))
	}
	em.results = append(em.results, r)
	carried := em.emptySeriesValues()
	origin := resultOrigin{from: len(em.shares), to: len(em.shares), fields: e.Fields, carried: carried}
	em.origins = append(em.origins, origin)
}
