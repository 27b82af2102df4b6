package functions

import "testing"

func TestFreeSamplesDoNotCount(t *testing.T) {
	track := Make(Held, 1)[0].(Track)
	track.Add(make([]int64, FreeSamples), make([]float64, FreeSamples))
	if n := track.Kept(); n != 0 {
		t.Errorf("%d samples count as %d values", FreeSamples, n)
	}
	track.Add([]int64{1}, []float64{1})
	if track.Kept() == 0 {
		t.Errorf("%d samples do not count", FreeSamples+1)
	}
}
