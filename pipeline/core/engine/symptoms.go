package engine

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
)

// EndSymptoms tells a worker that its input has ended, so that [Symptoms] includes the signs that were still waiting for
// further samples.
func (w *Worker) EndSymptoms() {
	for _, size := range w.sizes {
		size.observer.End()
	}
}

// FinalSymptoms is [Symptoms] for a worker whose input has ended. It includes the signs that were still waiting for
// further samples, and the warnings about source.expect and lookup tables.
func (w *Worker) FinalSymptoms() []finding.Finding {
	w.EndSymptoms()
	return slices.Concat(w.TakeUnexpected(), w.MissWarnings(), unmatchedWarnings(w), w.Symptoms())
}
