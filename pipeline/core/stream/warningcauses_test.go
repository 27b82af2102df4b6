package stream

import "testing"

func TestEveryWarningHasACause(t *testing.T) {
	for w := range KnownWarnings.Each() {
		if CauseOf(w) == "" {
			t.Errorf("the warning %s has no cause", w)
		}
	}
}
