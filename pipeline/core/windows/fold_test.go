package windows

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// The cost of folding rows into group states, by how many rows share a state:
// BenchmarkFold/ROWS, ns a row of 10 fields.
func BenchmarkFold(b *testing.B) {
	for _, rows := range []int{2000, 100, 20} {
		b.Run(fmt.Sprint(rows), func(b *testing.B) {
			plan := testkit.Compiled(b, testkit.OfTopics(nil))
			cs, batch := NewStore(plan), &testkit.SteadyBatches(plan, "t0", 1, 2000, 0, 1000)[0]
			cs.programs[0].evaluate(batch)
			var groups []groupRows
			list := make([]int32, len(batch.Offsets))
			for i := range list {
				list[i] = int32(i)
				if (i+1)%rows == 0 {
					groups = append(groups, groupRows{state: new(cs.getState(wholePane)), end: i + 1})
				}
			}
			b.ReportAllocs()
			for b.Loop() {
				cs.fold(groups, cs.programs[0], batch, Selection{list: list})
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(list)), "ns/row")
		})
	}
}
