package engine_test

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime/metrics"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
)

// FuzzSnapshot restarts a worker from any bytes that have a right hash. It may refuse them, but neither
// panics nor takes much memory.
func FuzzSnapshot(f *testing.F) {
	var plans []*planner.Plan
	var golden []stored
	for i, text := range longSpecs[:4] {
		var old stored
		file, err := os.ReadFile(fmt.Sprintf("testdata/snapshot-v1-%d.json", i))
		if err != nil || json.Unmarshal(file, &old) != nil {
			f.Fatalf("snapshot %d cannot be read: %v", i, err)
		}
		plans, golden = append(plans, longPlan(f, text)), append(golden, old)
		f.Add(uint(i), old.Links[0].Data, old.Links[1].Data)
	}
	f.Fuzz(func(t *testing.T, spec uint, layout, panes []byte) {
		spec %= uint(len(plans))
		r, c := newRig(t, plans[spec]), golden[spec].Commits[0]
		k, err := checkpoint.DecodeCheckpoint(c.Metadata, c.Offset)
		r.must(err)
		ref := k.Snapshot()
		var links []state.Link
		ref.Pointer, links = (&engine.Upload{Data: panes}).Links(layout, state.Extent{}, epoch)
		r.state.Append(links...)
		k.Sections[checkpoint.SectionSnapshot] = ref.Section()
		r.commits[both[0]], r.ends[both[0]] = checkpoint.Committed{Offset: c.Offset, Metadata: k.Encode(c.Offset)}, c.Offset
		r.now = epoch + 51*minute

		before := allocated()
		err = r.restart(false)
		if took := allocated() - before; took > 16<<20+1000*uint64(len(layout)+len(panes)) {
			t.Errorf("%d and %d bytes took %d", len(layout), len(panes), took)
		}
		if err != nil && ref.Head == golden[spec].Links[1].ID {
			t.Errorf("an intact snapshot is refused: %v", err)
		}
	})
}

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
