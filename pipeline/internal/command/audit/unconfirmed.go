package audit

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stages"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the windows of a later stage whose inputs the audit has not confirmed.
//
// Say that somebody has backfilled the hours with a wrong formula. The stored day is still right, but differs from its inputs.
// If the hours are audited too, their repair needs a review, and so does that of the day. If they are not selected, or their
// source has expired, nothing else shows that the day's backfill would do harm.

func addPeriod(to *warned.Ranges, period engine.Gap) {
	to.Add(warned.Range{Warning: anyWarning, From: period.From, To: period.To}, 0)
}

// noteLostWindows notes the windows whose source some shard of a sink has lost, even if other shards still have theirs.
func (s *size) noteLostWindows(k *sink) {
	if start := s.dry.FirstCompleteSession(k.target.Sink); start != stream.None { // It may be before the range.
		addPeriod(&k.unconfirmed, engine.Gap{From: start - 1, To: start})
	}
	lost := s.dry.Lost(k.target.Sink)
	if lost == (engine.Gap{}) {
		return
	}
	if s.plan.Spec.Window.Kind() == spec.KindClock { // A hopping window that ends later is complete.
		lost.To = s.plan.FirstOpenPane(lost.To)
	}
	if lost.From < lost.To {
		addPeriod(&k.unconfirmed, lost)
	}
}

// noteCarriedInputs is for counters, gauges and window.empty over results. They continue from inputs before their window,
// and even before the range, which no audit has confirmed.
func (s *size) noteCarriedInputs() {
	if !s.plan.Carries || !s.dry.ReadsResults() {
		return
	}
	for _, k := range s.sinks {
		addPeriod(&k.unconfirmed, s.requested())
	}
}

// assessInputs takes over what the audit of an earlier stage could not confirm.
func (s *size) assessInputs(link stages.Link, earlier *asInput) {
	k := s.sinks[s.plan.Sink(link.Topic)]
	requested := s.requested()
	unconfirmed := slices.Clone(earlier.unconfirmed)
	if earlier.computableFrom > requested.From {
		addPeriod(&unconfirmed, engine.Gap{From: requested.From, To: min(earlier.computableFrom, requested.To)})
	}
	for _, period := range unconfirmed {
		times := timesOfInputsIn(link, engine.Gap{From: period.From, To: period.To})
		k.needed.addRisk(hasUnauditedInputs, times, "")
		addPeriod(&k.unconfirmedInputs, times)
		addPeriod(&k.unconfirmed, times)
	}
	if !earlier.hasOtherWriter {
		s.auditedInputs[link.Topic] = s.timesOfAuditedInputs(link)
	}
}

// timesOfAuditedInputs returns the part of the range in which all inputs from an earlier stage have been audited. That
// audit leaves out the windows that straddle a bound, unless they are sessions.
func (s *size) timesOfAuditedInputs(link stages.Link) engine.Gap {
	requested := s.requested()
	if link.Writer.Spec.Window.Kind() == spec.KindSessions {
		return requested
	}
	atStart := timesOfInputsIn(link, engine.Gap{From: requested.From, To: requested.From})
	atEnd := timesOfInputsIn(link, engine.Gap{From: requested.To, To: requested.To})
	return engine.Gap{From: atStart.To, To: atEnd.From}
}

// timesOfInputsIn is timesOfInput for all windows that an earlier stage can have in a period, or in a part of it.
func timesOfInputsIn(link stages.Link, period engine.Gap) engine.Gap {
	writer := planner.Open(link.Writer)
	times := engine.Gap{From: writer.EarliestOpenStart(period.From), To: writer.EndOfLastStartedBefore(period.To) + writer.Reach}
	return withEndIfItCounts(link, times)
}

// assessInputsOf is for a result of a closed window. Its inputs may lie outside the range, or come from a stage that is not
// loaded. That matters only if some have been rewritten.
func (s *size) assessInputsOf(c *comparison) {
	deciding := s.timesThatDecide(c.Result)
	if s.hasUnauditedRewrite(c.Sink, deciding) || c.sink.unconfirmedInputs.Overlap(anyWarning, deciding.From, deciding.To) {
		s.addRisk(c.Result, hasUnauditedInputs, "")
		addPeriod(&c.sink.unconfirmed, s.timesIn(c.Result))
	}
}

// hasUnauditedRewrite reports whether an input of a sink was rewritten at some event times that the audit of its stage has
// not covered.
func (s *size) hasUnauditedRewrite(sink string, times engine.Gap) bool {
	for topic := range s.dry.RewrittenTopics() {
		audited := s.auditedInputs[topic]
		before := engine.Gap{From: times.From, To: min(times.To, audited.From)}
		after := engine.Gap{From: max(times.From, audited.To), To: times.To}
		if (s.dry.HasRewrittenInputs(topic, before) || s.dry.HasRewrittenInputs(topic, after)) && s.plan.Sink(topic) == sink {
			return true
		}
	}
	return false
}

// timesThatDecide returns the event times at which another input would change a result. A session would take one within its
// gap. If it begins where max may have split it off, it also depends on how long the part before it has lasted.
func (s *size) timesThatDecide(r *stream.Result) engine.Gap {
	times := s.timesIn(r)
	window := s.plan.Spec.Window
	if window.Kind() != spec.KindSessions {
		return times
	}
	gap := int64(window.Session)
	if mayBeSplitOff := r.Start%int64(window.Max) <= gap; mayBeSplitOff {
		times.From -= s.plan.Reach
	}
	return engine.Gap{From: times.From - gap, To: times.To + gap}
}
