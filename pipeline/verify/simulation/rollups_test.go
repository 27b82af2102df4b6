package simulation

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// TestRollups plays schedules with several window sizes.
func TestRollups(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(25, 300),
		Stored: []uint64{
			137,   // after a skip, a window that began later than the change of time carried a warning
			153,   // a series that had lost its last sample came back after the warning had ended
			1112,  // the judge did not know that a rollback can turn on window.empty too
			14798, // setting time in one source stopped the empty windows of another source
			// The judge expected that max_groups changes the fingerprint of a rollup without groups.
			2026122701610, 2026122701650,
		},
		Events: seeds.From(300, rollupEvents...),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawRollups)
			err := report.verdict(run, w)
			if n := w.script.snapshots; n != nil {
				run.Counts[rollupRestored] += n.restored
			}
			return err
		},
	})
}

// drawRollups returns the schedule of a seed with rollups. It may have a carry and snapshots too.
func drawRollups(seed uint64) *script {
	s, d := draw(seed), newDice(seed, 40)
	carries := d.chance(30)
	if carries {
		s.drawCarry(newDice(seed, 30))
	}
	if d.chance(40) {
		s.drawSnapshots(newDice(seed, 41))
	}
	s.drawRollups(d, !carries || newDice(seed, 42).chance(50))
	s.judging.by = judgeOfRollups
	return s
}

// drawRollups adds rollups to a schedule. If mayChange is set, half of the rollouts only add and remove rollups.
func (s *script) drawRollups(d dice, mayChange bool) {
	longest := max(s.spec.Window.Size, s.rolledOut().spec.Window.Size)
	var all []spec.Rollup
	for size := longest; len(all) < 2; {
		size = pick(d, 2*size, size+time.Second, size+longest)
		all = append(all, spec.Rollup{Name: size.String(), Size: size, Sink: s.spec.Sink.Topic + "-" + size.String()})
	}
	s.spec.Rollups = all[:pick(d, 1, 2)]
	switch {
	case s.next == nil:
	case !mayChange || d.chance(50):
		s.next.Rollups = s.spec.Rollups
	default:
		*s.next = s.spec
		choices := [][]spec.Rollup{nil, all[:1], all[1:], all}
		order := d.Perm(len(choices))
		s.spec.Rollups, s.next.Rollups = choices[order[0]], choices[order[1]]
	}
	for i := range s.denials {
		if d.chance(60) {
			s.denials[i].sink += "-" + all[0].Name
		}
	}
}

// alone returns the script of a pipeline that has only the window of a rollup.
func (s *script) alone(r spec.Rollup) *script {
	other := *s
	other.spec.Window.Size, other.spec.Window.Advance, other.suffix = r.Size, r.Size, "-"+r.Name
	if s.spec.Window.GraceUnset {
		other.spec.Window.Grace = time.Duration(defaultGrace(other.spec.Window))
	}
	return &other
}

// changeRollupsToo gives the spec that is rolled out other rollups, beside its other changes.
func (s *script) changeRollupsToo(d dice) {
	if s.next == nil || s.changesOnlyRollups() {
		return
	}
	changed := pick(d, &s.spec, s.next)
	changed.Rollups = changed.Rollups[1:]
}

// changesOnlyRollups reports whether the spec that is rolled out has other rollups, and is otherwise the same.
func (s *script) changesOnlyRollups() bool {
	return s.next != nil && !slices.Equal(s.spec.Rollups, s.next.Rollups) && sameButForRollups(s.spec, *s.next)
}

// sameButForRollups also ignores updates, late, on_error, expect and dismiss, which are not in the fingerprint and change no
// value.
func sameButForRollups(a, b spec.Pipeline) bool {
	b.Updates = a.Updates
	b.Late = a.Late
	b.OnError = a.OnError
	b.Rollups = a.Rollups
	b.Sources = slices.Clone(b.Sources)
	for i := range b.Sources {
		b.Sources[i].Dismiss = a.Sources[i].Dismiss
		b.Sources[i].Expect = a.Sources[i].Expect
	}
	if a.Top != nil && b.Top != nil && slices.Equal(a.Top.Per, b.Top.Per) { // DeepEqual tells an empty list from nil.
		b.Top = new(*b.Top)
		b.Top.Per = a.Top.Per
	}
	return reflect.DeepEqual(a, b)
}
