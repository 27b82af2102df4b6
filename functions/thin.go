package functions

import "slices"

// This file decides which samples the track of a counter or a gauge can drop to save memory. The remaining samples must
// give the same result and the same final state as all samples would, whatever the state was before the pane. Otherwise
// a daily window, which drops samples, could disagree with the sum of its hourly windows, which have too few to drop
// any.

// LateSamples is how many later samples of its series may arrive before a sample of a counter without any effect on the
// result. A track keeps that many of its last steps, so that the late sample still finds its neighbours.
const LateSamples = 24

// thin drops each sample that is not needed, provided that its two neighbours then form a usual step (see reaches). So
// two remaining samples are more than maxGap apart only if there never was a sample between them.
func (t *track) thin() {
	if t.thinRise() {
		return
	}
	s := &t.kept
	s.Sort(0)
	points, last := s.Points, len(s.Points)-1 // all samples from the index last on are kept
	if t.kind == Counter {
		last = max(last-LateSamples, 1)
	}
	needed := padded((*t.needed)[:0], last+1)
	*t.needed = needed
	allReach := t.reachesAll(points[0], points[last])
	if t.kind == Counter {
		t.noteLongest(points[:last+1])
		t.markNeeded(needed, allReach && len(s.Marks) == 0)
		t.markCatchUps(needed)
	}
	n := 1
	for i := 1; i < last; i++ {
		if !needed[i] && (allReach || t.reaches(points[n-1], points[i+1])) {
			continue
		}
		points[n] = points[i]
		if len(s.Marks) > 0 {
			s.Marks[n] = s.Marks[i]
		}
		n++
	}
	s.Points = append(points[:n], points[last:]...)
	if len(s.Marks) > 0 {
		s.Marks = append(s.Marks[:n], s.Marks[last:]...)
	}
	t.limit = max(FreeSamples, 2*(n+1))
}

// thinRise does what thin would do for the commonest track, that of a counter whose samples are in order and only
// rise, in a single pass. It reports whether the track is of that sort.
func (t *track) thinRise() bool {
	points := t.kept.Points
	last := len(points) - 1 - LateSamples
	if t.kind != Counter || len(t.kept.Marks) > 0 || len(points) < FreeSamples || !t.reachesAll(points[0], points[last]) {
		return false
	}
	before, longest := points[0], t.thinned.longest
	for i, p := range points[1:] {
		if p.Time <= before.Time || p.Value <= before.Value {
			return false
		}
		if p.Time-before.Time > longest && i < last && !t.thinned.covers(before.Time, p.Time) {
			longest = p.Time - before.Time
		}
		before = p
	}
	t.thinned = stretch{points[0].Time, points[last].Time, longest}
	t.kept.Points = append(points[:2], points[last-2:]...)
	t.limit = FreeSamples
	return true
}

// reachesAll reports whether reaches is true of any two samples between first and last.
func (t *track) reachesAll(first, last Point) bool {
	return !isBound(t.maxRate) && t.modulus == 0 && apart(first.Time, last.Time) <= uint64(t.maxGap)
}

// noteLongest extends t.thinned over points, before some of them are dropped. rate needs the longest step.
func (t *track) noteLongest(points []Point) {
	longest := uint64(t.thinned.longest)
	for i := 1; i < len(points); i++ {
		from, to := points[i-1].Time, points[i].Time
		if ns := apart(from, to); ns > longest && ns <= uint64(t.maxGap) && !t.thinned.covers(from, to) {
			longest = ns
		}
	}
	t.thinned = stretch{points[0].Time, points[len(points)-1].Time, int64(longest)}
}

// reaches reports whether the step from a to b is no gap, no faster than max_rate, and less than half the modulus. If
// the value does not drop either, the step is called usual: it counts its plain difference, whatever the state is.
func (t *track) reaches(a, b Point) bool {
	ns, rise := apart(a.Time, b.Time), b.Value-a.Value
	return ns <= uint64(t.maxGap) && !exceeds(rise, 0, ns, t.maxRate) && (t.modulus == 0 || rise < t.modulus/2)
}

// markNeeded sets needed for the samples of a counter that must be kept. These are the samples on both sides of each
// unusual step, of the two changes before it, which determine the level, and of the change after it, which may take it
// back. The start and the end of the track count as unusual, because other panes adjoin there. Also needed are the
// samples at which the condition changes, and the one at which the last step begins.
//
// onlyDrops says that drops are the only unusual steps in this track, which allows a faster search.
func (t *track) markNeeded(needed []bool, onlyDrops bool) {
	points, marks, last := t.kept.Points, t.kept.Marks, len(needed)-1
	owed, nextChange, marked := 2, last, len(marks) > 0
	for i := last; i > 0; i-- {
		if owed == 0 && onlyDrops {
			i, nextChange = passCalm(points, i, nextChange)
		}
		a, b := points[i-1], points[i]
		changes := a.Value != b.Value
		switch {
		case b.Value < a.Value || !t.reaches(a, b) || marked && (marks[i-1].Start != marks[i].Start || marks[i].IsDelta()):
			needed[i-1], needed[i], needed[nextChange-1], needed[nextChange], owed = true, true, true, true, 2
		case changes && owed > 0:
			needed[i-1], needed[i], owed = true, true, owed-1
		case marked && marks[i-1].Off != marks[i].Off:
			needed[i] = true
		}
		if changes {
			nextChange = i
		}
	}
	needed[nextChange-1], needed[nextChange] = true, true
	lastInstant, _ := slices.BinarySearchFunc(points, points[last], comparePoints)
	needed[max(lastInstant-1, 0)] = true
}

// markCatchUps sets needed around each standstill that ends in a rise for which the series' usual interval is too short.
// Such a rise is usual only because samples are missing. If they arrive late, they may show a catch-up, which max_rate
// allows only if it is known when the standstill began.
func (t *track) markCatchUps(needed []bool) {
	if !isBound(t.maxRate) {
		return
	}
	points, last := t.kept.Points, len(needed)-1
	interval := apart(points[last].Time, points[len(points)-1].Time) / LateSamples
	began := 0
	for i := 1; i <= last; i++ {
		rise := points[i].Value - points[i-1].Value
		if rise == 0 {
			continue
		}
		if points[began].Time < points[i-1].Time && exceeds(rise, 0, interval, t.maxRate) {
			needed[max(began-1, 0)], needed[began], needed[i-1], needed[i] = true, true, true, true
		}
		began = i
	}
}

// passCalm skips backwards over steps in which the value does not drop, starting with the step that ends at index i. It
// returns the index at which the nearest drop ends, or 1 if there is none, and the index of the first change after that
// step.
func passCalm(points []Point, i, nextChange int) (step, change int) {
	step = i
	for step > 1 && points[step-1].Value <= points[step].Value {
		step--
	}
	for change = step + 1; change <= i; change++ {
		if points[change-1].Value != points[change].Value {
			return step, change
		}
	}
	return step, nextChange
}
