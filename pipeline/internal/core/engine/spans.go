package engine

import (
	"errors"
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
)

// This file has the kind of windows that another topic declares. spanhold.go decides when a record is
// applied, and spanplace.go applies it. The committed C is always the end of a span, so a span whose record
// was held up is late only if a later one is written.

// ErrLookBack ends a session that has passed records of a span before it knew the span.
var ErrLookBack = errors.New("a span was declared after its records had been read: joining again to read them once more; if this is frequent, raise window.wait")

// mostSpans bounds the spans that are known and not written.
const mostSpans = 5_000_000

// declared is what a worker knows of spans. Its shards share it.
type declared struct {
	*spans.Ledger // nil: nothing is assigned yet, or windows are of another kind
	horizon       int64
	decided       int64 // the least C of the shards
	closeOpen     bool
	entries       []spans.Entry
	over          []*stream.Span // memory
}

// spanKind is the kind of one shard.
type spanKind struct {
	clock
	holds map[*partition]*hold
}

func newSpanKind(s *shard) kind { return &spanKind{clock{s}, map[*partition]*hold{}} }

// takeSpans applies what has come from the topic of spans, after the events of the same poll.
func (w *Worker) takeSpans(news spans.News) error {
	d := &w.scratch.declared
	old := d.Ledger
	if news.Ledger != nil {
		d.Ledger = news.Ledger
	} else if old == nil || len(news.Declared) == 0 && news.Mark == 0 {
		return nil
	}
	least, most := w.spansDecided()
	for _, t := range w.sorted {
		if news.Ledger != nil && !t.kind.(*spanKind).agrees(old) {
			return ErrLookBack
		}
	}
	added := d.Take(news, w.now, most)
	d.horizon, d.entries = d.Horizon(), append(d.entries, d.Entries()...)
	for _, t := range w.sorted {
		if t.changed = true; t.kind.(*spanKind).passed(added) {
			return ErrLookBack
		}
	}
	d.decided = least
	if d.Forget(least); d.Len() > mostSpans {
		return stream.Stopf("more than %d spans wait for their records: start with --start at a later time, and compute older spans with aggrun backfill", mostSpans)
	}
	return nil
}

// spansDecided returns the least C of the shards, and the largest that is the end of a span.
func (w *Worker) spansDecided() (least, most int64) {
	least, most = math.MaxInt64, stream.None
	for _, t := range w.sorted {
		least = min(least, t.committedThrough)
		if t.committedThrough > t.skippedThrough() {
			most = max(most, t.committedThrough)
		}
	}
	return least, most
}

// SpanEntries returns what has become of the records of the topic of spans since the last call.
func SpanEntries(w *Worker) (all []spans.Entry) {
	d := &w.scratch.declared
	all, d.entries = d.entries, nil
	return all
}

func (k *spanKind) known() *declared { return &k.s.scratch.declared }

// agrees reports whether a new ledger has the spans by which records were applied so far, and no others
// there. Two readers of the topic may differ in a span that has just been declared.
func (k *spanKind) agrees(old *spans.Ledger) bool {
	k.s.discardUncommitted()
	for _, h := range k.holds {
		if !h.restored {
			h.closed = k.s.committedThrough
			h.Digest = old.Digest(h.closed, h.Settled)
		}
		if h.restored = false; h.Digest != k.known().Digest(h.closed, h.Settled) {
			return false
		}
	}
	return true
}

// passed reports whether records were applied that one of these new spans may hold.
func (k *spanKind) passed(added []*stream.Span) bool {
	first := int64(math.MaxInt64)
	for _, span := range added {
		if span.End > k.s.committedThrough {
			first = min(first, span.Start)
		}
	}
	for _, h := range k.holds {
		if first < h.Settled {
			return true
		}
	}
	return false
}

// horizon is the time before which the records of a partition can be applied. With --close-open, no more
// spans are waited for.
func (k *spanKind) horizon(p *partition) int64 {
	if k.known().closeOpen && p.stopAt != stream.None {
		return math.MaxInt64
	}
	return k.known().horizon
}

// whole is the time from which the shard has all records. A span that begins before it is skipped.
func (k *spanKind) whole() int64 {
	whole := int64(stream.None)
	for _, h := range k.holds {
		whole = max(whole, h.Whole)
	}
	return whole
}

// closable keeps C before spans that are not known, and before records that wait or are counted and not read again.
func (k *spanKind) closable() int64 {
	limit := int64(math.MaxInt64)
	for p, h := range k.holds {
		if p.reached() < h.owed {
			return stream.None
		}
		limit = min(limit, k.horizon(p), h.waiting, h.again)
	}
	return limit
}

func (k *spanKind) committable() int64 { return k.known().LastEnd(k.s.closedThrough) }

func (k *spanKind) closed() []*stream.Span {
	return k.known().Ending(k.s.committedThrough, k.s.closedThrough)
}

func (k *spanKind) waiting() (results, states int) {
	if results, states = k.clock.waiting(); k.s.plan.Spec.Window.Empty {
		results = max(results, len(k.closed()))
	}
	return results, states
}

func (k *spanKind) emit(e windows.Emission, most int) ([]stream.Result, int64, bool) {
	s, whole := k.s, k.whole()
	empty := func(span *stream.Span) bool { return s.plan.Spec.Window.Empty && span.Start >= whole }
	results, through, all := s.store.EmitSpans(s.panes, e, k.closed(), empty, most)
	return results, max(through, s.committedThrough), all
}

// lastEnd lets silence close spans without records, too, if they have results. A partition that never had a
// record is idle at once, so its silence does not count. A span that ends after the start of --until-end may still get records.
func (k *spanKind) lastEnd(p *partition) int64 {
	if !k.s.plan.Spec.Window.Empty || p.largest == stream.None && p.stopAt == stream.None {
		return k.clock.lastEnd(p)
	}
	if end := max(k.known().LastEnd(k.holds[p].began), k.clock.lastEnd(p)); end > k.s.committedThrough {
		return end
	}
	return stream.None
}

func (k *spanKind) restore(p *partition, pos checkpoint.Position) {
	h := &hold{
		State: pos.Checkpoint.Spans(), restored: true, closed: pos.Checkpoint.Closed,
		next: p.applied, waiting: math.MaxInt64, wake: math.MaxInt64, again: math.MaxInt64, began: math.MaxInt64,
	}
	if pos.Stop != stream.None {
		h.began = pos.End.Asked
	}
	for _, run := range h.Early {
		h.owed = max(h.owed, run.Offset)
	}
	k.holds[p] = h
}

func (k *spanKind) drop(p *partition) {
	delete(k.holds, p)
	k.clock.drop(p)
}

func (k *spanKind) section(p *partition, closed int64) (checkpoint.Section, string) {
	h := k.holds[p]
	h.Early, h.Front = h.Early.From(p.applied), 0
	if p.stopAt != stream.None {
		h.Front = p.front
	}
	state := h.State
	state.Digest = k.known().Digest(closed, h.Settled)
	return checkpoint.SectionSpans, state.Encode()
}
