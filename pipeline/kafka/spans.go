package kafka

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file counts the records of the topic that declares windows, and warns of spans without a result.

// spanAccount is what has become of these records in this process.
type spanAccount struct {
	next   map[int32]int64 // by partition: earlier offsets are counted, and are read again after each assignment
	byFate [spans.Fates]status.Spans
	warned [spans.Fates]struct {
		at    time.Time
		count int64
	}
}

// namedSpans is how many spans of one fate the log names one by one. After that, it has a line a minute.
const namedSpans = 20

// accountSpans takes the records that a worker has judged since the last call. At the end of a run, last is set.
func (r *run) accountSpans(w *engine.Worker, last bool) {
	if r.plan.Spec.Window.Spans == nil {
		return
	}
	a, entries := &r.spans, engine.SpanEntries(w)
	entries = slices.DeleteFunc(entries, func(e spans.Entry) bool { return e.Offset < a.next[e.Partition] })
	for _, e := range entries {
		of := &a.byFate[e.Fate]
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
	for fate := range spans.Fates {
		a.byFate[fate].Fate = fate.String()
		if warned := a.warned[fate]; fate.Lost() && a.byFate[fate].Records > warned.count && (last || time.Since(warned.at) >= cluster.WarnEvery) {
			r.warnOfSpans(fate)
		}
	}
	r.watch.update(func(is *status.Pipeline) {
		if len(entries) > 0 || is.Spans == nil {
			is.Spans = slices.Clone(a.byFate[:])
		}
	})
}

func (r *run) warnOfSpans(fate spans.Fate) {
	of, warned := &r.spans.byFate[fate], &r.spans.warned[fate]
	r.log.Warn(of.What, "spans", of.Records-warned.count, "topic", r.plan.Spec.Window.Spans.Topic(), "last", of.Example, "advice", of.Advice)
	warned.at, warned.count = time.Now(), of.Records
}
