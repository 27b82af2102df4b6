package stream

import "testing"

func TestEveryWarningHasACause(t *testing.T) {
	for w := range KnownWarnings.Each() {
		if w.Cause() == "" {
			t.Errorf("the warning %s has no cause", w)
		}
	}
}
