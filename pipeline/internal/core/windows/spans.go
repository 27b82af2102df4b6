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
func (cs *Store) spanPane(p *Panes, span *stream.Span, offset int64) *pane {
	pn, i := p.findSpan(span)
	if pn != nil {
		return pn
	}
	if i < len(p.open) {
		offset = min(offset, p.open[i].neededOffset)
	}
	pn = cs.getPane(span.End-1, offset)
	pn.span = span
	p.open = slices.Insert(p.open, i, pn)
	for i--; i >= 0 && p.open[i].neededOffset > offset; i-- {
		p.open[i].neededOffset = offset
	}
	return pn
}

// AccumulateIn is Accumulate for rows of one span.
func (cs *Store) AccumulateIn(p *Panes, b *stream.Batch, span *stream.Span, rows Selection) []Refusal {
	pn := cs.spanPane(p, span, b.Offsets[rows.At(0)])
	alone := &cs.spanPanes
	*alone = Panes{ID: p.ID, Source: p.Source, open: append(alone.open[:0], pn)}
	refused := cs.Accumulate(alone, b, pn.start, rows)
	p.Held += alone.Held
	return refused
}

// AppendMatch appends the values by which a row of the batch that was evaluated last is matched with spans.
func (cs *Store) AppendMatch(dst []byte, p *Panes, row int) []byte {
	r := cs.programs[p.Source]
	for _, g := range r.source.Matches {
		dst = appendPart(dst, r.GroupValue(g, p.ID, row))
	}
	return dst
}

// AppendMatchOf appends what AppendMatch does for the rows that belong to a span.
func (cs *Store) AppendMatchOf(dst []byte, span *stream.Span) []byte {
	for _, kept := range cs.plan.Spans.Matched {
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
func (cs *Store) EmitSpans(of []*Panes, e Emission, spans []*stream.Span, empty func(*stream.Span) bool, most int) (results []stream.Result, through int64, all bool) {
	c := &cs.emitter
	if cs.schemaNeedsValues() {
		defer func() { cs.Compute(len(c.results)) }()
	}
	cs.BeginInside(e)
	first, through := len(c.results), int64(stream.None)
	for _, span := range spans {
		if span.End > through && len(c.results)-first >= most {
			return c.results[first:], through, false
		}
		from := len(c.results)
		if cs.listSpan(of, e, span); len(c.results) == from && empty(span) {
			cs.listEmptySpan(e, span)
		}
		for i := from; i < len(c.results) && len(span.Kept) > 0; i++ {
			r := &c.results[i]
			r.Group = slices.Concat(span.Kept, r.Group)
			r.Key = string(stream.GroupKey(r.Group))
		}
		through = span.End
	}
	return c.results[first:], through, true
}

// listSpan adds the results of a span, by group.
func (cs *Store) listSpan(of []*Panes, e Emission, span *stream.Span) {
	s := &cs.emitter.sorter
	s.begin()
	for _, p := range of {
		if pn, _ := p.findSpan(span); pn != nil && len(pn.states) > 0 {
			s.addRun(p.Source, pn.byGroup())
		}
	}
	switch {
	case len(s.shares) == 0:
	case cs.plan.FollowsInside:
		cs.listInsideWindow(e, span.Start, span.End, s.sorted())
	case len(cs.plan.Groups) == 0:
		cs.listResult(e, span.Start, span.End, s.shares)
	default:
		cs.listGroups(e, span.Start, span.End, s.sorted(), len(s.shares))
	}
}

// listEmptySpan adds a result without records. Its group values are null.
func (cs *Store) listEmptySpan(e Emission, span *stream.Span) {
	c := &cs.emitter
	r := stream.Result{Sink: e.Sink, Key: e.Key, Shard: e.Shard, Start: span.Start, End: span.End}
	if n := len(cs.plan.Groups); n > 0 {
		r.Group = make([]stream.GroupValue, n)
		r.Key = string(stream.GroupKey(r.Group))
	}
	c.results = append(c.results, r)
	c.origins = append(c.origins, resultOrigin{from: len(c.shares), to: len(c.shares), fields: e.Fields, carried: c.emptySeriesValues()})
}
