package simulation

import (
	"io"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/testsize"
	"github.com/aggrun/aggrun/spec"
)

// TestCarry plays AGGRUN_SEEDS schedules with counters, held values and empty windows. AGGRUN_SEED plays
// one, and prints all that happens.
func TestCarry(t *testing.T) {
	first, _ := strconv.ParseUint(os.Getenv("AGGRUN_FIRST_SEED"), 10, 64)
	n, trace := testsize.Seeds(25, 300), io.Writer(nil)
	if seed, err := strconv.ParseUint(os.Getenv("AGGRUN_SEED"), 10, 64); err == nil {
		first, n, trace = seed, 1, os.Stdout
	}
	results, records, failed := 0, int64(0), 0
	for seed := first; seed < first+uint64(n) && failed < 3; seed++ {
		s := drawCarry(seed)
		if seed%2 == 1 {
			s.drawSnapshots(newDice(seed, 40))
		}
		w := newWorld(s, seed, trace)
		if w.play(); len(w.judge.violations) > 0 {
			failed++
			t.Errorf("seed %d: %v\nagain: AGGRUN_SEED=%[1]d go test -count=1 -v -run TestCarry ./pipeline/internal/verify/simulation/", seed, w.judge.violations[0])
		}
		results, records = results+w.judge.results, records+w.state.Extent().End
	}
	t.Logf("%d schedules, %d results, %d records of state", n, results, records)
}

// drawCarry adds series and their functions to a schedule. A spec that is rolled out may have others, or none.
func drawCarry(seed uint64) *script {
	s, d := draw(seed), newDice(seed, 30)
	s.halt, s.anew = noHalt, 0
	s.spec.MaxGap = pick(d, 700*time.Millisecond, 3*time.Second, 10*time.Second)
	for _, part := range some(d, d.IntN(3), []string{"g", "h", "$key", "$topic", "$partition"}) {
		if !slices.Contains(s.spec.GroupBy, part) && (s.next == nil || !slices.Contains(s.next.GroupBy, part)) && !slices.Contains(s.spec.Series, part) {
			s.spec.Series = append(s.spec.Series, part)
		}
	}
	if s.next != nil {
		s.offsets = 0 // else the logs would not tell which spec made the last commit at a committed-through
		if d.chance(85) {
			s.next.Series, s.next.MaxGap = s.spec.Series, s.spec.MaxGap
			addFollowed(d, s.next)
		}
	}
	addFollowed(d, &s.spec)
	return s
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
