package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestPartials plays schedules with updates.every.
func TestPartials(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(10, 300),
		Stored: []uint64{
			1030,          // ended under --until-end, since a partition began beyond an open transaction
			2026122701610, // the judge expected that max_groups changes the fingerprint of a rollup without groups
			2026123101925, // the judge did not let a shard read on whose refused partial results were outdated
			3864,          // the judge did not take a duplicate that came after unique.within for a fault
		},
		Events: seeds.From(300, partialEvents...),
		Play: func(run *seeds.Schedule) error {
			return report.verdict(run, worldOf(run, drawPartials))
		},
	})
}

// TestRevisions plays schedules with updates.revise.
func TestRevisions(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(10, 300),
		Stored: []uint64{
			51, 74, 138, 1441, 1510, 1946, 3091, 5113, 5244, 7773, 19563,
			2026122701033, // the judge forgot the event times of a partition that a rolled-back spec had never committed
		},
		Events: func(n int) []string {
			return slices.Concat(seeds.From(300, revisionEvents...)(n), seeds.From(1500, lateAfterLoss)(n))
		},
		Play: func(run *seeds.Schedule) error {
			return report.verdict(run, worldOf(run, drawRevisions))
		},
	})
}

// drawPartials adds updates.every to a schedule of any other kind.
func drawPartials(seed uint64) *script {
	d := newDice(seed, 60)
	s := pick(d, draw, drawCarry, drawRollups)(seed)
	s.setUpdates(d, spec.Updates{Every: pick[time.Duration](d, 100, 400, 1000, 2500) * time.Millisecond})
	s.judging = judging{by: judgeOfUpdates, mixed: d.chance(15)}
	s.sometimesUnique(seed)
	return s
}

// drawRevisions adds updates.revise to a schedule without a carry, since the spec refuses the two together.
func drawRevisions(seed uint64) *script {
	d := newDice(seed, 61)
	s := pick(d, draw, draw, drawRollups)(seed)
	if s.carries() {
		s = draw(seed)
	}
	s.drawRevise(d, newDice(seed, 62))
	s.judging.by = judgeOfRevisions
	s.sometimesUnique(seed)
	return s
}

// drawRevise sets updates.revise, and may let the logs lose records while the pipeline runs.
func (s *script) drawRevise(d, truncating dice) {
	s.setUpdates(d, spec.Updates{Every: pick(d, 0, time.Second), Revise: pick[time.Duration](d, 4, 10, 30, 3600) * time.Second})
	s.drawTruncation(truncating)
}

// carries reports whether either spec of a schedule has a carry.
func (s *script) carries() bool {
	plans := s.plans()
	return plans[0].Carries || plans[1].Carries
}

// setUpdates gives both specs the same updates, and lets some of their topics refuse records in place of the sinks.
func (s *script) setUpdates(d dice, u spec.Updates) {
	u.Topic = "{sink}" + updatesSuffix
	if s.spec.Updates = u; s.next != nil {
		s.next.Updates = u
	}
	for i := range s.denials {
		if d.chance(50) {
			s.denials[i].sink += updatesSuffix
		}
	}
}
