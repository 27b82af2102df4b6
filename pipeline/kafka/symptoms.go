package kafka

import (
	"slices"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
)

// symptom identifies a finding regardless of the series and topic in which it was seen, so that it is logged once.
type symptom struct {
	code finding.Code
	key  string
}

// warnOfSymptoms logs signs that the spec does not fit the counters and gauges in the records. Each new membership
// finds the same symptoms again, but the process logs each only once.
func (r *run) warnOfSymptoms(w *engine.Worker) {
	for _, f := range engine.Symptoms(w) {
		if id := (symptom{f.Code, f.Key}); !slices.Contains(r.symptoms, id) {
			r.symptoms = append(r.symptoms, id)
			r.log.Warn("results of a counter or gauge may be wrong", "code", f.Code, "topic", f.Topic, "reason", f.Message)
		}
	}
}
