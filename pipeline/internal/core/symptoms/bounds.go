package symptoms

import "fmt"

// This file has the signs, beside jump, that a counter needs a max_rate, or another one.

const (
	wrapAt   = 1 << 32
	headroom = 10 // of a max_rate above the fastest growth so far, where the symptom allows that much
)

// fitsWrap reports whether a drop can be a wrap of a counter that has grown by at most so much.
func fitsWrap(s step, most float64) bool {
	return s.drops() && s.from.Value < wrapAt && s.to.Value >= 0 && wrapAt+s.change() <= min(most, wrapAt/2)
}

// wraps notices a counter of 32 bits: it drops just when it would have passed 2^32.
type wraps struct {
	fastest float64 // rise
	longest float64 // seconds of a wrap
	inRow   int
}

const fewWraps = 3

func (w *wraps) see(_ *track, s step) {
	switch {
	case !s.drops():
		w.fastest = max(w.fastest, s.change()/s.seconds())
	case fitsWrap(s, 2*w.fastest*s.seconds()):
		w.inRow, w.longest = w.inRow+1, max(w.longest, s.seconds())
	case w.inRow < fewWraps:
		w.inRow = 0
	}
}

func (w *wraps) judge(t *track) *diagnosis {
	if w.inRow < fewWraps {
		return nil
	}
	// Under a bound that allows 2^32 in one step, any drop could be a wrap, so none counts as one.
	rate := min(roundUp(headroom*w.fastest), roundUp(0.45*wrapAt/w.longest))
	return &diagnosis{
		symptom: "wraps around at 2^32, so the increase just before each wrap is not counted",
		cure:    "Set max_rate to the counter's maximum increase per second. For example, write", edits: t.withMaxRate(rate),
	}
}

// takenBack notices a counter whose restarts pass for glitches, since it counts to the same value each time.
type takenBack struct {
	counted float64 // since the first of the drops
	drops   int
	fastest float64
}

func (b *takenBack) see(_ *track, s step) {
	b.fastest = max(b.fastest, s.change()/s.seconds())
	if s.to.Value < s.from.Value/2 && s.drops() {
		if b.counted > 0 || b.drops == 0 {
			b.counted, b.drops = 0, 0
		}
		b.drops++
	}
	b.counted += s.counted
}

func (b *takenBack) judge(t *track) *diagnosis {
	if b.drops < fewDrops || b.fastest == 0 {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("has returned to the same value after %d drops, so the drops are treated as glitches "+
			"and no increase is counted for them", b.drops),
		cure:  "If they are counter resets, set max_rate to the counter's maximum increase per second. For example, write",
		edits: t.withMaxRate(roundUp(2 * b.fastest)),
	}
}

// returns notices a glitch that was counted as a restart, since the counter was too low to be steady: it drops, and its
// next change leads back to where it was, far faster than it ever grows. Counters of the day's total are that low each
// morning.
type returns struct {
	rises         int
	fastest, last float64 // the speeds of rises; the last one may turn out to be a spike
	drop          step    // the last change, if it was one
	found         *step   // from before the drop to the return
	counted       float64 // by found
}

const fewRises = 50

func (r *returns) see(_ *track, s step) {
	switch {
	case s.change() == 0 || r.found != nil:
	case s.drops():
		r.drop, r.last = s, 0
	case r.drop.drops():
		whole, counted := step{from: r.drop.from, to: s.to}, r.drop.counted+s.counted
		if r.rises >= fewRises && 0 <= whole.change() && whole.change() <= r.fastest*whole.seconds() && counted-whole.change() > 3*r.fastest*s.seconds() {
			r.found, r.counted = &whole, counted
		}
		r.drop = step{}
	default:
		r.rises, r.fastest, r.last = r.rises+1, max(r.fastest, r.last), s.change()/s.seconds()
	}
}

func (r *returns) judge(t *track) *diagnosis {
	if r.found == nil {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("dropped from %s and immediately returned to %s, "+
			"which was counted as a counter reset and an increase of %s",
			number(r.found.from.Value), number(r.found.to.Value), number(r.counted)),
		cure:  "If this was a glitch, set max_rate to the counter's maximum increase per second. For example, write",
		edits: t.withMaxRate(roundUp(2 * r.fastest)),
	}
}

// refused notices a counter that is faster than its max_rate. A spike is refused too, but falls again, and a meter is
// seldom replaced.
type refused struct {
	last    float64 // the speed of the last change, if that was a refused rise
	rises   int     // that have stayed
	fastest float64
}

const fewRefused = 5

func (r *refused) see(t *track, s step) {
	if s.change() == 0 {
		return
	}
	switch {
	case s.drops() && r.rises < fewRefused && s.to.Value > t.MaxRate*s.seconds() && !fitsWrap(s, wrapAt): // the end of a spike
		r.rises, r.fastest = 0, 0
	case r.last > 0 && s.change()/s.seconds() > r.last/fasterAfterDrop:
		r.rises, r.fastest = r.rises+1, max(r.fastest, r.last)
	}
	if r.last = 0; s.counted == 0 {
		r.last = s.change() / s.seconds()
	}
}

func (r *refused) judge(t *track) *diagnosis {
	if r.rises < fewRefused {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("has grown faster than its max_rate %d times, by up to %s per second, "+
			"and those increases were not counted", r.rises, number(roundUp(r.fastest))),
		cure: "If the counter really can grow that fast, write", edits: t.withMaxRate(roundUp(headroom * r.fastest)),
	}
}
