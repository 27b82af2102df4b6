package windows

import (
	"testing"

	"github.com/aggrun/aggrun/functions"
)

// The public package functions does not export its number, so FreeSamples has to repeat it.
func TestFreeSamplesAgreeWithTracks(t *testing.T) {
	track := functions.Make(functions.Held, 1)[0].(functions.Track)
	track.Add(make([]int64, FreeSamples), make([]float64, FreeSamples))
	if n := track.Kept(); n != 0 {
		t.Errorf("%d samples count as %d values", FreeSamples, n)
	}
	track.Add([]int64{1}, []float64{1})
	if track.Kept() == 0 {
		t.Errorf("%d samples do not count", FreeSamples+1)
	}
}
