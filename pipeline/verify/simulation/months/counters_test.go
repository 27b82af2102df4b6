package months

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file has the counters of the meters, and says by how much they grow in a window. Say that a meter reads 10, 14
// and 20, and that the 14 is a duplicate or arrives after its window was written. Then the 20 adds 10, and not 6.

const (
	readingLeftOut = "a difference that covers a late or duplicate reading"
	lateReading    = "a late reading that counts in an open window"
)

// read gives a record the next reading of the meter.
func (m *meter) read(d dice, r *record) {
	r.reading = float64(1 + d.IntN(50))
	r.previous = m.last
	if m.last != nil && !m.restarts && !d.oneIn(60) {
		r.reading += m.last.reading
	}
	m.restarts = false
	m.last = r
}

// readLate gives a late record a reading that fits between those before and after its time.
func (m *meter) readLate(d dice, r *record) {
	var next *record
	before := m.last
	for before.measured > r.measured {
		next = before
		before = before.previous
	}
	if next == nil {
		m.read(d, r)
		return
	}
	r.reading = before.reading + float64(1+d.IntN(50))
	if next.reading >= before.reading {
		r.reading = min(r.reading, next.reading)
	}
	r.previous = before
	next.previous = r
}

// readingBefore returns the last earlier reading of a record's series that may have counted, or nil.
func (e *expectation) readingBefore(r *record) *record {
	before := r.previous
	for before != nil && e.ofReading(before) == out {
		before = before.previous
	}
	if before != nil && e.by.byPartition && before.partition != r.partition {
		return nil
	}
	return before
}

// ofReading says whether a reading is a part of its series, which late and repeated ones need not be.
func (e *expectation) ofReading(r *record) share {
	switch {
	case !r.isLate() && r.original == nil:
		return in
	case r.at < min(e.start, e.shardOf(r.partition).writtenThrough(e.size)):
		return r.counted[e.size]
	}
	return e.ofUnique(r)
}

// addGrowth adds a record to the i-th output of its group, which is the increase of a counter.
func (e *expectation) addGrowth(group *expectedGroup, i int, r *record, part share) {
	if math.IsNaN(r.reading) {
		return
	}
	o := e.by.outputs[i]
	grown := e.growth(r, o, part)
	e.noteStep(&group.marks, i, r, grown)
	group.values[i].least += grown.least
	group.values[i].most += grown.most
	group.samples[i].add("sum", 1, part)
	if grown.least != grown.most && o.field == "c" {
		e.plain = false
	}
}

// growth returns by how much a counter has grown at a record, since the reading before it.
func (e *expectation) growth(r *record, o output, part share) bounds {
	before := e.readingBefore(r)
	if before == nil {
		return bounds{}
	}
	if part == doubtful || e.mayFollowAnyReading(r, before) {
		return bounds{e.leastGrowth(r, o.field, true), math.Inf(1)}
	}
	history := e.historyOf(r)
	step, withoutHistory := lastSteps(history, o.field)
	upTo := func(most float64) bounds { return bounds{e.leastGrowth(r, o.field, false), max(most, 0)} }

	some := func(is func(*deployment) bool) bool { return slices.ContainsFunc(e.since(before.measured), is) }
	isFirst := before.at < e.start // It is the first reading of its series in the window.
	gap := r.at - before.at
	counts := gap <= e.by.maxGap
	decidesOtherwise := func(d *deployment) bool { return gap <= d.maxGap != counts }
	lacksCounter := func(d *deployment) bool { return !d.computes(o.meaning) }
	fromLateBaseline := growthFromLateBaseline(r, before, o.field)
	most := max(step, withoutHistory)

	switch {
	case isFirst && fromLateBaseline > 0 && some(lacksCounter) && e.warnsAheadOf(stream.WindowsUncertain):
		return upTo(max(most, fromLateBaseline))
	case e.any(decidesOtherwise) && e.warnsOf(oldState):
		return upTo(most)
	case isFirst && counts && some(decidesOtherwise) && e.warnsAheadOf(stream.WindowsUncertain):
		return upTo(most) // A series that the old max_gap has dropped looks new.
	case !counts:
		return bounds{}
	case isFirst && e.mayHaveMissed(before, o) && e.excusesBaseline(before):
		return upTo(most)
	case step != withoutHistory && e.mayHaveForgotten(history[:len(history)-1], o) && e.excusesBaseline(history[0]):
		return upTo(most) // Without the readings before a glitch, nothing is taken back.
	}
	if before != r.previous {
		e.count(readingLeftOut)
	}
	if r.isLate() {
		e.count(lateReading)
	}
	return bounds{step, step}
}

// excusesBaseline reports whether a series may lack an earlier reading.
func (e *expectation) excusesBaseline(missed *record) bool {
	if e.warnsOf(stream.WindowsUncertain | recordsLost) {
		return true
	}
	if missed.at < e.skipped {
		return e.allows(allowance.Baseline)
	}
	return e.warnsAheadOf(stream.WindowsUncertain)
}

// mayFollowAnyReading reports whether it is in doubt that the reading before a record has counted, and the window has an
// excuse for that. Any earlier reading may then be the last one that the series has.
func (e *expectation) mayFollowAnyReading(r, before *record) bool {
	lacksSecond := func(d *deployment) bool { return !d.second }
	mayBeUnread := before.at < e.start || before.owed == 0
	wasNotRead := r.partition.Topic == secondTopic && mayBeUnread && slices.ContainsFunc(e.since(before.measured), lacksSecond)
	if !wasNotRead && !before.unread[e.size] && e.ofReading(before) != doubtful {
		return false
	}
	const explains = recordsLost | stream.WindowsUncertain | stream.WindowsMixed | stream.RepeatsMissed
	return e.warnsOf(explains) || e.allows(allowance.StepAfterDoubt)
}

// mayHaveMissed reports whether a counter may have begun with a baseline after a reading.
func (e *expectation) mayHaveMissed(r *record, o output) bool {
	lacksCounter := func(d *deployment) bool { return !d.computes(o.meaning) }
	return r.at < max(e.baselines, e.skipped) || slices.ContainsFunc(e.since(r.measured), lacksCounter)
}

// growthFromLateBaseline returns the most that a counter can grow at r if it was added after it had missed the reading
// before. An older reading that arrived later is then the last one that it has seen.
func growthFromLateBaseline(r, before *record, field string) float64 {
	most := 0.0
	for older := before.previous; older != nil; older = older.previous {
		if older.arrived <= before.arrived {
			continue
		}
		most = max(most, stepOf(older.field(field), r.field(field)))
	}
	return most
}

// leastGrowth returns the least that a reading can count if it is not known which readings have counted before it. That
// is negative if it can pass for a correction of one of them, or for the end of a glitch. Unless afterAny is set, it
// can only follow the reading before it, or an older one that arrived later.
func (e *expectation) leastGrowth(r *record, field string, afterAny bool) float64 {
	before := e.readingBefore(r)
	step, withoutHistory := lastSteps(e.historyOf(r), field)
	least := min(0, step, withoutHistory)
	for older := r.previous; older != nil; older = older.previous {
		if afterAny || older.arrived > before.arrived {
			least = min(least, stepOf(older.field(field), r.field(field)))
		}
	}
	return least
}

// stepOf returns what a step counts if it does not end a glitch. A meter that restarts soon after its last restart may
// keep more than half of its value, and the manual says that such a drop is a correction.
func stepOf(before, value float64) float64 {
	if value <= before/2 {
		return value
	}
	return value - before
}

func isSteady(before, value float64) bool {
	return value != before && math.Abs(value-before) < 0.1*value
}

// historyOf returns the readings up to r on which its step can depend. They begin with the last steady step before, or
// after a pause that has ended the series under each version.
func (e *expectation) historyOf(r *record) []*record {
	history := []*record{r}
	for before := e.readingBefore(r); before != nil; before = e.readingBefore(before) {
		pause := history[0].at - before.at
		bridgesPause := func(d *deployment) bool { return pause <= d.maxGap }
		if len(history) > 1 && !slices.ContainsFunc(e.since(before.measured), bridgesPause) {
			break
		}
		history = slices.Insert(history, 0, before)
		if len(history) > 2 && isSteady(before.reading, history[1].reading) {
			break
		}
	}
	return history
}

// lastSteps returns what the last step of a history counts, first for a counter that has seen all of it, and then for
// one that has missed its beginning. They differ if the step ends a glitch, as in 66, 67, 28, 68, which a meter that
// restarts can write by chance.
func lastSteps(history []*record, field string) (counted, step float64) {
	level := math.NaN() // the last value of the counter that was certainly no glitch
	since := 0.0        // what has been counted since
	for i := 1; i < len(history); i++ {
		before := history[i-1].field(field)
		value := history[i].field(field)
		step = stepOf(before, value)
		counted = step
		switch {
		case math.Abs(value-level) < min(math.Abs(step), 0.1*level):
			counted = value - level - since
			level = value
			since = 0
		case isSteady(before, value):
			level = value
			since = 0
		case value > before && before != level:
			level = math.NaN()
		default:
			since += step
		}
	}
	return counted, step
}

// mayHaveForgotten reports whether a counter may not have followed all of these readings.
func (e *expectation) mayHaveForgotten(readings []*record, o output) bool {
	pause := int64(0)
	for i := 1; i < len(readings); i++ {
		pause = max(pause, readings[i].at-readings[i-1].at)
	}
	forgets := func(d *deployment) bool { return pause > d.maxGap }
	return e.mayHaveMissed(readings[0], o) || slices.ContainsFunc(e.since(readings[0].measured), forgets)
}
