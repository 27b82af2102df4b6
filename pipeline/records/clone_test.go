package records

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A sample keeps the start of a record, and the dead letter of its trial is a copy of that.
func TestCloneStartRemembersTheLength(t *testing.T) {
	for _, length := range []int{format.MaxValue, format.MaxValue + 1, 10 << 20} {
		kept := CloneStart(CloneStart(&kgo.Record{Value: make([]byte, length)}))
		isCut := len(kept.Value) == keptOfLarger && CheckSize(kept) != nil
		if isCut != (length > format.MaxValue) || valueLength(kept) != length {
			t.Errorf("%d bytes: the copy has %d, and remembers %d", length, len(kept.Value), valueLength(kept))
		}
	}
}
