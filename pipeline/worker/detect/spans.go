package detect

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file counts the records of the window.from topic, each of which declares a span, and warns about spans that get
// no result.

// Spans counts the records of the window.from topic in one run, by outcome.
type Spans struct {
	topic     string
	commands  advice.Commands
	next      map[int32]int64 // the first uncounted offset of each partition; each assignment reads earlier ones again
	byOutcome [spans.NumOutcomes]status.Spans
	missed    engine.Gap // covers the spans that were declared too late to be written
}

// NewSpans returns the detector for a run whose spans are declared in topic.
func NewSpans(topic string, commands advice.Commands) *Spans {
	return &Spans{topic: topic, commands: commands, next: map[int32]int64{}}
}

// Check takes the records that the worker has processed since the last call. It returns those that this run has not
// counted before, and a finding for each of their spans that gets no result.
func (s *Spans) Check(entries []spans.Entry, now time.Time) (fresh []spans.Entry, lost []finding.Finding) {
	fresh = slices.DeleteFunc(entries, func(e spans.Entry) bool { return e.Offset < s.next[e.Partition] })
	for _, e := range fresh {
		s.next[e.Partition] = e.Offset + 1
		s.byOutcome[e.Outcome].Records++
		if e.Outcome.Lost() {
			lost = append(lost, s.lose(e, now))
		}
	}
	for outcome := range spans.NumOutcomes {
		s.byOutcome[outcome].Fate = outcome.String()
	}
	return fresh, lost
}

// Outcomes returns the account of this run, indexed by outcome. It is valid until the next Check.
func (s *Spans) Outcomes() []status.Spans { return s.byOutcome[:] }

// namedSpans is how many lost spans with the same outcome are sure to get their own line in the log.
const namedSpans = 20

// lose notes a span that gets no result, and returns its finding.
func (s *Spans) lose(e spans.Entry, now time.Time) finding.Finding {
	before := s.byOutcome[e.Outcome]
	lost := status.ExplainSpan(e)
	lost.Records = before.Records
	lost.Last = now
	s.byOutcome[e.Outcome] = lost
	topic := s.topic
	f := finding.Problem(finding.SpansLost, "Some %s. One of them was declared in topic %s: %s",
		lost.What, topic, words.Stop(lost.Example)).
		Titled("Some "+lost.What).On(topic).Keyed(e.Partition, e.Offset).
		With("spans", lost.Records, "topic", topic, "last", lost.Example).Do("%s", lost.Advice)
	if e.Outcome == spans.Closed {
		s.missed = s.missed.With(engine.Gap{From: e.Span.Start, To: e.Span.End})
		f = f.RunForAll(s.commands.Backfill(cluster.Moment(s.missed.From), cluster.Moment(s.missed.To), "--only-missing"))
	}
	if lost.Records <= namedSpans {
		f = f.Itemize()
	}
	return f
}
