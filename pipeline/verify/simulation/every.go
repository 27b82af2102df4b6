package simulation

import (
	"fmt"
	"slices"
	"strings"
)

// every is the chooser that explores every schedule instead of drawing one at random. A
// run is the list of the choices taken. The next run takes the next option at the last
// choice that has one left. A run ends early when it reaches a state from which
// everything was tried.
type every struct {
	w     *world
	path  []choice
	depth int             // how many choices of the path the run has made
	seen  seen            // known states
	trail []step          // the states of this run
	print fingerprint     // hashes states
	met   func(step)      // called with each state, if not nil
	pick  func(n int) int // picks one of n options beyond the path; nil: the first
	again bool            // the path was given, and is played again

	bound   Bound               // the limits of a run
	left    Bound               // what the run may still do
	until   map[faultKind]int64 // when faults that last are over
	last    *thread             // who acted last at this time; nil: the group
	fresh   bool                // nobody has acted at this time yet
	doing   string              // what happens now
	running *process            // the process in which it happens
	asked   bool                // the current state was looked up

	events int   // so far in this run
	pruned bool  // the run reached a known state
	before Tally // the tally at the place where this run leaves the earlier ones
}

// Bound limits a run: the number of faults, and of switches away from one that could go
// on at the same time.
type Bound struct{ Faults, Switches int }

// Any stands for any number of switches.
const Any = 7

// choice is a place where several things could happen.
type choice struct {
	of    string // the options, separated by |
	n     int    // how many options; 0: not known yet
	took  int
	trail int // how many states the run had reached before
}

// known is the panic that ends a run in a state from which everything was tried.
type known struct{}

// step is a state that a run reached, with what it could still do.
type step struct {
	state uint64
	left  Bound
}

// seen holds, for each state, what runs could still do when they reached it. Everything
// possible within these bounds was tried.
type seen map[uint64]bounds

// bounds is a set of Bound values.
type bounds uint32

func (b Bound) bit() bounds { return 1 << (b.Faults*(Any+1) + b.Switches) }

// cover reports whether the set has a bound that allows at least as much as b.
func (all bounds) cover(b Bound) bool {
	for f := b.Faults; f <= 2; f++ {
		for s := b.Switches; s <= Any; s++ {
			if all&(Bound{f, s}).bit() != 0 {
				return true
			}
		}
	}
	return false
}

// begin starts a run.
func (t *every) begin(w *world) {
	t.w, t.depth, t.left, t.events, t.pruned = w, 0, t.bound, 0, false
	t.until, t.last, t.fresh, t.before = map[faultKind]int64{}, nil, true, Tally{}
}

// choose takes one of n options.
func (t *every) choose(n int, of func() string) int {
	t.depth++
	if t.again || t.depth > len(t.path) {
		t.arrive()
	}
	if t.depth > len(t.path) {
		c := choice{of: of(), n: n, trail: len(t.trail)}
		if t.pick != nil {
			c.took = t.pick(n)
		}
		t.path = append(t.path, c)
		return c.took
	}
	c := &t.path[t.depth-1]
	if c.n == 0 {
		c.n, c.of = n, of()
	}
	if c.n != n {
		panic(fmt.Sprintf("a run does not repeat itself: %s at choice %d, was %s", of(), t.depth, c.of))
	}
	if t.depth == len(t.path) {
		t.before = t.w.reached
	}
	return c.took
}

// arrive ends the run if its state is known. If a run reaches a state twice without a
// fault in between, it would go round for ever, which is a violation.
func (t *every) arrive() {
	if t.asked || t.depth < len(t.path) && !t.again {
		return
	}
	t.asked = true
	at := step{t.print.of(t), t.left}
	if slices.Contains(t.trail, at) {
		t.w.judge.violate("V6: it goes round for ever: %s", t.w.judge.drained())
		panic(known{})
	}
	if t.met != nil {
		t.met(at)
	}
	if t.seen[at.state].cover(t.left) {
		t.pruned = true
		panic(known{})
	}
	t.seen[at.state] |= t.left.bit()
	t.trail = append(t.trail, at)
}

// turn goes on to the next run. It returns false when there is none.
func (t *every) turn() bool {
	for n := len(t.path); n > 0; n = len(t.path) {
		if last := &t.path[n-1]; last.took+1 < last.n {
			last.took++
			t.trail = t.trail[:last.trail]
			return true
		}
		t.path = t.path[:n-1]
	}
	return false
}

// digits returns the choices in the form in which they can be given again.
func (t *every) digits() string {
	var b strings.Builder
	for _, c := range t.path {
		fmt.Fprint(&b, c.took)
	}
	return b.String()
}

// String lists the choices, without those where nothing went wrong.
func (t *every) String() string {
	var told []string
	for _, c := range t.path {
		if took := strings.Split(c.of, "|")[c.took]; took != nothing {
			told = append(told, took)
		}
	}
	return strings.Join(told, "\n\t")
}
