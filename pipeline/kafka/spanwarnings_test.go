package kafka_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// A record from the future lies between the readings at 110 and 120 ms, and waits with them for their spans.
func TestOnlySpansNearARecordFromTheFutureCarryItsWarning(t *testing.T) {
	for name, firstEnd := range map[string]int{"it still waits when a span closes": 110, "only its next neighbour waits": 120} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.NewSpanWorld(t, time.Minute)
			w.PutTexts("bench", 0, time.Now().Add(48*time.Hour), `{"x": 1}`)
			for ms := 120; ms <= 300; ms += 10 {
				w.PutTexts("bench", 0, w.At(ms), `{"x": 1}`)
			}
			w.Declare("near", 90, firstEnd, 130)
			p := program.Launch(w.World, nil, testkit.Parsed(t, fmt.Sprintf(world.SpansSpec, "1h")))
			defer p.Stop()
			w.Await("the first result", func() bool { return len(w.Sums()) == 1 })
			w.Declare("far", 150, 170, 180)
			w.Await("the second result", func() bool { return len(w.Sums()) == 2 })

			got := map[string][]string{}
			for _, r := range w.InOrder("out") {
				got[strings.Trim(string(r.Key), `["]`)] = records.WarningsOf(r)
			}
			if !slices.Equal(got["near"], []string{"future-records"}) || len(got["far"]) > 0 {
				t.Errorf("the warnings are %q", got)
			}
		}))
	}
}
