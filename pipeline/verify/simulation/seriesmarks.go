package simulation

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file judges the warnings that a single result gets from its series: for a counter that has fallen, and for a sample
// from before a bad record.

// ofSeries has these warnings.
const ofSeries = stream.IncreaseNegative | stream.SampleOutdated

func (s *script) followsSeries() bool {
	return slices.ContainsFunc(s.spec.Operations, follows) || slices.ContainsFunc(followedAggregates, s.hasFollowed)
}

// eachSeries calls visit for each function of series in the spec, with the points of each series of the group.
func (g followedGroup) eachSeries(visit func(function string, points []point)) {
	inColumn := func(function, column string) {
		for _, points := range g.points(column) {
			visit(function, points)
		}
	}
	for _, f := range followedAggregates {
		if g.s.hasFollowed(f) {
			inColumn(f.function, f.argument)
		}
		if !slices.Contains(g.s.spec.Operations, f.function) {
			continue
		}
		for source := range g.s.spec.Sources {
			for i := range g.s.fieldsOf(source) {
				inColumn(f.function, g.s.fieldColumn(source, i))
			}
		}
	}
}

// noteFalls looks at the counters of the group. It has to be called before the history moves past the window.
func (g *followedGroup) noteFalls() {
	g.eachSeries(func(function string, points []point) {
		if ofCounters(function) {
			g.hasFallen = g.hasFallen || g.falls(function, points)
			g.mayBeThinned = g.mayBeThinned || len(points) >= manyPoints
		}
	})
}

// checkNegative checks that a result has IncreaseNegative exactly if one of its counters has fallen. Under top, those of all
// groups of the window count.
func (g followedGroup) checkNegative(r *stream.Result, groups []followedGroup) {
	if g.s.spec.Top == nil {
		groups = []followedGroup{g}
	}
	var want, mayBeThinned bool
	for _, group := range groups {
		want = want || group.hasFallen
		mayBeThinned = mayBeThinned || group.mayBeThinned
	}
	switch got := r.Warnings.Has(stream.IncreaseNegative); {
	case got == want:
	case mayBeThinned:
		g.w.allow(allowance.ThinnedCounter)
	default:
		g.violate("W3: %s: window %s, group %q: counter-corrected is %v", g.l.sink, g.w.clockTime(g.start), split(g.id), got)
	}
}

// falls reports whether a counter has lost more than a flicker during a stay in the group, or keeps the rate of such a step.
func (g followedGroup) falls(function string, points []point) bool {
	if last := points[len(points)-1]; last.carried {
		var kept exactTotal
		kept.addRate([]point{last}, g.start, g.size(), g.s.maxGap())
		return function == "rate" && !last.elsewhere && kept.rates != nil && exceedsFlicker(-last.counted, last.value)
	}
	var grown, reading float64
	for _, p := range points {
		switch {
		case p.elsewhere && exceedsFlicker(-grown, reading):
			return true
		case p.elsewhere:
			grown = 0
		case !p.carried:
			grown += p.grew
			reading = p.value
		}
	}
	return exceedsFlicker(-grown, reading)
}

// exceedsFlicker judges the fall of a counter to a reading. All values are whole numbers.
func exceedsFlicker(fall, reading float64) bool {
	isOneStep := fall < 100 && reading >= 1000*fall && math.Mod(reading, fall) == 0
	return fall > 2 && !isOneStep
}

// exposedFrom returns the earliest time at which one more sample would have replaced one that the group's result depends on.
// It is the start of the window if there is no such sample.
func (g followedGroup) exposedFrom() int64 {
	from := g.start
	g.eachSeries(func(function string, points []point) {
		for len(points) > 1 && points[1].carried {
			points = points[1:]
		}
		before := points[0]
		until := g.start + g.size()
		if len(points) > 1 {
			until = points[1].at
		}
		holds := !before.elsewhere && min(until, before.at+g.s.maxGap()) > g.start
		isHeld := function == "integral" || function == "time_weighted_mean"
		hasStep := len(points) > 1 && !points[1].elsewhere
		switch {
		case isHeld && holds:
			from = min(from, before.at)
		case !isHeld && hasStep && until-before.at <= g.s.maxGap(), function == "rate" && !hasStep && holds:
			from = min(from, before.at+1)
		}
	})
	return from
}

// exposures returns, for each group of a window, the times at which a bad record has to mark its result.
func (j *judge) exposures(groups []followedGroup) map[string]span {
	all := map[string]span{}
	earliest := int64(never)
	for _, g := range groups {
		all[g.id] = span{g.exposedFrom(), g.start}
		earliest = min(earliest, all[g.id].from)
	}
	if j.s.spec.Top != nil { // Each rank depends on all groups.
		for _, g := range groups {
			all[g.id] = span{earliest, g.start}
		}
	}
	return all
}

// checkOutdated checks that a result has SampleOutdated only if a bad record can be in exposed, and that it has a warning if
// one is.
func (g followedGroup) checkOutdated(r *stream.Result, exposed span) {
	if g.w.forgets != 0 || g.w.olderReleaseCommits {
		return
	}
	if r.Warnings.Has(stream.SampleOutdated) {
		possible := exposed
		if !g.w.scripts[0].followsSeries() || !g.w.scripts[1].followsSeries() {
			possible.from = g.s.pane(exposed.from) // A spec without series remembers only the pane of a bad record.
		}
		_, explained := g.explain(g.l, stream.BadRecords, possible)
		if !explained || exposed.from == exposed.until {
			g.violate("W2: %s: window %s, group %q has no sample from before a bad record", g.l.sink, g.w.clockTime(g.start), split(g.id))
		}
		return
	}
	if r.Warnings.Has(stream.BadRecords | stream.FromStarts) {
		return
	}
	w := judgedWindow{times: span{g.start, g.start + g.size()}, results: []stream.Result{*r}}
	var flaws []flaw
	for _, bad := range g.received(g.l, exposed) {
		isWarnedOf := r.Warnings.Has(stream.BegunByOlderRelease) && g.wasReadByOlderRelease(bad)
		if bad.what == garbage && !bad.dismissal.needsNoWarning && !isWarnedOf {
			flaws = append(flaws, flaw{g.id, bad.String() + " is bad, and may have replaced a sample", g.excuse(bad, w)})
		}
	}
	g.checkFlawsAreAllowed(g.l, w, flaws)
}

// wasReadByOlderRelease reports whether a release without warnings has committed an offset after a record. Its checkpoint does
// not say that the record was bad, so BegunByOlderRelease is the only warning that a result can get for it.
func (j *judge) wasReadByOlderRelease(r receivedRecord) bool {
	isAfter := func(start noticedStart) bool {
		return start.afterOlderRelease && r.at <= start.at && r.offset < start.offset
	}
	return slices.ContainsFunc(j.w.starts[r.book.id], isAfter)
}
