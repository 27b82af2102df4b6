package audit

import (
	"cmp"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file says which results an audit has confirmed by their own source, and which inputs it has merely trusted.
//
// Say that somebody has backfilled the hours with a wrong formula. The stored day is still right, but differs from its inputs.
// If the hours are not loaded, not selected or have lost their source, nothing shows that the day's backfill would do harm.

func addPeriod(to *warned.Ranges, period engine.Gap) { to.Add(rangeOf(period), 0) }

func rangeOf(period engine.Gap) warned.Range {
	return warned.Range{Warning: anyWarning, From: period.From, To: period.To}
}

// confirm is called for each sink once all its results have been compared.
func (s *size) confirm(k *sink) {
	addPeriod(&k.unchecked, s.dry.Lost(k.target.Sink))
	if start := s.dry.FirstCompleteSession(k.target.Sink); start != stream.None { // An earlier one may reach into the range.
		addPeriod(&k.unchecked, engine.Gap{From: s.times.From, To: start + s.plan.Reach})
	}
	k.confirmed = rangeOf(s.times).Without(k.unchecked)
}

// unconfirmedIn returns the parts of a period whose results may be wrong although they are not among wrongWindows. in is nil
// for a sink that has not been audited.
func (in *asInput) unconfirmedIn(period engine.Gap) warned.Ranges {
	if in == nil {
		return warned.Ranges{rangeOf(period)}
	}
	return rangeOf(period).Without(in.confirmed)
}

// assessInputs adds the risks of the results that have been read from stages which are not loaded, and lists all trusted inputs.
func (s *size) assessInputs() {
	if declared := s.plan.Spans; declared != nil {
		for _, writer := range stages.ResultWriters(declared.Topic, s.loaded) {
			s.listTrusted(declared.Topic, s.audited[sinkOfSize{writer, declared.Topic}], false)
		}
	}
	for _, topic := range s.dry.ResultTopics() {
		k := s.sinks[s.plan.Sink(topic)]
		hasTimeField := stages.HasTimeField(s.plan, topic)
		links := slices.DeleteFunc(s.chains.inputsOf(k.ofSize), func(l link) bool { return l.Topic != topic })
		isShared := len(links) == 1 && s.audited[links[0].from] != nil && s.audited[links[0].from].hasOtherWriter
		if knowsWriters := len(links) > 0 && !isShared; knowsWriters {
			for _, l := range links {
				s.listTrusted(topic, s.audited[l.from], hasTimeField)
			}
			continue
		}
		s.listTrusted(topic, nil, hasTimeField)
		if !stages.ReadsPlainly(s.plan, topic) {
			k.needed.addRisk(readsUnknownStage, s.times, topic)
		}
		for _, eventTime := range s.dry.RewrittenInputs(topic) {
			k.needed.addRisk(hasUnauditedInputs, engine.Gap{From: eventTime, To: eventTime + 1}, topic)
		}
	}
}

// listTrusted reports the inputs in a topic that can decide a result of the range, and that have not been confirmed. If a
// field has their event time, an input of any window can.
func (s *size) listTrusted(topic string, earlier *asInput, hasTimeField bool) {
	deciding := cmp.Or(s.inputs, s.times)
	if s.From.IsZero() && s.checked != (engine.Gap{}) {
		deciding.From = s.checked.From
	}
	if s.plan.Carries || hasTimeField {
		deciding.From = backfill.Nanos(time.Time{})
	}
	if hasTimeField {
		deciding.To = warned.Farthest
	}
	deciding.To = min(deciding.To, s.summary.Began.UnixNano())

	const mostPeriods = 2
	for _, part := range earlier.unconfirmedIn(deciding).Limited(mostPeriods) {
		trusted := Trusted{Topic: topic}
		if part.From > deciding.From {
			trusted.From = timeOf(part.From)
		}
		if part.To < deciding.To {
			trusted.To = timeOf(part.To)
		}
		s.report.Trusted = append(s.report.Trusted, trusted)
	}
}
