package windows

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// The cost of bringing a record to its group state, without the work of accumulators:
// BenchmarkRows/STAGE, ns a row. program evaluates a condition and a derived field; where
// selects the rows that pass; deal sorts rows by group.
func BenchmarkRows(b *testing.B) {
	plan := testkit.Compiled(b, testkit.OfTopics(func(p *spec.Pipeline) {
		p.Sources[0].Where = "v0 > -0.5"
		p.Sources[0].Derive = []spec.Named{{Name: "norm", Text: "hypot(v0, v1)"}}
		p.GroupBy, p.Window.Size = []string{"key"}, time.Second
	}))
	cs := NewStore(plan)
	r, d, batch := cs.programs[0], &cs.grouper, &testkit.SteadyBatches(plan, "t0", 1, 2000, 100, 1000)[0]
	r.evaluate(batch)
	all := Selection{to: int32(len(batch.Offsets))}
	for _, stage := range []struct {
		name string
		run  func()
	}{
		{"program", func() { r.evaluate(batch) }},
		{"where", func() { r.passing(0, all.Length()) }},
		{"deal", func() {
			d.begin(all.Length(), 0)
			d.findGroups(r, all)
			for i, g := range d.groupOfRow {
				place := d.placeOf(g)
				if place == noGroup {
					place = d.givePlace(g)
					d.ranges = append(d.ranges, groupRows{})
				}
				d.placeOfRow[i] = place
				d.counts[place]++
			}
			d.sort(all)
		}},
	} {
		b.Run(stage.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				stage.run()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*all.Length()), "ns/row")
		})
	}
}
