package engine

import "github.com/aggrun/aggrun/internal/finding"

// FinalSymptoms is [Symptoms] for a worker whose input has ended. It includes the signs that were still waiting for
// further samples, and the warnings about keys that lookup tables lack.
func FinalSymptoms(w *Worker) []finding.Finding {
	w.firstSize().observer.End()
	return append(MissWarnings(w), Symptoms(w)...)
}
