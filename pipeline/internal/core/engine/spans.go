package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// spanKind is the kind of windows that another topic declares. declared.go takes in the spans, gate.go decides
// when a record is applied, and spanplace.go applies it. Committed-through is always the end of a span, so a span
// whose record was held up is late only if a later one is written.
type spanKind struct {
	clock
	gate    *gate
	matcher matcher
}

func newSpanKind(s *shard) windowing {
	g := &gate{s, map[*partition]*hold{}}
	return windowing{kind: &spanKind{clock{s}, g, matcher{partByKey: map[string]int{}}}, gate: g}
}

func (k *spanKind) committableThrough() int64 { return k.shard.declared.LastEnd(k.shard.closedThrough) }

func (k *spanKind) closedSpans() []*stream.Span {
	return k.shard.declared.Ending(k.shard.committedThrough, k.shard.closedThrough)
}

func (k *spanKind) waiting() (results, states int) {
	if results, states = k.clock.waiting(); k.shard.plan.Spec.Window.Empty {
		results = max(results, len(k.closedSpans()))
	}
	return results, states
}

func (k *spanKind) emit(e windows.Emission, most int) ([]stream.Result, int64, bool) {
	s, whole := k.shard, k.gate.completeFrom()
	empty := func(span *stream.Span) bool { return s.plan.Spec.Window.Empty && span.Start >= whole }
	results, through, all := s.store.EmitSpans(s.panes, e, k.closedSpans(), empty, most)
	return results, max(through, s.committedThrough), all
}

// lastEnd lets silence close spans without records, too, if they have results. A partition that never had a
// record is idle at once, so its silence does not count. A span that ends after the start of a bounded run may still get records.
func (k *spanKind) lastEnd(p *partition) int64 {
	if !k.shard.plan.Spec.Window.Empty || p.progress.largestTime == stream.None && !p.bounded() {
		return k.clock.lastEnd(p)
	}
	if end := max(k.shard.declared.LastEnd(k.gate.holds[p].runStartedAt), k.clock.lastEnd(p)); end > k.shard.committedThrough {
		return end
	}
	return stream.None
}

func (k *spanKind) restore(p *partition, pos checkpoint.Position) { k.gate.restore(p, pos) }

func (k *spanKind) drop(p *partition) {
	delete(k.gate.holds, p)
	k.clock.drop(p)
}

func (k *spanKind) section(p *partition, closed int64) (checkpoint.Section, string) {
	h := k.gate.holds[p]
	h.state.Early, h.state.Front = h.state.Early.From(p.offsets.applied), 0
	if p.bounded() {
		h.state.Front = p.offsets.lookedAhead
	}
	state := h.state
	state.Digest = k.shard.declared.Digest(closed, h.state.Settled)
	return checkpoint.SectionSpans, state.Encode()
}
