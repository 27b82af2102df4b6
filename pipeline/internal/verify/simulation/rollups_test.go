package simulation

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/testsize"
	"github.com/aggrun/aggrun/spec"
)

// TestRollups plays AGGRUN_SEEDS schedules with rollups. AGGRUN_SEED plays one, and prints all that happens.
func TestRollups(t *testing.T) {
	first, _ := strconv.ParseUint(os.Getenv("AGGRUN_FIRST_SEED"), 10, 64)
	n, trace := testsize.Seeds(25, 300), io.Writer(nil)
	if seed, err := strconv.ParseUint(os.Getenv("AGGRUN_SEED"), 10, 64); err == nil {
		first, n, trace = seed, 1, os.Stdout
	}
	seen := map[string]int{}
	for seed := first; seed < first+uint64(n); seed++ {
		w := newWorld(drawRollups(seed), seed, trace)
		w.referee = newRollupJudge(w, seen)
		if w.play(); len(w.judge.violations) > 0 {
			t.Fatalf("seed %d: %v\nagain: AGGRUN_SEED=%[1]d go test -count=1 -v -run TestRollups ./pipeline/internal/verify/simulation/", seed, w.judge.violations)
		}
		if n := w.script.snapshots; n != nil {
			seen[rollupRestored] += n.restored
		}
	}
	fmt.Printf("%d schedules: %v\n", n, seen)
	if n >= 300 && len(seen) < len(rollupEvents) {
		t.Errorf("not all of %q were reached", rollupEvents)
	}
}

// drawRollups adds rollups to the schedule of a seed, which may have carry and snapshots too. Without carry, half of
// the rollouts only add and remove rollups.
func drawRollups(seed uint64) *script {
	s, d := draw(seed), newDice(seed, 40)
	carries := d.chance(30)
	if carries {
		s = drawCarry(seed)
	}
	if s.halt, s.anew = noHalt, 0; d.chance(40) {
		s.drawSnapshots(newDice(seed, 41))
	}
	longest := max(s.spec.Window.Size, s.rolledOut().spec.Window.Size)
	var all []spec.Rollup
	for size := longest; len(all) < 2; {
		size = pick(d, 2*size, size+time.Second, size+longest)
		all = append(all, spec.Rollup{Name: size.String(), Size: size, Sink: s.spec.Sink.Topic + "-" + size.String()})
	}
	s.spec.Rollups = all[:pick(d, 1, 2)]
	switch {
	case s.next == nil:
	case carries || d.chance(50):
		s.next.Rollups = s.spec.Rollups
	default:
		*s.next, s.offsets = s.spec, 0
		choices := [][]spec.Rollup{nil, all[:1], all[1:], all}
		order := d.Perm(len(choices))
		s.spec.Rollups, s.next.Rollups = choices[order[0]], choices[order[1]]
	}
	for i := range s.denials {
		if d.chance(60) {
			s.denials[i].sink += "-" + all[0].Name
		}
	}
	return s
}

// alone returns the script of a pipeline that has only the window of a rollup.
func (s *script) alone(r spec.Rollup) *script {
	other := *s
	other.spec.Window.Size, other.spec.Window.Advance, other.suffix = r.Size, r.Size, "-"+r.Name
	return &other
}

// changesOnlyRollups reports whether the spec that is rolled out has other rollups. Then all else is the same.
func (s *script) changesOnlyRollups() bool {
	return s.next != nil && !slices.Equal(s.spec.Rollups, s.next.Rollups)
}
