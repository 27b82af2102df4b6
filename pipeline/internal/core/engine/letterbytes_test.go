package engine_test

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The clock stands still and the letters are few, so only their bytes can make a commit due.
func TestLargeDeadLettersAreCommittedByTheirBytes(t *testing.T) {
	const limit = 3 * format.MaxValue
	r := newRig(t, longPlan(t, "window: 1d, operations: sum"))
	id := both[0]
	for range 20 {
		var buffer records.Buffer
		buffer.Reserve(1)
		bad := &kgo.Record{Topic: id.Topic, Offset: r.ends[id], Value: make([]byte, format.MaxValue)}
		r.must(r.serde.Decode(t.Context(), id, []*kgo.Record{bad}, &buffer))
		r.ends[id]++
		r.fetch.Batches = buffer.Batches
		r.fetch.Letters = stream.LetterLimit{Bytes: limit, SizeOf: records.LetterSize}
		r.must(r.worker.Step())
		if waiting := r.ends[id] - r.commits[id].Offset; waiting*format.MaxValue > limit {
			t.Fatalf("%d dead letters of a MiB wait for their commit", waiting)
		}
	}
}
