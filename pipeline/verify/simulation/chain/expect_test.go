package chain

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// This file gives the stages source.expect. A result carries unexpected-values if and only if it has counted a failing row,
// or its shard has read a result of any group that is in its window and carries the warning.

const (
	failedInStage   = "results with a failing row"
	inheritedMark   = "results that inherit unexpected-values from their own group"
	inheritedBeside = "results that inherit unexpected-values from another group"
	cleanLater      = "results of later stages without unexpected-values"
)

func TestSchedulesWithExpect(t *testing.T) {
	seeds.Run(t, seeds.Kind{
		Count:  testsize.Rounds(10, 300),
		Events: seeds.From(150, failedInStage, inheritedMark, inheritedBeside, cleanLater, kills, threeStages),
		Play: func(run *seeds.Schedule) error {
			b := newBroker(run, false)
			d := rand.New(rand.NewPCG(run.Seed, 33))
			for i, s := range b.stages {
				if i == 0 || d.IntN(3) == 0 {
					s.divisor = 5 + d.Int64N(30)
				}
			}
			return errors.Join(cmp.Or(b.play(), b.judgeUnexpected()), b.invariants.Err())
		},
	})
}

// judgeUnexpected compares the results of each stage with the logs that it reads.
func (b *broker) judgeUnexpected() error {
	for _, s := range b.stages {
		reasons := b.reasonsForMarks(s)
		for _, out := range s.sinks {
			for _, id := range b.partitionsOf(out.topic) {
				for _, e := range b.logs[id] {
					if err := b.checkMark(s, e, reasons[e.key]); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// reasonsForMarks returns an event for each result of a stage that has to carry the warning.
func (b *broker) reasonsForMarks(s *stage) map[resultKey]string {
	reasons := map[resultKey]string{}
	for _, id := range b.partitionsOf(s.sources...) {
		for _, e := range b.logs[id] {
			if !e.counts() {
				continue
			}
			isMarked := e.warnings.Has(stream.UnexpectedValues)
			for group := range groups {
				for _, key := range s.keysOf(record{at: e.at, group: group}, s.shardOf(id), 0) {
					switch {
					case group == e.group && s.divisor > 0 && e.x%s.divisor == 1:
						reasons[key] = failedInStage
					case group == e.group && isMarked:
						reasons[key] = inheritedMark
					case isMarked:
						reasons[key] = cmp.Or(reasons[key], inheritedBeside)
					}
				}
			}
		}
	}
	return reasons
}

// checkMark judges an entry of a stage's sink. reason is empty if it must not carry the warning.
func (b *broker) checkMark(s *stage, e entry, reason string) error {
	switch {
	case !e.isResult():
		return nil
	case e.warnings.Has(stream.UnexpectedValues) != (reason != ""):
		return fmt.Errorf("%s carries [%v], and its reason for unexpected-values is %q", b.describe(e.key), e.warnings, reason)
	case reason != "":
		b.Counts[reason]++
	case !b.isRaw(s.sources[0]):
		b.Counts[cleanLater]++
	}
	e.warnings &^= stream.UnexpectedValues
	return b.checkCalm(&e)
}
