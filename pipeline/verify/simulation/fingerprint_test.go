package simulation

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// TestFingerprint checks that states with the same fingerprint go on in the same way. It
// takes runs that ended in a known state, and the runs that reached this state first. It
// plays some of these pairs on from there.
func TestFingerprint(t *testing.T) {
	runs, nth, tried := testsize.Rounds(600, 1500), testsize.Rounds(40, 100), schedules()
	for i := range tried {
		m, first, pairs, met := &tried[i], map[step][]choice{}, 0, 0
		tr := m.trial()
		e := &tr.every
		e.bound = Bound{Faults: 2, Switches: 2}
		e.met = func(at step) {
			switch other, ok := first[at]; {
			case !ok:
				first[at] = slices.Clone(e.path)
			case met%nth == 0:
				pairs++
				if a, b := m.on(e.bound, other, at), m.on(e.bound, e.path, at); !slices.Equal(a, b) {
					t.Errorf("%s: after %d states: runs go on in %d states and in %d, of which as many are the same: %d", m.name, len(first), len(a), len(b), same(a, b))
				}
				fallthrough
			default:
				met++
			}
		}
		for more := true; more && tr.out.Runs < runs; more = e.turn() {
			tr.run(nil)
		}
		if pairs < 5 {
			t.Errorf("%s: %d pairs", m.name, pairs)
		}
	}
}

// on continues a run from a state, always with the first option. It returns the states
// that the run reaches.
func (m *small) on(within Bound, path []choice, from step) (after []step) {
	tr := m.trial()
	tr.every.bound, tr.every.path = within, slices.Clone(path)
	tr.every.met = func(at step) {
		if at == from || len(after) > 0 {
			after = append(after, at)
		}
	}
	tr.run(nil)
	return after
}

func same(a, b []step) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// TestFingerprintOfAny is like TestFingerprint, but for states anywhere in runs. The runs
// go on with faults and switches.
func TestFingerprintOfAny(t *testing.T) {
	runs, nth := testsize.Rounds(60, 200), testsize.Rounds(5, 20)
	for i := range smalls {
		if !testsize.Long() && i%9 != 0 {
			continue
		}
		m, first, pairs := &smalls[i], map[step]string{}, 0
		d := rand.New(rand.NewPCG(uint64(i), 4))
		within := Bound{Faults: 2, Switches: 2} // with Any, a state would not include the order of options
		for run := range uint64(runs) {
			tr := m.trial()
			e := &tr.every
			e.bound, e.pick = within, byChance(run, 3+d.IntN(20))
			both := map[step][2]string{}
			e.met = func(at step) {
				if other, ok := first[at]; !ok {
					first[at] = e.digits()
				} else if d.IntN(nth) == 0 && other != e.digits() {
					both[at] = [2]string{other, e.digits()}
				}
			}
			tr.run(nil)
			for at, of := range both {
				pairs++
				a, b := m.onBy(within, of[0], at, run), m.onBy(within, of[1], at, run)
				if !slices.Equal(a, b) {
					t.Errorf("%s: after %s and %s, runs go on in %d states and in %d, of which as many are the same: %d", m.name, of[0], of[1], len(a), len(b), same(a, b))
				}
			}
		}
		if pairs < 5 {
			t.Errorf("%s: %d pairs", m.name, pairs)
		}
	}
}

// onBy continues a run from a state, by chance. It returns the states that the run
// reaches.
func (m *small) onBy(within Bound, choices string, from step, seed uint64) []step {
	tr := m.trialOf(within, choices)
	tr.every.again, tr.every.pick = false, byChance(seed, 15)
	all := states(tr)
	return all[max(0, slices.Index(all, from)):]
}

// TestFingerprintOfSilence checks that two states differ if the judge would judge them
// differently.
func TestFingerprintOfSilence(t *testing.T) {
	m := &smalls[slices.IndexFunc(smalls, func(m small) bool { return m.name == "silence" })]
	tr := m.trial()
	e, w := &tr.every, makeWorld(tr.script, tr.plans, nil)
	e.begin(w)
	l := w.judge.ledgers[0]
	b := l.books[0]
	b.done = 3
	at := func(after int64) (state uint64, leaves bool) {
		w.now, l.at = w.script.quiet+after, w.script.quiet+after-sec
		return e.print.of(e), w.judge.mayBeIdle(nil, l, b)
	}
	early, can := at(sec)
	late, may := at(3 * sec)
	if !can || may || early == late {
		t.Errorf("a partition can have left: %v, then %v, and of one fingerprint is %v", can, may, early == late)
	}
}

// TestFingerprintOfBegun checks that the number of past generations does not matter to a
// transaction that has no generation yet.
func TestFingerprintOfBegun(t *testing.T) {
	tr := smalls[0].trial()
	w := makeWorld(tr.script, tr.plans, nil)
	id := &producerID{}
	id.open = &pendingCommit{of: id}
	s := &session{process: &process{w: w}, open: id.open}
	of := func(generation int32) uint64 {
		f := fingerprint{kept: map[reflect.Type][]field{}}
		w.group.generation = generation
		f.session(s, id)
		return f.h
	}
	if of(2) != of(4) {
		t.Error("two fingerprints of one state")
	}
}

// TestNamedFields checks that the fields exist which the fingerprint knows by name.
func TestNamedFields(t *testing.T) {
	found, met := map[string]bool{}, map[reflect.Type]bool{}
	var walk func(reflect.Type)
	walk = func(of reflect.Type) {
		if met[of] {
			return
		}
		met[of] = true
		switch of.Kind() {
		case reflect.Map:
			walk(of.Key())
			walk(of.Elem())
		case reflect.Pointer, reflect.Slice, reflect.Array:
			walk(of.Elem())
		case reflect.Struct:
			for f := range of.Fields() {
				found[of.Name()+"."+f.Name] = true
				walk(f.Type)
			}
		}
	}
	walk(reflect.TypeFor[session]())
	for _, named := range []map[string][]string{times, timesOfSilence, skippedFields} {
		for of, fields := range named {
			for _, name := range fields {
				if !found[of+"."+name] {
					t.Errorf("%s has no field %s", of, name)
				}
			}
		}
	}
}
