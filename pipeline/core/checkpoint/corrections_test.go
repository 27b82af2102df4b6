package checkpoint

import (
	"testing"

	"github.com/aggrun/aggrun/spec"
)

// Otherwise, adding a percentile to the seven statistics would count as the rules of another release.
func TestOnlySomeOperationsWereCorrected(t *testing.T) {
	for name, want := range map[string]bool{"median": false, "q1": false, "q3": false, "p7": false, "p999": false, "mean": false, "sum": true} {
		if got := corrected(spec.Pipeline{Operations: []string{name}}); got != want {
			t.Errorf("corrected(%s) is %v", name, got)
		}
	}
}
