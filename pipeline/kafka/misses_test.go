package kafka

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
)

// The second worker replays the open window, and must report only the misses that it is the first to read.
func TestLookupMissesAreCountedOnce(t *testing.T) {
	table := filepath.Join(t.TempDir(), "meters.csv")
	if err := os.WriteFile(table, []byte("id,factor\na,2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	plan := testkit.Parsed(t, fmt.Sprintf(`pipelines: {p: {source: {topics: meter, format: json, lookup: {m: {file: %q, key: id}}},
  window: 10m, rollups: [20m], aggregates: {kwh: sum(x * m.factor)}}}`, table))
	inVirtualTime(t, func(t *testing.T) {
		w := newWorld(t, 1, map[string]int32{"meter": 1})
		for _, key := range []string{"b", "c"} {
			stop := w.runsLive([]*planner.Plan{plan})
			miss := fmt.Sprintf(`{"id":%q,"x":1}`, key)
			w.putTexts("meter", 0, time.Now(), `{"id":"a","x":1}`, miss, "["+miss+","+miss+"]")
			time.Sleep(2 * time.Minute)
			is := w.monitor.Pipelines()[0]
			stop()
			if want := fmt.Sprintf("for 3 records, with the key %q", key); is.LookupMisses["m"] != 3 || !strings.Contains(fmt.Sprint(is.Problems), want) {
				t.Errorf("misses %v and problems %v, want %s", is.LookupMisses, is.Problems, want)
			}
		}
	})
}
