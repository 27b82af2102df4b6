package scan

import (
	"fmt"
	"testing"
)

// The members of a skipped object are remembered, but only a few if its keys are ids.
func TestSkippedObjectsTakeLittleMemory(t *testing.T) {
	s := Envelope{}.New([]string{"a"}, nil)
	for i := range 1000 {
		values, err := s.Scan(fmt.Appendf(nil, `{"same":{"a":-%d,"b":{"a":[]}},"ids":{"a%[1]d":{"a":1}},"a":%[1]d}`, i))
		if err != nil || values[0].Integer != int64(i) {
			t.Fatalf("record %d has %+v, %v", i, values, err)
		}
	}
	same, ids := s.root.shape[0].skipped, s.root.shape[1].skipped
	if len(same.shape) != 2 || len(ids.shape) > maxSkipped+1 || s.full {
		t.Errorf("%d and %d members are remembered, in %d bytes", len(same.shape), len(ids.shape), s.kept)
	}
}
