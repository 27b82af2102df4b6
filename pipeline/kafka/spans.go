package kafka

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file counts the records of the window.from topic, each of which declares a span, and warns about spans that get
// no result.

// spanAccount counts the records of the window.from topic in this process, by outcome.
type spanAccount struct {
	next      map[int32]int64 // the first uncounted offset of each partition; each assignment reads earlier ones again
	byOutcome [spans.NumOutcomes]status.Spans
	warned    [spans.NumOutcomes]struct {
		at    time.Time
		count int64
	}
}

// namedSpans is how many lost spans with the same outcome are logged individually. After that, they are summed up in
// one line per minute.
const namedSpans = 20

// accountSpans counts the records of the window.from topic that the worker has processed since the last call. last is
// set when a membership ends, to log the remaining warnings without waiting for the next minute.
func (r *run) accountSpans(w *engine.Worker, last bool) {
	if r.plan.Spec.Window.Spans == nil {
		return
	}
	a, entries := &r.spans, engine.SpanEntries(w)
	entries = slices.DeleteFunc(entries, func(e spans.Entry) bool { return e.Offset < a.next[e.Partition] })
	for _, e := range entries {
		of := &a.byOutcome[e.Fate]
		if e.Fate.Lost() {
			explained := status.ExplainSpan(e)
			explained.Records, explained.Last = of.Records, time.Now()
			*of = explained
		}
		if of.Records++; e.Fate.Lost() && of.Records <= namedSpans {
			r.warnOfSpans(e.Fate)
		}
		if a.next == nil {
			a.next = map[int32]int64{}
		}
		a.next[e.Partition] = e.Offset + 1
	}
	for outcome := range spans.NumOutcomes {
		a.byOutcome[outcome].Fate = outcome.String()
		if warned := a.warned[outcome]; outcome.Lost() && a.byOutcome[outcome].Records > warned.count && (last || time.Since(warned.at) >= cluster.WarnEvery) {
			r.warnOfSpans(outcome)
		}
	}
	r.watch.update(func(is *status.Pipeline) {
		if len(entries) > 0 || is.Spans == nil {
			is.Spans = slices.Clone(a.byOutcome[:])
		}
	})
}

func (r *run) warnOfSpans(outcome spans.Outcome) {
	of, warned := &r.spans.byOutcome[outcome], &r.spans.warned[outcome]
	r.log.Warn(of.What, "spans", of.Records-warned.count, "topic", r.plan.Spec.Window.Spans.Topic(), "last", of.Example, "advice", of.Advice)
	warned.at, warned.count = time.Now(), of.Records
}
