package backfill

import "testing"

func TestExistingTotal(t *testing.T) {
	ofTwoSpecs := windowTotal{all: 5, ofThisSpec: 2}
	for name, c := range map[string]struct {
		inSink, inUpdates windowTotal
		hasSameBasis      bool
		want              int64
	}{
		"one group was revised":            {windowTotal{all: 5}, windowTotal{all: 6, ofThisSpec: 2}, false, 6},
		"--only-missing has added a group": {ofTwoSpecs, windowTotal{}, true, 5},
		"earlier groups are left over":     {ofTwoSpecs, windowTotal{}, false, 2},
	} {
		if got := existingTotal(c.inSink, c.inUpdates, c.hasSameBasis); got != c.want {
			t.Errorf("%s: the window has had %d records, want %d", name, got, c.want)
		}
	}
}
