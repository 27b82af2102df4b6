package engine

import (
	"slices"

	"github.com/aggrun/aggrun/internal/finding"
)

// FinalSymptoms is [Symptoms] for a worker whose input has ended. It includes the signs that were still waiting for
// further samples, and the warnings about lookup tables.
func FinalSymptoms(w *Worker) []finding.Finding {
	w.firstSize().observer.End()
	return slices.Concat(MissWarnings(w), unmatchedWarnings(w), Symptoms(w))
}
