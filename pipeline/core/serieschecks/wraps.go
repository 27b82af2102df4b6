package serieschecks

import (
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
)

// This file recognises a counter that wraps around at a value which the spec does not state.
//
// A counter reads 45000, 55000, 65000, 9464. If it wraps at 65536, its last step is 10000 like the others, which would
// be a great coincidence for a restart. A daily total that grows by 20 to 60 an hour and goes from 980 to 10 fits a wrap
// at 1000 too. But many restarts fit some power of two or of ten that loosely, so this has to happen several times.

// pace is how fast a counter has been moving, per second.
type pace struct {
	recent  [16]float64 // a ring with the speeds of the last steps, in either direction
	n       int         // steps that were put into the ring
	fastest float64     // of all rises
	rises   int
	peak    float64 // the highest value from which the counter has risen
}

func (p *pace) see(s step) {
	if s.kind != functions.StepPlain && s.kind != functions.StepCorrection {
		return
	}
	p.recent[p.n%len(p.recent)] = s.speed()
	p.n++
	if s.rises() {
		p.rises++
		p.fastest = max(p.fastest, s.speed())
		p.peak = max(p.peak, s.from.Value)
	}
}

// usualStep is what a counter has recently moved in a given time.
type usualStep struct{ least, mean, most float64 }

// usualIn returns the usual step of a length. It leaves out speeds that would cover limit or more, because a value that
// turns back across its wrap seems to leap.
func (p *pace) usualIn(seconds, limit float64) usualStep {
	u, n := usualStep{least: limit}, 0.0
	for _, speed := range p.recent[:min(p.n, len(p.recent))] {
		if size := speed * seconds; size < limit {
			u = usualStep{min(u.least, size), u.mean + size, max(u.most, size)}
			n++
		}
	}
	u.mean /= max(n, 1)
	return u
}

// register is a range of values that a counter may wrap around in.
type register struct {
	modulus float64
	lowest  float64 // 0, or minus half the modulus if the register is signed
	common  bool    // it has 16 or 32 bits
}

const (
	leastModulus = 256
	mostModulus  = 1 << 53
	mostScale    = 3 // decimals of a scaled register, as in 65.535
)

// registersAbove returns the registers that may end just above the value from which a step drops.
func (t *track) registersAbove(s step) (all []register) {
	digits := max(decimals(t.first.Value), decimals(s.from.Value), decimals(s.to.Value))
	for scale := range min(digits, mostScale) + 1 {
		for _, size := range []float64{1 << 16, 1 << 32} {
			modulus := size / math.Pow10(scale)
			all = append(all, register{modulus, 0, scale == digits}, register{modulus, -modulus / 2, true})
		}
	}
	powerOfTwo := math.Exp2(math.Floor(math.Log2(s.from.Value)) + 1)
	powerOfTen := math.Pow(10, math.Floor(math.Log10(s.from.Value))+1)
	if s.to.Value < 0 {
		all = append(all, register{2 * powerOfTwo, -powerOfTwo, false})
	}
	for _, modulus := range []float64{powerOfTwo, powerOfTen} {
		all = append(all, register{modulus: modulus})
	}
	return slices.DeleteFunc(all, func(r register) bool {
		return !r.common && !(leastModulus <= r.modulus && r.modulus <= mostModulus)
	})
}

// wrapFit says how well a drop fits a wrap. It is zero if the drop fits none.
type wrapFit struct {
	register
	wrapped float64 // the size of the step if it is a wrap
	off     float64 // how far that is from the usual step
	chance  float64 // roughly the probability that a restart fits as well
}

// fitWrap returns the wrap that fits a step best, other than the one that the spec states.
func (t *track) fitWrap(s step) (best wrapFit) {
	isKnownWrap := s.kind == functions.StepWrap
	if s.to.Value >= s.from.Value || isKnownWrap || s.kind == functions.StepStarted {
		return best
	}
	if t.Modulus > 0 && s.lap > 0 && s.counted <= 3*max(t.pace.fastest*s.seconds(), t.finest) {
		return best
	}
	for _, r := range t.registersAbove(s) {
		fit, ok := t.fitRegister(s, r)
		if ok && r.modulus != t.Modulus && (best.modulus == 0 || fit.off < best.off) {
			best = fit
		}
	}
	return best
}

func (t *track) fitRegister(s step, r register) (wrapFit, bool) {
	top := r.lowest + r.modulus
	wrapped := r.modulus - s.from.Value + s.to.Value
	inRange := max(s.from.Value, t.pace.peak) < top && s.to.Value >= r.lowest
	if !inRange || wrapped >= r.modulus/2 || r.lowest < 0 && s.to.Value >= 0 {
		return wrapFit{}, false
	}
	usual := t.pace.usualIn(s.seconds(), r.modulus/2)
	most := max(usual.most, t.finest)
	if r.common { // Traffic comes in bursts, and the last one may be long ago.
		most = max(most, t.pace.fastest*s.seconds())
	}
	crosses := top-s.from.Value <= 2*most
	if !crosses || wrapped > 3*most || wrapped < usual.least/2 {
		return wrapFit{}, false
	}
	off, digit := math.Abs(wrapped-usual.mean), lastDigit(s.from.Value, s.to.Value)
	if s.to.Value == 0 && off > digit && wrapped > headroom*digit { // A long step rarely ends at exactly 0, unless it is a restart.
		return wrapFit{}, false
	}
	leeway := max(2*off, usual.most-usual.least, digit)
	return wrapFit{r, wrapped, off, min(leeway, wrapped) / r.modulus}, true
}

// wraps notices a counter that drops just when it would have passed the end of a register.
type wraps struct {
	restarts int // that did not fit a wrap. Each was a further opportunity for a coincidence.
	inRow    int // drops that fit the same modulus as last
	last     step
	fit      wrapFit // of last
	found    bool

	awaitsChange bool // the counter has not changed since last, so that may still turn out to be a glitch
}

const (
	// fewWraps in a row are enough for a common register, however loosely they fit. Others need more.
	fewWraps = 3

	// A single drop is enough if a restart is at most this likely to fit as well.
	chanceIfCommon  = 0.35
	chanceOtherwise = 0.02
)

func (w *wraps) see(t *track, s step) {
	if w.awaitsChange && s.change() != 0 {
		w.awaitsChange = false
		if s.kind == functions.StepTakenBack { // The drop was a glitch.
			w.inRow--
			w.found = false
		}
	}
	switch {
	case w.found:
	case t.fit.modulus > 0:
		w.seeFit(t, s)
	case s.kind == functions.StepRestart:
		t.unfitRestarts++
		w.restarts += w.inRow + 1
		w.inRow = 0
	}
}

// seeFit notes a drop that fits a wrap. Among many daily totals, some end near a power of two or of ten by chance. So
// the restarts of all series count as opportunities for a coincidence, before a single drop is believed.
func (w *wraps) seeFit(t *track, s step) {
	if t.fit.modulus != w.fit.modulus {
		w.restarts += w.inRow
		w.inRow = 0
	}
	w.inRow++
	w.last, w.fit = s, t.fit
	w.awaitsChange = true
	limit, enough := chanceOtherwise, fewWraps+1+2*w.restarts
	if t.fit.common {
		limit, enough = chanceIfCommon, fewWraps
	}
	opportunities := float64(max(w.restarts, t.unfitRestarts) + 1)
	w.found = w.inRow >= enough || t.fit.chance*opportunities*opportunities <= limit
}

func (w *wraps) judge(t *track) *diagnosis {
	if !w.found || w.awaitsChange && !t.ended {
		return nil
	}
	s := w.last
	symptom := fmt.Sprintf("went %s, which looks like a wrap with a modulus of %s", s, number(w.fit.modulus))
	if t.Modulus > 0 {
		symptom += " rather than " + number(t.Modulus)
	}
	return &diagnosis{
		symptom: fmt.Sprintf("%s. The step was counted as %s instead of %s", symptom, number(s.counted), number(w.fit.wrapped)),
		cure:    "If the counter has restarted, the total is right. If it wraps around, write",
		edits:   t.withModulus(w.fit.modulus),
	}
}
