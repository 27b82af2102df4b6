package serieschecks

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
)

// gradualRestart notices a restart that is followed at once by a further drop. If a daily total is averaged over a few
// minutes, it reads 7000, 1000, 0 around midnight, and the 1000 count as growth.
type gradualRestart struct {
	previous      step
	restart, drop step
	stands        bool // the next change has not taken the two back as a glitch
}

func (g *gradualRestart) see(t *track, s step) {
	previous := g.previous
	g.previous = s
	switch {
	case g.stands || s.change() == 0:
	case g.drop.drops() && s.kind == functions.StepTakenBack:
		g.drop = step{}
	case g.drop.drops():
		g.stands = !s.drops()
	case previous.kind == functions.StepRestart && previous.counted > 0 && s.drops() && !t.isLastDigit(s, -s.change()):
		g.restart, g.drop = previous, s
	}
}

func (g *gradualRestart) judge(t *track) *diagnosis {
	// A solar inverter stays at 0 until the morning, and so may a glitch. Only the next change tells them apart.
	if !g.stands && !(g.drop.drops() && t.ended) {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("dropped %s, and at once further to %s. The first drop was treated as a restart, so %s was "+
			"counted as growth. That is wrong if the readings are averages over time, or if the value only sank towards 0",
			g.restart, number(g.drop.to.Value), number(g.restart.counted)),
		cure: "Have the producer send the last reading of each interval rather than the mean, or use a total that is never " +
			"reset. If the counter really restarted twice, the total is right",
		urgent: true,
	}
}
