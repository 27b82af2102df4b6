package simulation

import (
	"fmt"
	"math/rand/v2"
)

// chooser decides what a script leaves open: by dice, or by trying every choice
// (every.go).
type chooser interface {
	between(lo, hi int64) int64 // a number in [lo, hi)
	chance(percent int) bool    // for choices that need not be tried both ways
	either(what string) bool    // for choices that have to be tried both ways
	IntN(n int) int
	Int64N(n int64) int64
	Perm(n int) []int
	name(s *session) string // the id of a new member
	next() (event, bool)    // removes and returns the event that happens next
	strikes(p *process, what faultKind) bool
	lasts(what faultKind) bool
	rests() bool // no message is under way any more
}

// dice are the only source of chance in a schedule. They depend only on its seed.
type dice struct {
	*rand.Rand `stored:"-"`
	source     *rand.PCG
}

// newDice returns one of the independent streams of a seed. A feature that has a stream of its own can be added or
// changed without any effect on the other draws.
func newDice(seed, stream uint64) dice {
	d := dice{source: rand.NewPCG(seed, stream)}
	d.Restore()
	return d
}

// Restore implements stored.Restorer.
func (d *dice) Restore() { d.Rand = rand.New(d.source) }

// between returns a number in [lo, hi).
func (d dice) between(lo, hi int64) int64 { return lo + d.Int64N(hi-lo) }

// either returns true or false, with equal chance.
func (d dice) either(string) bool { return d.chance(50) }

// name returns a member's id. Only the order of ids matters.
func (d dice) name(*session) string { return fmt.Sprintf("%08x", d.Uint32()) }

// chance returns true in percent of all cases.
func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

// pick returns one of the given values.
func pick[T any](d dice, of ...T) T { return of[d.IntN(len(of))] }

// drawn is the chooser of a schedule that is decided by dice. Its faults have fixed
// times.
type drawn struct {
	dice
	w *world
}

func (d drawn) next() (event, bool) { return d.w.first() }

// rests is always true: these schedules run until their quiet time anyway.
func (d drawn) rests() bool { return true }

// strikes uses up a fault of this kind that waits for the process to reach this place.
func (d drawn) strikes(p *process, what faultKind) bool {
	now := d.w.now
	for i := range d.w.faults {
		f := &d.w.faults[i]
		if f.what == what && f.process == p.number && f.at <= now && now < f.until {
			f.until = 0
			return true
		}
	}
	return false
}

func (d drawn) lasts(what faultKind) bool {
	for i := range d.w.faults {
		if f := &d.w.faults[i]; f.what == what && f.at <= d.w.now && d.w.now < f.until {
			return true
		}
	}
	return false
}
