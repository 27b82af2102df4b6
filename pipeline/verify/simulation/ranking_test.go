package simulation

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestMixesWithRankings plays the schedules of TestMixesWithQueries with top.per, top.rank and top.ties.
func TestMixesWithRankings(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(20, 200),
		Stored: []uint64{
			911624,        // the judge took an empty top.per for another setting than none
			2026123101768, // the judge took a record for an original, although the old table had filtered it out
		},
		Events: seeds.From(80, severalRankings, nullRanking, sharedRank, brokenTie, tieAgainstOrder),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, func(seed uint64) *script { return drawMixed(seed, &queries{dice: newDice(seed, 110), ranks: true}) })
			for _, s := range w.scripts {
				w.logf("groups %v, series %v, having %q, top %v", s.spec.GroupBy, s.spec.Series, s.spec.Having, s.spec.Top)
			}
			return report.verdict(run, w)
		},
	})
}

// drawRankings gives top to each spec that can have it, with further settings that a rollout may change. A spec that has
// no top yet ranks by count, which gives many ties.
func (s *script) drawRankings(d dice) {
	s.overResults["count"] = resultExpression{measure: "count", factor: 1}
	s.eachSpec(func(p *spec.Pipeline) {
		if !canRank(p) {
			return
		}
		top := spec.Top{N: 1 + d.IntN(3), By: "count"}
		if p.Top != nil {
			top = *p.Top
		}
		if d.chance(80) {
			ranked := d.IntN(len(p.GroupBy))
			top.Per = slices.Delete(slices.Clone(p.GroupBy), ranked, ranked+1)
		}
		top.Rank = pick(d, "position", "position", "position", "")
		top.Ties = pick(d, spec.TiesKeep, spec.TiesBreak)
		p.Top = &top
		p.Updates = spec.Updates{} // The spec refuses them with top.
	})
}
