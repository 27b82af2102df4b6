package detect

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// This file reports signs that the spec does not fit the counters and gauges in the records. The worker finds each
// symptom only once and cannot tell when it is over, so a symptom stays active until the pipeline restarts. A single
// step of a counter is an event, though.

// Symptoms remembers which symptoms have been reported.
type Symptoms struct{ reported []symptomID }

// Symptom is a finding about counters or gauges.
type Symptom struct {
	Finding    finding.Finding
	IsEvent    bool           // it clears when it has not recurred, rather than at a restart
	Supersedes []finding.Code // it explains the earlier findings with these codes better
}

// symptomID identifies a finding regardless of the series and topic in which it was seen, so that it is logged once.
type symptomID struct {
	code finding.Code
	key  string
}

// singleSteps are the warnings about one step of a counter, which may never happen again.
var singleSteps = []finding.Code{
	finding.CounterJump, finding.CounterCorrected, finding.CounterSetBack, finding.CounterOutOfOrder, finding.LifetimeCounted,
}

// Check takes all that the worker has found so far, and returns what is new.
func (s *Symptoms) Check(all []finding.Finding) (fresh []Symptom) {
	for _, f := range all {
		id := symptomID{f.Code, f.Key}
		if slices.Contains(s.reported, id) {
			continue
		}
		s.reported = append(s.reported, id)
		symptom := Symptom{Finding: f.With("reason", f.Message)}
		symptom.IsEvent = slices.Contains(singleSteps, f.Code) || f.Severity == finding.Note
		if !symptom.IsEvent {
			symptom.Finding = symptom.Finding.Do("After fixing the spec or the producer, restart the worker to clear this problem.")
		}
		if f.Code == finding.CounterDrops { // When further meters join a series, their first steps look like glitches.
			symptom.Supersedes = singleSteps
		}
		fresh = append(fresh, symptom)
	}
	return fresh
}
