package functions

import "slices"

// This file decides which samples the track of a counter or a gauge can drop to save memory. The remaining samples must
// give the same result and the same final state as all samples would, whatever the state was before the pane. Otherwise
// a daily window, which drops samples, could disagree with the sum of its hourly windows, which have too few to drop
// any.

// thin drops each sample that is not needed, provided that its two neighbours then form a usual step (see reaches). So
// two remaining samples are more than maxGap apart only if there never was a sample between them.
func (t *track) thin() {
	s := &t.kept
	s.Sort(0)
	needed := padded((*t.needed)[:0], len(s.Points))
	*t.needed = needed
	n, points := 1, s.Points
	allReach := t.maxRate == 0 && t.reaches(points[0], points[len(points)-1])
	if needed[len(needed)-1] = true; t.kind == Counter {
		t.markNeeded(needed, allReach && len(s.Marks) == 0)
	}
	for i := 1; i < len(needed); i++ {
		if !needed[i] && (allReach || t.reaches(points[n-1], points[i+1])) {
			continue
		}
		if points[n] = points[i]; len(s.Marks) > 0 {
			s.Marks[n] = s.Marks[i]
		}
		n++
	}
	s.Points, s.Marks, t.limit = s.Points[:n], s.Marks[:min(n, len(s.Marks))], max(fewPoints, 2*n)
}

// reaches reports whether the step from a to b is neither a gap nor faster than max_rate. If the value does not drop
// either, the step is called usual: it counts its plain difference, whatever the counter's state is.
func (t *track) reaches(a, b Point) bool {
	ns := apart(a.Time, b.Time)
	return ns <= uint64(t.maxGap) && (t.maxRate == 0 || b.Value-a.Value <= mostIn(ns, t.maxRate))
}

// recentSteps is how many of its last steps a counter keeps, so that a sample which comes a little out of order
// still finds its neighbours.
const recentSteps = 4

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
		case i > last-recentSteps || b.Value < a.Value || !t.reaches(a, b) || marked && marks[i-1].Start != marks[i].Start:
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
