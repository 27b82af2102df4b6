package months

import (
	"math"
	"slices"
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

// growth returns by how much a counter has grown since the reading before a record, and whether that counts.
func (e *expectation) growth(r *record, o output, s share) (float64, share) {
	before := e.readingBefore(r)
	if math.IsNaN(r.reading) || before == nil {
		return 0, out
	}
	versions := e.since(before.measured)
	some := func(is func(*deployment) bool) bool { return slices.ContainsFunc(versions, is) }
	first := before.at < e.start
	if r.partition.Topic == secondTopic && (first || s == doubtful || before.owed == 0) && some(func(d *deployment) bool { return !d.second }) {
		return math.Inf(1), doubtful // any earlier reading may be the last one that was read
	}
	grown, gap := stepOf(before.field(o.field), r.field(o.field)), r.at-before.at
	history := e.historyOf(r)
	if counts := lastSteps(history, o.field); slices.Min(counts) != slices.Max(counts) {
		if e.mayHaveForgotten(history[:len(history)-1], o) {
			return slices.Max(counts), doubtful // Without the readings before a glitch, nothing is taken back.
		}
		grown = counts[0]
	}
	isAdded := some(func(d *deployment) bool { return !d.computes(o.meaning) })
	if first && isAdded {
		grown = max(grown, growthFromLateBaseline(r, before, o.field))
	}
	counts, oldLimits := gap <= e.by.maxGap, e.end <= max(e.oldLimits, e.mixed)
	differs := func(d *deployment) bool { return gap <= d.maxGap != counts }
	switch {
	case s == doubtful, before.unread[e.size], e.ofReading(before) == doubtful:
		return math.Inf(1), doubtful
	case oldLimits && e.any(differs):
		return grown, doubtful
	case first && counts && some(differs):
		return grown, doubtful // a series that was forgotten stays so
	case !counts:
		return 0, out
	case first && e.mayHaveMissed(before, o):
		return grown, doubtful // a counter that is added begins with a baseline, too
	}
	if before != r.previous {
		e.seen[readingLeftOut]++
	}
	if r.isLate() {
		e.seen[lateReading]++
	}
	return grown, in
}

// mayHaveMissed reports whether a counter may have begun with a baseline after a reading.
func (e *expectation) mayHaveMissed(r *record, o output) bool {
	lacksCounter := func(d *deployment) bool { return !d.computes(o.meaning) }
	return r.at < max(e.baselines, e.skipped) || slices.ContainsFunc(e.since(r.measured), lacksCounter)
}

// growthFromLateBaseline returns the most that a counter can grow at r if it was added after it had missed the reading
// before. An older reading that arrived later is then the last one that it has seen, as the manual admits.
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
	least := min(0, slices.Min(lastSteps(e.historyOf(r), field)))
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

// historyOf returns the readings up to r on which its step can depend. They begin with the last steady step before.
func (e *expectation) historyOf(r *record) []*record {
	history := []*record{r}
	for before := e.readingBefore(r); before != nil; before = e.readingBefore(before) {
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
func lastSteps(history []*record, field string) []float64 {
	level, since, counted, step := math.NaN(), 0.0, 0.0, 0.0
	for i := 1; i < len(history); i++ {
		before, value := history[i-1].field(field), history[i].field(field)
		step = stepOf(before, value)
		counted = step
		switch {
		case math.Abs(value-level) < min(math.Abs(step), 0.1*level):
			counted = value - level - since
			level, since = value, 0
		case isSteady(before, value):
			level, since = value, 0
		case value > before && before != level:
			level = math.NaN()
		default:
			since += step
		}
	}
	return []float64{counted, step}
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
