package engine

import (
	"errors"
	"math"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
)

// This file takes in the spans that the topic of window.from declares, and checks that no record was applied
// without one of them.

// ErrLookBack ends a membership that has passed records of a span before it knew the span.
var ErrLookBack = errors.New("a span was declared after its records had been read: joining again to read them once more; if this is frequent, raise window.wait")

// maxSpans bounds the spans that are known and not written.
const maxSpans = 5_000_000

// declaredSpans is what a size knows of spans. Its shards share it.
type declaredSpans struct {
	*spans.Ledger    // nil: nothing is assigned yet, or windows are of another kind
	horizon          int64
	committedThrough int64 // the least committed-through of the shards
	entries          []spans.Entry
	spansOver        []*stream.Span // memory
}

// takeSpans applies what has come from the topic of spans, after the events of the same poll.
func (z *Size) takeSpans(news spans.News) error {
	d := &z.declared
	old := d.Ledger
	if news.Ledger != nil {
		d.Ledger = news.Ledger
	} else if old == nil || len(news.Declared) == 0 && news.Mark == 0 {
		return nil
	}
	least, most := z.committedThroughRange()
	for _, t := range z.shards {
		if news.Ledger != nil && !t.gate.agrees(old) {
			return ErrLookBack
		}
	}
	added := d.Take(news, z.now, most)
	d.horizon, d.entries = d.Horizon(), append(d.entries, d.Entries()...)
	for _, t := range z.shards {
		if t.changed = true; t.gate.hasPassed(added) {
			return ErrLookBack
		}
	}
	d.committedThrough = least
	if d.Forget(least); d.Len() > maxSpans {
		return stream.Stopf("more than %d spans wait for their records: start with --start at a later time, and compute older spans with aggrun backfill", maxSpans)
	}
	return nil
}

// committedThroughRange returns the least committed-through of the shards, and the largest that is the end of a span.
func (z *Size) committedThroughRange() (least, most int64) {
	least, most = math.MaxInt64, stream.None
	for _, t := range z.shards {
		least = min(least, t.committedThrough)
		if t.committedThrough > t.skippedThrough() {
			most = max(most, t.committedThrough)
		}
	}
	return least, most
}

// SpanEntries returns what has become of the records of the topic of spans since the last call.
func SpanEntries(w *Worker) (all []spans.Entry) {
	d := &w.firstSize().declared
	all, d.entries = d.entries, nil
	return all
}

// agrees reports whether a new ledger has the spans by which records were applied so far, and no others
// there. Two readers of the topic may differ in a span that has just been declared.
func (g *gate) agrees(old *spans.Ledger) bool {
	g.shard.resetClosedThrough()
	for _, h := range g.holds {
		if !h.digestIsStored {
			h.digestThrough = g.shard.committedThrough
			h.state.Digest = old.Digest(h.digestThrough, h.state.Settled)
		}
		if h.digestIsStored = false; h.state.Digest != g.shard.declared.Digest(h.digestThrough, h.state.Settled) {
			return false
		}
	}
	return true
}

// hasPassed reports whether records were applied that one of these new spans may hold.
func (g *gate) hasPassed(added []*stream.Span) bool {
	first := int64(math.MaxInt64)
	for _, span := range added {
		if span.End > g.shard.committedThrough {
			first = min(first, span.Start)
		}
	}
	for _, h := range g.holds {
		if first < h.state.Settled {
			return true
		}
	}
	return false
}
