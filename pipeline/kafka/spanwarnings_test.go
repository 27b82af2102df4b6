package kafka

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
)

// A record from the future lies between the readings at 110 and 120 ms, and waits with them for their spans.
func TestOnlySpansNearARecordFromTheFutureCarryItsWarning(t *testing.T) {
	for name, firstEnd := range map[string]int{"it still waits when a span closes": 110, "only its next neighbour waits": 120} {
		t.Run(name, virtually(func(t *testing.T) {
			w := newSpanWorld(t, time.Minute)
			w.putTexts("bench", 0, time.Now().Add(48*time.Hour), `{"x": 1}`)
			for ms := 120; ms <= 300; ms += 10 {
				w.putTexts("bench", 0, w.at(ms), `{"x": 1}`)
			}
			w.declare("near", 90, firstEnd, 130)
			p := w.launch(nil, testkit.Parsed(t, fmt.Sprintf(spansSpec, "1h")))
			defer p.stop()
			w.await("the first result", func() bool { return len(w.sums()) == 1 })
			w.declare("far", 150, 170, 180)
			w.await("the second result", func() bool { return len(w.sums()) == 2 })

			got := map[string][]string{}
			for _, r := range w.inOrder("out") {
				got[strings.Trim(string(r.Key), `["]`)] = records.WarningsOf(r)
			}
			if !slices.Equal(got["near"], []string{"future-records"}) || len(got["far"]) > 0 {
				t.Errorf("the warnings are %q", got)
			}
		}))
	}
}
