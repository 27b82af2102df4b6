package audit

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stages"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
)

// This file finds the windows of a later stage whose inputs the audit has not confirmed.
//
// Say that somebody has backfilled the hours with a wrong formula. The stored day is still right, but differs from its inputs.
// If the hours are audited too, their repair needs a review, and so does that of the day. If they are not selected, or their
// source has expired, nothing else shows that the day's backfill would do harm.

func addPeriod(to *warned.Ranges, period engine.Gap) {
	to.Add(warned.Range{Warning: anyWarning, From: period.From, To: period.To}, 0)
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
		times := s.timesOfInputsIn(link, engine.Gap{From: period.From, To: period.To})
		s.needed.addRisk(hasUnauditedInputs, times, "")
		addPeriod(&k.unconfirmedInputs, times)
		addPeriod(&k.unconfirmed, times)
	}
	if !earlier.hasOtherWriter { // The windows that straddle a bound are not audited.
		atStart := s.timesOfInputsIn(link, engine.Gap{From: requested.From, To: requested.From})
		atEnd := s.timesOfInputsIn(link, engine.Gap{From: requested.To, To: requested.To})
		s.auditedInputs[link.Topic] = engine.Gap{From: atStart.To, To: atEnd.From}
	}
}

// timesOfInputsIn is timesOfInput for all windows that an earlier stage can have in a period, or in a part of it.
func (s *size) timesOfInputsIn(link stages.Link, period engine.Gap) engine.Gap {
	writer := planner.Open(link.Writer)
	times := engine.Gap{From: writer.EarliestOpenStart(period.From), To: writer.EndOfLastStartedBefore(period.To) + writer.Reach}
	if s.hasTimeField(link.Topic) {
		times.To++
	}
	return times
}

// assessInputsOf is for a result of a closed window. Its inputs may lie outside the range, or come from a stage that is not
// loaded. That matters only if some have been replaced.
func (s *size) assessInputsOf(c *comparison) {
	times := s.timesIn(c.Result)
	mayBeUnaudited := func(topic *preflight.Topic) bool {
		audited := s.auditedInputs[topic.Name]
		return topic.Sink == c.Sink && (times.From < audited.From || times.To > audited.To)
	}
	hasUnauditedReplacement := s.dry.HasReplacedInputs(c.Result) && slices.ContainsFunc(s.source.Topics, mayBeUnaudited)
	if hasUnauditedReplacement || c.sink.unconfirmedInputs.Overlap(anyWarning, times.From, times.To) {
		s.addRisk(c.Result, hasUnauditedInputs, "")
		addPeriod(&c.sink.unconfirmed, times)
	}
}
