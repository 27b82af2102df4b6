package serieschecks

import (
	"fmt"

	"github.com/aggrun/aggrun/functions"
)

// ignoredStart notices a new start time that the rule has ignored, although the counter is small enough to have really
// restarted. For example, 2, 3, a restart and 4 look like a collector that continues from 3 to 4.
type ignoredStart struct {
	largestRise float64
	found       step
}

// risesAtStart is how many of its largest rises a counter may plausibly have made before its first point.
const risesAtStart = 10

func (g *ignoredStart) see(_ *track, s step) {
	isIgnored := s.newStart && s.kind == functions.StepPlain && s.from.Value > 0
	if isIgnored && s.to.Value <= risesAtStart*max(g.largestRise, 1) {
		g.found = s
	}
	if s.rises() {
		g.largestRise = max(g.largestRise, s.counted)
	}
}

func (g *ignoredStart) judge(*track) *diagnosis {
	if !g.found.newStart {
		return nil
	}
	return &diagnosis{
		symptom: fmt.Sprintf("got a new start time while it went %s. That was treated as the restart of a collector, so "+
			"the total is too low by %s if the counter itself restarted", g.found, number(g.found.from.Value)),
		cure: "With " + anyDrop + " as the function's last argument, every new start time counts as a restart. " +
			"Use that only if no collector reports lifetime totals in this source",
	}
}
