package audit

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stages"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the windows of a later stage whose inputs the audit has not confirmed.
//
// Say that somebody has backfilled the hours with a wrong formula. The stored day is still right, but differs from its inputs.
// If the hours are audited too, their repair needs a review, and so does that of the day. If they are not selected, or their
// source has expired, nothing else shows that the day's backfill would do harm.

func (in *asInput) addUnconfirmed(period engine.Gap) {
	in.unconfirmed.Add(warned.Range{Warning: anyWarning, From: period.From, To: max(period.To, period.From+1)}, 0)
}

// distrustInputs notes that the inputs of a period are not confirmed, and so neither are the windows that have them.
func (s *size) distrustInputs(k *sink, period engine.Gap) {
	s.needed.addRisk(hasUnauditedInputs, period, "")
	k.addUnconfirmed(period.With(engine.Gap{From: s.plan.Pane(period.From), To: s.plan.Ceil(period.To)}))
}

// assessInputs takes over what the audit of an earlier stage could not confirm.
func (s *size) assessInputs(link stages.Link, earlier *asInput) {
	k := s.sinks[s.plan.Sink(link.Topic)]
	requested := s.requested()
	if earlier.computableFrom > requested.From {
		s.distrustInputs(k, engine.Gap{From: requested.From, To: earlier.computableFrom})
	}
	for _, period := range earlier.unconfirmed {
		s.distrustInputs(k, engine.Gap{From: period.From, To: period.To})
	}
	if writer := planner.Open(link.Writer); writer.Spec.Window.Kind() == spec.KindClock { // Straddling windows are not audited.
		requested = engine.Gap{From: writer.EndOfLastStartedBefore(requested.From), To: writer.FirstOpenPane(requested.To)}
	}
	s.auditedInputs[link.Topic] = requested
}

// assessReplacedInputs is for a result of a closed window. Its inputs may lie outside the range, or come from a stage that is
// not loaded. That matters only if some have been replaced.
func (s *size) assessReplacedInputs(c *comparison) {
	mayBeUnaudited := func(topic *preflight.Topic) bool {
		audited := s.auditedInputs[topic.Name]
		return topic.Sink == c.Sink && (c.Start < audited.From || c.End > audited.To)
	}
	if s.dry.HasReplacedInputs(c.Result) && slices.ContainsFunc(s.source.Topics, mayBeUnaudited) {
		s.distrustInputs(c.sink, engine.Gap{From: c.Start, To: max(c.End, c.Start+1)})
	}
}
