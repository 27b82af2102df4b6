package symptoms

import (
	"fmt"
	"math"
)

// jump notices a window in which a counter grew far faster than in all others, or fell faster than it ever grew:
// the window ended inside a spike, the meter was replaced, or it returned from a glitch to a value too far off.
//
// A kettle does that too, on a plug that otherwise idles. So one step must hold most of the window's growth, and
// unless the counter has dropped at about that time, the step must be huge.
type jump struct {
	windows          int
	open, top, worst growth  // of the window that is open, of the fastest, and of the one that fell fastest
	second           float64 // the speed of the fastest window but top
	usual            float64 // the speed of the fastest step in all windows but top
	dropped          bool    // in the last window that was closed
}

const (
	fewWindows      = 4
	fasterAfterDrop = 20
	fasterOtherwise = 500
	smallRise       = 0.02 // of the counter's value
)

// growth is what a counter did in one window.
type growth struct {
	number          int
	counted         float64
	length          int64
	largest         step // by the amount that it counts, or takes back
	drops, nearDrop bool // it has a drop; it or a window beside it has
}

func (g *growth) speed() float64 { return g.counted / max(float64(g.length)/1e9, 1e-3) }

// fastest is the speed of the largest step, unless that was taken back.
func (g *growth) fastest() float64 {
	return max(min(g.largest.counted, g.counted)/g.largest.seconds(), g.speed())
}

func (j *jump) see(_ *track, s step) {
	if s.opens && j.open.number > 0 {
		j.close()
	}
	g := &j.open
	g.number, g.counted, g.length, g.drops = j.windows+1, g.counted+s.counted, g.length+s.length(), g.drops || s.drops()
	if math.Abs(s.counted) > math.Abs(g.largest.counted) {
		g.largest = s
	}
}

func (j *jump) close() {
	g := j.open
	g.nearDrop = g.drops || j.dropped
	j.windows, j.open, j.dropped = j.windows+1, growth{}, g.drops
	j.top.nearDrop = j.top.nearDrop || g.drops && j.top.number == g.number-1
	if g.speed() < j.worst.speed() {
		j.worst = g
	}
	if g.speed() > j.top.speed() {
		g, j.top = j.top, g
	}
	j.second, j.usual = max(j.second, g.speed()), max(j.usual, g.fastest())
}

func (j *jump) judge(t *track) *diagnosis {
	closed := *j
	closed.close()
	return closed.verdict(t)
}

func (j *jump) verdict(t *track) *diagnosis {
	if j.windows < fewWindows {
		return nil
	}
	switch s := j.top.largest; {
	case j.top.speed() > 0 && -j.worst.speed() > j.top.speed():
		return jumped(t, j.worst, max(j.usual, j.top.fastest()), "fell faster in that window than it grew in any other")
	case j.second == 0 || 2*s.counted < j.top.counted:
	case j.top.nearDrop && j.top.speed() > fasterAfterDrop*j.second,
		j.top.speed() > fasterOtherwise*j.second && s.counted > smallRise*s.to.Value:
		return jumped(t, j.top, j.usual, fmt.Sprintf("grew %.0f times faster in that window than in any other",
			j.top.speed()/j.second))
	}
	return nil
}

// jumped names a max_rate well above the usual speed, and well below that of the jump.
func jumped(t *track, g growth, usual float64, how string) *diagnosis {
	s := g.largest
	between := math.Sqrt(usual * math.Abs(s.counted) / s.seconds())
	return &diagnosis{
		symptom: fmt.Sprintf("jumped from %s to %s, so it %s", number(s.from.Value), number(s.to.Value), how),
		cure: "If this was a glitch or the meter was replaced, set max_rate to the counter's maximum increase per " +
			"second. For example, write",
		edits: t.withMaxRate(roundUp(max(usual, min(headroom*usual, between)))),
	}
}
