package simulation

import "testing"

// TestTouches checks a process that has begun a transaction and then lost all its
// partitions. It can still tell whether the transaction timed out before its end.
func TestTouches(t *testing.T) {
	id := &producerID{}
	id.open = &pendingCommit{of: id}
	for _, what := range []string{"transaction timeout", "fence"} {
		if !(&group{}).touches(&event{note: &note{what: what}}, &process{s: &session{open: id.open}}) {
			t.Errorf("%s: of no matter to the transaction", what)
		}
	}
}
