package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

const (
	continuedCounter = "schedules in which a counter is added to windows whose records have expired"
	raisedMaxGap     = "schedules in which max_gap is raised"
)

// TestExpiredChanges plays rollouts that let long windows continue from their snapshots, because their first records have
// expired. TestMixes has such a rollout in only one schedule of a thousand.
func TestExpiredChanges(t *testing.T) {
	report := newReport(t)
	events := warningEvents(stream.ValuesMissing | stream.WindowsOldLimits | stream.WindowsOldTable)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(15, 300),
		Stored: []uint64{
			195,    // a series had lost a sample of an open window, and came back after the warning had ended
			911809, // a counter handed the level that it had under a larger max_gap to the next window, which had no warning
			1940,   // the judge expected commits without an identity to show that only max_gap had changed
			2290,   // a silent series kept the rate of a wrong step after the warning had ended
			15986,  // a counter that was added beside another function of its field missed a glitch, without a warning
			18899,  // the judge overlooked that a second worker had finished a takeover in another way
		},
		Events: seeds.From(300, append(events, continuedCounter, raisedMaxGap)...),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawExpiredChange)
			s := w.script
			err := report.verdict(run, w)
			if w.continuedInPart && len(w.scripts[1].columns()) > len(s.columns()) {
				run.Counts[continuedCounter]++
			}
			if w.reached[rolledOut] > 0 && w.scripts[1].maxGap() > s.maxGap() {
				run.Counts[raisedMaxGap]++
			}
			return err
		},
	})
}

// drawExpiredChange returns a schedule with long windows, whose rollout keeps their rows and groups.
func drawExpiredChange(seed uint64) *script {
	d := newDice(seed, 122)
	s := draw(d.Uint64())
	for s.next == nil || s.sparse > 0 {
		s = draw(d.Uint64())
	}
	s.spec.Window.Size *= pick[time.Duration](d, 2, 4)
	s.judging.by = judgeOfUpdates
	s.editions = editions{}
	s.fillRecords(d)
	*s.next = s.spec
	pick(d, s.addAggregate, s.addCounter, s.changeMaxGap, s.changeMaxGroups, s.editTables)(d)

	s.drawSnapshots(d)
	s.snapshots.expires = true
	s.snapshots.expiresAtAnyChange = true
	if d.chance(25) {
		s.setUpdates(d, spec.Updates{Every: time.Second})
	}
	return s
}

func (s *script) addAggregate(d dice) {
	unused := slices.DeleteFunc([]string{"sum", "min", "max", "median", "first", "last"}, func(operation string) bool {
		return slices.Contains(s.spec.Operations, operation)
	})
	if len(unused) == 0 {
		s.spec.Operations = s.spec.Operations[:2]
		return
	}
	s.next.Operations = append(slices.Clone(s.spec.Operations), pick(d, unused...))
}

func (s *script) addCounter(d dice) {
	s.next.MaxGap = pick(d, 3*time.Second, 10*time.Second)
	s.next.Series = slices.DeleteFunc([]string{"h"}, func(part string) bool { return slices.Contains(s.spec.GroupBy, part) })
	if d.chance(70) { // Otherwise the old spec has no series, and its windows cannot continue.
		follow(s.next, pick(d, "integral", "time_weighted_mean"))
		s.spec = *s.next
	}
	follow(s.next, pick(d, "increase", "delta", "rate"))
}

func (s *script) changeMaxGap(d dice) {
	s.addCounter(d)
	s.spec = *s.next
	pick(d, &s.spec, &s.spec, s.next).MaxGap = 700 * time.Millisecond
}

// follow adds one of followedAggregates to a spec.
func follow(p *spec.Pipeline, function string) {
	f := named(followedAggregates, func(f followedAggregate) bool { return f.function == function })
	p.Aggregates = append(slices.Clone(p.Aggregates), spec.Named{Name: f.function, Text: f.text()})
}

func (s *script) changeMaxGroups(d dice) {
	if !slices.Contains(s.spec.GroupBy, "h") {
		s.eachSpec(func(p *spec.Pipeline) { p.GroupBy = append(slices.Clone(p.GroupBy), "h") })
	}
	s.spec.MaxGroups = 1 + d.IntN(3)
	s.next.MaxGroups = s.spec.MaxGroups
	pick(d, &s.spec, s.next).MaxGroups += 1 + d.IntN(5)
}

func (s *script) editTables(d dice) { s.drawLookups(d, true) }
