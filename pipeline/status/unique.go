package status

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// ExplainUnchecked words the rows that source.unique could not check, and says which within would have done.
func ExplainUnchecked(u engine.Unchecked) (what, advice string) {
	if u.Crowded {
		return "rows could not be checked for duplicates, and may have been counted twice",
			"Late rows that they might repeat were dropped to save memory. Raise max_samples, or raise unique.within " +
				"if many rows of a partition arrive later than that."
	}
	behind, unit := time.Duration(u.Behind), time.Minute
	if behind > 2*time.Hour {
		unit = time.Hour
	}
	return "rows were too old to be checked for duplicates, and may have been counted twice",
		"To check rows that are this old, raise unique.within to " + words.Duration((behind+unit-1)/unit*unit) + "."
}
