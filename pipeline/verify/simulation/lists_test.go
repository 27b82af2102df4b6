package simulation

import (
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestLists adds lists to the schedules of snapshots, rollups and sessions in turn.
func TestLists(t *testing.T) {
	const results = "results"
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(24, 300),
		Events: seeds.From(24, results, snapshotRestored),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawWithLists)
			err := report.verdict(run, w)
			run.Counts[results] += w.judge.results
			if n := w.script.snapshots; n != nil {
				run.Counts[snapshotRestored] += n.restored
			}
			return err
		},
	})
}

func drawWithLists(seed uint64) *script {
	s := pickBySeed(seed, drawSnapshots, drawRollups, drawSessions)
	s.drawLists(newDice(seed, 39))
	return s
}

// drawLists adds lists to the spec. A rollout that changes other aggregates has lists of its own, under the same names.
func (s *script) drawLists(d dice) {
	lists := someLists(d)
	if s.next != nil {
		next := lists
		if !slices.Equal(s.spec.Aggregates, s.next.Aggregates) {
			next = someLists(d)
		}
		s.next.Aggregates = slices.Concat(next, s.next.Aggregates)
	}
	s.spec.Aggregates = slices.Concat(lists, s.spec.Aggregates)
	s.language.on = true
	if len(s.language.values) == 0 {
		s.language.values = d.Perm(len(keys) - 1)
		s.language.null = 10
	}
}

func someLists(d dice) (lists []spec.Named) {
	for i, chosen := range d.Perm(len(listOutcomes))[:1+d.IntN(4)] {
		lists = append(lists, spec.Named{Name: fmt.Sprint("list", i), Text: listOutcomes[chosen].text()})
	}
	return lists
}
