package checkpoint_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// Today is skipped, so no open window has the old price. Reading records again could only cost the rows of unique.
func TestEditOfATableLeavesASkippedWindowAlone(t *testing.T) {
	priced := func(price string) *planner.Plan {
		table := filepath.Join(t.TempDir(), "prices.csv")
		if err := os.WriteFile(table, []byte("id,price\na,"+price+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return testkit.Parsed(t, fmt.Sprintf(`pipelines: {p: {source: {topics: mount-az, format: json,
  lookup: {m: {file: %q, key: id}}}, window: 1d, aggregates: {cost: sum(x * m.price)}}}`, table))
	}
	old := priced("1")
	k := checkpoint.Checkpoint{
		Fingerprint: old.Fingerprint, Settings: old.Settings, Replay: 20, Largest: noon * 1e9,
		CommittedThrough: 101 * day * 1e9, Skipped: 101 * day * 1e9, Forgotten: stream.None,
	}
	k.SetTables(old.Sources[0].TableMarks)
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 20, Metadata: k.Encode(20)}}
	positions, err := priced("2").Locate([]stream.Partition{testkit.P0}, committed, checkpoint.Origin{Now: noon * 1e9}, logFrom(18, noon-1, noon))
	if err != nil {
		t.Fatal(err)
	}
	if got := positions[0].Takeover; got == nil || got.Outcome != checkpoint.Continued {
		t.Errorf("the takeover is %+v, want the windows to continue", got)
	}
}
