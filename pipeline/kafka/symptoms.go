package kafka

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
)

// symptom identifies a finding regardless of the series and topic in which it was seen, so that it is logged once.
type symptom struct {
	code finding.Code
	key  string
}

// singleSteps are the warnings about one step of a counter, which may never happen again.
var singleSteps = []finding.Code{
	finding.CounterJump, finding.CounterCorrected, finding.CounterSetBack, finding.CounterOutOfOrder, finding.LifetimeCounted,
}

// reportSymptoms reports signs that the spec does not fit the counters and gauges in the records. The worker finds each
// symptom only once and cannot tell when it is over, so a symptom stays active until the pipeline restarts. A single
// step of a counter is an event, though.
func (r *run) reportSymptoms(w *engine.Worker) {
	for _, f := range engine.Symptoms(w) {
		id := symptom{f.Code, f.Key}
		if slices.Contains(r.symptoms, id) {
			continue
		}
		r.symptoms = append(r.symptoms, id)
		f = f.With("reason", f.Message)
		if f.Code == finding.CounterDrops { // When further meters join a series, their first steps look like glitches.
			problems.Supersede(r.problems, f, singleSteps...)
		}
		if slices.Contains(singleSteps, f.Code) || f.Severity == finding.Note {
			r.problems.Observe(f)
		} else {
			r.problems.Raise(f.Do("After fixing the spec or the producer, restart the worker to clear this problem."))
		}
	}
}
