package dashboard

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// The fates of records add up to the offsets, and those of rows to the rows.
func TestAccountsAddUp(t *testing.T) {
	p, id := healthy(), stream.Partition{Topic: "dome"}
	p.Counts = map[stream.Partition]engine.Counts{id: {
		Aggregated: 5, Late: 2, Skipped: 1, Bad: 3, Filtered: 4, Deleted: 2, Other: 3, Tombstones: 1,
		Further: 9, Extra: engine.Outcomes{Aggregated: 4, Late: 1, Bad: 2, Filtered: 1, Deleted: 1},
	}}
	p.Offsets = map[stream.Partition]int64{id: 9}
	for _, apart := range []bool{false, true} {
		families, err := registered(apart, p).Gather()
		if err != nil {
			t.Fatal(err)
		}
		sums := map[string]float64{}
		for _, f := range families {
			for _, m := range f.Metric {
				sums[f.GetName()] += m.GetCounter().GetValue()
			}
		}
		for name, want := range map[string]float64{"aggrun_records_total": 9, "aggrun_offsets_committed_total": 9, "aggrun_rows_total": 15, "aggrun_rows_committed_total": 15} {
			if sums[name] != want {
				t.Errorf("%s is %v, want %v", name, sums[name], want)
			}
		}
	}
}
