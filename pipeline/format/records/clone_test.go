package records

import (
	"bytes"
	"testing"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A sample keeps the start of a record, and the dead letter of its trial is a copy of that.
func TestCloneStartRemembersTheLength(t *testing.T) {
	for _, length := range []int{format.MaxValue, format.MaxValue + 1, 10 << 20} {
		value := bytes.Repeat([]byte("x"), length)
		kept := CloneStart(CloneStart(&kgo.Record{Value: value}))
		start := startOf(kept)
		isCut := len(kept.Value) > format.MaxValue && Size(kept) == Overhead+keptOfLarger
		if isCut != (length > format.MaxValue) || start.length != length || !bytes.HasPrefix(value, start.bytes) {
			t.Errorf("%d bytes: the copy takes %d, and remembers %d", length, Size(kept), start.length)
		}
	}
}
