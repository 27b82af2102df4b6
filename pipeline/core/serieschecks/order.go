package serieschecks

import (
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the signs that a window has discarded samples that it later needed. A window keeps few samples of a
// plain rise, and decides that for each partition as the samples arrive.

// thinnedFrom is the number of samples from which a window keeps only some.
const thinnedFrom = 64

// isThinned reports whether the longest window has so many samples of the track.
func (t *track) isThinned() bool {
	longest := t.plan.Advance
	for _, rollup := range t.plan.Rollups {
		longest = max(longest, int64(rollup.Spec.Window.Size))
	}
	return t.steps >= thinnedFrom && t.meanStep()*thinnedFrom <= longest
}

// needsNeighbours reports whether a step would count something else without the samples around it.
func (s step) needsNeighbours() bool {
	if s.kind == functions.StepTakenBack {
		return math.Abs(s.change()) >= largeDrop*s.to.Value
	}
	return s.kind != functions.StepPlain && s.kind != functions.StepCorrection
}

// arrivals is what a track knows about the order in which its samples have arrived.
type arrivals struct {
	partition stream.Partition                 // of the last sample
	moves     int                              // how often the series has changed its partition, at least
	recent    [functions.LateSamples + 1]int64 // a ring with the times of the last samples since the last move
	n         int                              // samples since the last move
	earliest  int64                            // the least of their times
	overtaken map[int64]bool                   // the times of waiting samples that are far out of order
}

func (a *arrivals) arrive(id stream.Partition, time int64) {
	if id != a.partition {
		a.moves++
		if time < slices.Max(a.recent[:]) { // the partitions overlap in time, so the series has also moved back
			a.moves++
		}
		a.partition = id
		a.n = 0
	}
	if a.n == 0 || time < a.earliest {
		a.earliest = time
	}
	oldest := &a.recent[a.n%len(a.recent)]
	if a.n >= len(a.recent) && a.earliest < time && time < *oldest {
		a.overtaken[time] = true
	}
	*oldest = time
	a.n++
}

// scattered notices a counter that alternates between partitions, and has restarts, glitches, a condition or a rate.
type scattered struct{ irregular bool }

func (c *scattered) see(_ *track, s step) { c.irregular = c.irregular || s.needsNeighbours() }

func (c *scattered) judge(t *track) *diagnosis {
	hasCondition := slices.ContainsFunc(t.Uses, func(u planner.Use) bool { return u.Condition != "" })
	if !c.irregular && !hasCondition && !hasRate(t.argument) || t.moves < 2 || !t.isThinned() {
		return nil
	}
	return &diagnosis{
		symptom: "has its records spread over several partitions, so a long window can miscount its restarts, " +
			"its glitches, or the condition of increase_if, and its rate can be slightly too high",
		cure: "Have the producer key the records by series, so that each series stays in one partition",
	}
}

// disordered notices a restart or a glitch that has arrived after the samples around it may have been discarded.
// The same goes for a step that exceeds max_rate, because the discarded samples decide how much slack it gets.
type disordered struct {
	found *step
	stood bool // the last step was no change
}

func (d *disordered) see(t *track, s step) {
	catchesUp := d.stood && s.rises() // A window keeps the samples around a standstill for this case.
	if s.overtaken && (s.needsNeighbours() || t.isTooFast(s) && !catchesUp) {
		found := s
		d.found = &found
	}
	d.stood = s.change() == 0
}

// isOutlier reports whether a sample from before the last one cannot lie on the way of a counter that has only risen.
func (t *track) isOutlier(p functions.Point) bool {
	if t.falls > 0 || t.lapped || p.Value == t.first.Value {
		return false
	}
	if p.Value <= t.first.Value/2 || p.Value >= 2*t.last.Value {
		return true
	}
	return t.isTooFast(step{from: p, to: t.last}) || t.first.Time <= p.Time && t.isTooFast(step{from: t.first, to: p})
}

func (d *disordered) judge(t *track) *diagnosis {
	if d.found == nil && !t.missedGlitch || !t.isThinned() {
		return nil
	}
	what := "has a glitch"
	if d.found != nil {
		what = "went " + d.found.String()
	}
	return &diagnosis{
		symptom: fmt.Sprintf("%s, in a record that arrived more than %d samples out of order. The samples around it may "+
			"already have been discarded, so the increase of that window can be wrong", what, functions.LateSamples),
		cure: "Have the producer send each series in order of time, or exclude invalid readings with where",
	}
}
