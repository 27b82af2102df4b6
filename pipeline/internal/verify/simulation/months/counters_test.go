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
	grown, gap := r.field(o.field), r.at-before.at
	if r.reading >= before.reading {
		grown -= before.field(o.field)
	}
	if e.endsGlitch(r) {
		peak := e.readingBefore(before)
		beforePeak := e.readingBefore(peak)
		pause := max(before.at-peak.at, peak.at-beforePeak.at)
		forgets := func(d *deployment) bool { return pause > d.maxGap }
		if e.mayHaveMissed(beforePeak, o) || slices.ContainsFunc(e.since(beforePeak.measured), forgets) {
			return grown, doubtful // Without the readings before the drop, the counter simply grows from there.
		}
		grown -= peak.field(o.field)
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
		grown := r.field(field)
		if r.reading >= older.reading {
			grown -= older.field(field)
		}
		most = max(most, grown)
	}
	return most
}

// endsGlitch reports whether a steady counter has dropped and returns with this reading, as in 66, 67, 28, 68. A meter
// that restarts can write that by chance. The manual says that such a drop is no restart, and is taken back.
func (e *expectation) endsGlitch(r *record) bool {
	drop := e.readingBefore(r)
	peak := e.readingBefore(drop)
	if peak == nil || e.readingBefore(peak) == nil {
		return false
	}
	level := peak.reading
	rise := level - e.readingBefore(peak).reading
	steady := rise > 0 && rise < 0.02*level
	returns := r.reading >= 0.98*level && r.reading <= 1.1*level && math.Abs(r.reading-level) < r.reading-drop.reading
	return steady && drop.reading < 0.98*level && returns
}
