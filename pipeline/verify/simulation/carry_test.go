package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestCarry plays schedules with counters, held values and empty windows.
func TestCarry(t *testing.T) {
	const results, stateRecords = "results", "records in the state topic"
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(25, 300),
		Stored: []uint64{
			7, 117, // a series that had lost its last sample came back after the warning had ended
			872,            // the judge wanted a warning for a group that had its last record before window.empty was set
			15284,          // the judge dropped the carry when where changed in a source that had not been read
			910438, 910443, // the operations of a new derived field began without earlier samples, and without a warning
		},
		Events: seeds.From(25, results, stateRecords, warningEvent("counter-corrected")),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawCarryWithSnapshots)
			err := report.verdict(run, w)
			run.Counts[results] += w.judge.results
			run.Counts[stateRecords] += int(w.state.Extent().End)
			return err
		},
	})
}

// drawCarryWithSnapshots adds snapshots to every second schedule of drawCarry.
func drawCarryWithSnapshots(seed uint64) *script {
	s := drawCarry(seed)
	if seed%2 == 1 {
		s.drawSnapshots(newDice(seed, 40))
	}
	return s
}

// drawCarry returns the schedule of a seed with a carry.
func drawCarry(seed uint64) *script {
	s := draw(seed)
	s.drawCarry(newDice(seed, 30))
	return s
}

// drawCarry adds series and their functions to a schedule. A spec that is rolled out may have others, or none.
func (s *script) drawCarry(d dice) {
	s.spec.MaxGap = pick(d, 700*time.Millisecond, 3*time.Second, 10*time.Second)
	for _, part := range some(d, d.IntN(3), []string{"g", "h", "$key", "$topic", "$partition"}) {
		if !slices.Contains(s.spec.GroupBy, part) && (s.next == nil || !slices.Contains(s.next.GroupBy, part)) && !slices.Contains(s.spec.Series, part) {
			s.spec.Series = append(s.spec.Series, part)
		}
	}
	if s.next != nil && d.chance(85) {
		s.next.Series, s.next.MaxGap = s.spec.Series, s.spec.MaxGap
		addFollowed(d, s.next)
	}
	addFollowed(d, &s.spec)
}

func addFollowed(d dice, p *spec.Pipeline) {
	p.Window.Empty = d.chance(50)
	p.Operations, p.Aggregates = slices.Clone(p.Operations), slices.Clone(p.Aggregates)
	for _, i := range d.Perm(len(followedAggregates))[:1+d.IntN(4)] {
		if f := followedAggregates[i]; d.chance(40) {
			p.Operations = append(p.Operations, f.function)
		} else {
			p.Aggregates = append(p.Aggregates, spec.Named{Name: f.function, Text: f.text()})
		}
	}
}
