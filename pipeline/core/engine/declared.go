package engine

import (
	"errors"
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

// This file takes in the spans that the topic of window.from declares, and checks that no record was applied before
// one of its spans was known.
//
// A span is a window whose start and end come from a record of that topic, and the ledger has the spans that are known.
// The gate (gate.go) applies a source record only if its event time is before the horizon, up to which all spans should
// be known by now. But a declaration can be held up on its way to Kafka. To notice that, the gate keeps the time
// Settled for each partition, which is after the times of all records that it has applied.
//
// For example, records up to the time 28 are applied, so Settled is 29. If the span [25, 35) now arrives, it has missed
// those from 25 to 28. ErrLookBack then ends the membership, which is the worker's stay in the consumer group, and the
// next one reads the records again. A span [29, 35) would have missed nothing.
//
// A shard is the set of partitions whose records are aggregated together. Its spans are final if they end by the event
// time committed-through. The gate of a shard has a hold for each partition, whose state has Settled and is stored with
// the partition's commit.

// ErrLookBack ends a membership that has applied records of a span before it knew the span.
var ErrLookBack = errors.New("a span was declared after its records had been read, so they have to be read again. If " +
	"this happens often, raise window.wait")

// maxSpans limits the spans in the ledger, which are mostly those that are known and not written yet.
const maxSpans = 5_000_000

// declaredSpans is what one window size knows about spans. All its shards share it.
type declaredSpans struct {
	// Ledger is nil until partitions are assigned, and always with other kinds of windows.
	*spans.Ledger
	// horizon is the ledger's Horizon, as of the last time that it took news.
	horizon int64
	// committedThrough is the least committed-through of the shards, as of the same time, and None before that.
	committedThrough int64
	// entries has the outcomes of the declarations that SpanEntries has not returned yet.
	entries []spans.Entry
	// spansOver is reused memory for spanKind.stretchAt.
	spansOver []*stream.Span
}

// takeSpans applies what a poll has brought from the topic of spans. The poll's changes of the assignment must have
// been applied before. Whenever partitions are assigned, the news has a new ledger, which replaces the old one.
func (size *Size) takeSpans(news spans.News) error {
	declared := &size.declared
	oldLedger := declared.Ledger
	hasNewLedger := news.Ledger != nil
	// A mark says that the topic has been read to its end, which moves the horizon even without a new span.
	hasNews := len(news.Declared) > 0 || news.Mark != 0
	if hasNewLedger {
		declared.Ledger = news.Ledger
	} else if oldLedger == nil || !hasNews {
		return nil
	}

	leastCommitted, lastWrittenEnd := size.committedThroughRange()
	if hasNewLedger {
		for _, s := range size.shards {
			ledgersAgree := s.gate.adoptLedger(oldLedger) // This also sets closed-through back.
			if !ledgersAgree {
				return ErrLookBack
			}
		}
	}
	// Take gives each declaration an outcome, its entry. It reports those that end by lastWrittenEnd as too late, since
	// spans are written in the order of their ends.
	added := declared.Take(news, size.now, lastWrittenEnd)
	declared.horizon = declared.Horizon()
	declared.entries = append(declared.entries, declared.Entries()...)
	for _, s := range size.shards {
		s.changed = true // The horizon may now let more spans close.
		if s.gate.hasPassed(added) {
			return ErrLookBack
		}
	}

	declared.committedThrough = leastCommitted
	// Forget drops the spans that end more than window.wait before this time. Later ones are kept to tell a repeated
	// declaration from a late one.
	declared.Forget(leastCommitted)
	if declared.Len() > maxSpans {
		return stream.Stopf("more than %d spans are waiting for their records. Choose a later time with --start, and "+
			"compute the older spans with the backfill command", maxSpans)
	}
	return nil
}

// committedThroughRange returns the least committed-through of the shards, or math.MaxInt64 if there is no shard. It
// also returns the end of the latest span that any of them has written, or None.
func (size *Size) committedThroughRange() (least, lastWrittenEnd int64) {
	least = math.MaxInt64
	lastWrittenEnd = stream.None
	for _, s := range size.shards {
		least = min(least, s.committedThrough)
		// A shard skips the spans that began before reading did. Until it has written one, its committed-through is
		// only the time up to which they are skipped, and not the end of a span.
		if s.committedThrough > s.skippedThrough() {
			lastWrittenEnd = max(lastWrittenEnd, s.committedThrough)
		}
	}
	return least, lastWrittenEnd
}

// SpanEntries returns the outcomes of the records that have come from the topic of spans since the last call. The
// worker's owner counts them, and warns of the spans that are lost.
func (w *Worker) SpanEntries() []spans.Entry {
	declared := &w.firstSize().declared
	entries := declared.entries
	declared.entries = nil
	return entries
}

// adoptLedger is called when a new ledger has replaced oldLedger. It reports whether the new one has exactly the open
// spans by which the shard's records have been applied so far. That is not certain, because two readers of the topic
// may differ in a span that has just been declared.
//
// The spans are compared by their digest, a checksum of those that are open and begin before Settled. A partition that
// has just been assigned has that digest from its last commit. For the others it is computed from oldLedger. oldLedger
// is nil at the first assignment, when all partitions are new.
func (g *gate) adoptLedger(oldLedger *spans.Ledger) (agrees bool) {
	g.shard.resetClosedThrough() // The spans that wait for a commit were closed by the horizon of the old ledger.
	for _, h := range g.holds {
		if !h.digestIsStored {
			h.digestThrough = g.shard.committedThrough
			h.state.Digest = oldLedger.Digest(h.digestThrough, h.state.Settled)
		}
		h.digestIsStored = false
		if h.state.Digest != g.shard.declared.Digest(h.digestThrough, h.state.Settled) {
			return false
		}
	}
	return true
}

// hasPassed reports whether records have been applied that may belong to one of the spans that were just added. A span
// that ends by committed-through does not count, since the shard can no longer write it.
func (g *gate) hasPassed(added []*stream.Span) bool {
	earliestStart := int64(math.MaxInt64)
	for _, span := range added {
		if span.End > g.shard.committedThrough {
			earliestStart = min(earliestStart, span.Start)
		}
	}
	for _, h := range g.holds {
		if earliestStart < h.state.Settled {
			return true
		}
	}
	return false
}
