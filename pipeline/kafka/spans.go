package kafka

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file counts the records of the window.from topic, each of which declares a span, and warns about spans that get
// no result.

// spanAccount counts the records of the window.from topic in one run, by outcome.
type spanAccount struct {
	next      map[int32]int64 // the first uncounted offset of each partition; each assignment reads earlier ones again
	byOutcome [spans.NumOutcomes]status.Spans
	missed    engine.Gap // covers the spans that were declared too late to be written
}

// spanCounts counts the same records for the status, across all runs. A new run reads some of them again and reports what
// its spec makes of them, but each is counted only under its first outcome.
type spanCounts struct {
	next    map[stream.Partition]int64 // the first uncounted offset
	records [spans.NumOutcomes]int64
}

func (c *spanCounts) add(topic string, e spans.Entry) {
	if c.next == nil {
		c.next = map[stream.Partition]int64{}
	}
	id := stream.Partition{Topic: topic, ID: e.Partition}
	if e.Offset >= c.next[id] {
		c.next[id] = e.Offset + 1
		c.records[e.Fate]++
	}
}

// accountSpans counts the records of the window.from topic that the worker has processed since the last call.
func (r *run) accountSpans(w *engine.Worker) {
	if r.plan.Spec.Window.Spans == nil {
		return
	}
	a := &r.spans
	if a.next == nil {
		a.next = map[int32]int64{}
	}
	entries := slices.DeleteFunc(engine.SpanEntries(w), func(e spans.Entry) bool { return e.Offset < a.next[e.Partition] })
	var lost []finding.Finding
	for _, e := range entries {
		a.next[e.Partition] = e.Offset + 1
		a.byOutcome[e.Fate].Records++
		r.watch.spans.add(r.plan.Spec.Window.Spans.Topic(), e)
		if e.Fate.Lost() {
			lost = append(lost, r.loseSpan(e))
		}
	}
	r.problems.Observe(lost...)
	for outcome := range spans.NumOutcomes {
		a.byOutcome[outcome].Fate = outcome.String()
	}
	r.watch.update(func(is *status.Pipeline) {
		if len(entries) > 0 || is.Spans == nil {
			is.Spans = slices.Clone(a.byOutcome[:])
			for outcome, n := range r.watch.spans.records {
				is.Spans[outcome].Records = n
			}
		}
	})
}

// namedSpans is how many lost spans with the same outcome are sure to get their own line in the log.
const namedSpans = 20

// loseSpan notes a span that gets no result, and returns its finding.
func (r *run) loseSpan(e spans.Entry) finding.Finding {
	a := &r.spans
	before := a.byOutcome[e.Fate]
	lost := status.ExplainSpan(e)
	lost.Records = before.Records
	lost.Last = time.Now()
	a.byOutcome[e.Fate] = lost
	topic := r.plan.Spec.Window.Spans.Topic()
	f := finding.Problem(finding.SpansLost, "Some %s. One of them was declared in topic %s: %s",
		lost.What, topic, words.Stop(lost.Example)).
		Titled("Some "+lost.What).On(topic).Keyed(e.Partition, e.Offset).
		With("spans", lost.Records, "topic", topic, "last", lost.Example).Do("%s", lost.Advice)
	if e.Fate == spans.Closed {
		a.missed = a.missed.With(engine.Gap{From: e.Span.Start, To: e.Span.End})
		f = f.RunForAll(r.work.Commands.Backfill(cluster.Moment(a.missed.From), cluster.Moment(a.missed.To), "--only-missing"))
	}
	if lost.Records <= namedSpans {
		f = f.Itemize()
	}
	return f
}
