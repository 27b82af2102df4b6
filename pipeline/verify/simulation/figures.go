package simulation

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file counts how many results are exact, and which warnings they carry. A warning on an exact result makes no
// number wrong, but too many of them would teach users to ignore warnings.

// figures has the counts of one schedule.
type figures struct {
	results map[resultKind]int // final and partial results
	reaches map[string]int     // the windows that carry a warning although they begin after the fault, by the reason
}

// resultKind is what the judge has found out about a result.
type resultKind struct {
	isExact  bool
	warnings stream.Warnings
}

func newFigures() figures {
	return figures{results: map[resultKind]int{}, reaches: map[string]int{}}
}

// warnings returns the warnings of all results together, and those of the results that are not exact.
func (f figures) warnings() (ofAll, ofInexact stream.Warnings) {
	for kind := range f.results {
		ofAll |= kind.warnings
		if !kind.isExact {
			ofInexact |= kind.warnings
		}
	}
	return ofAll, ofInexact
}
