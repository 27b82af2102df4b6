package functions

import (
	"cmp"
	"slices"
)

// This file has the accumulator of functions that follow a series through event time. It keeps points,
// since the samples between two of them may be in another partition, or come later.

// Point is a sample of a series.
type Point struct {
	Time  int64 // ns since the epoch
	Value float64
}

// Track is the accumulator of the kinds that are Carried.
type Track interface {
	Accumulator
	Keeper
	// SetMaxGap says how far apart two samples may be and still follow each other, ns. Reset keeps it.
	SetMaxGap(ns int64)
	// Points returns the samples that results depend on. Those with equal times are in the order in
	// which they came. They are valid until the track changes.
	Points() []Point
	// Kept is how many values of 8 bytes it holds, or 0 if they are no more than any track may have.
	Kept() int64
}

// fewPoints is how many samples a track always keeps.
const fewPoints = 64

// track keeps the samples of one series in one pane and partition. A Held one keeps all. The others drop
// samples whenever they have limit of them, if the samples on both sides give the same sum of differences.
type track struct {
	kind   Kind
	maxGap int64
	limit  int
	points []Point
}

func makeTracks(kind Kind) func(n int) []Accumulator {
	return func(n int) []Accumulator {
		all := slab[track](n)
		for _, a := range all {
			a.(*track).kind = kind
		}
		return all
	}
}

func (t *track) Add(times []int64, values []float64) {
	for len(values) > 0 {
		n := len(values)
		if t.kind != Held {
			n = min(n, max(t.limit-len(t.points), 1))
		}
		added := t.extend(n)
		for i := range added {
			added[i] = Point{times[i], values[i]}
		}
		if times, values = times[n:], values[n:]; t.kind != Held && len(t.points) >= t.limit {
			t.thin()
		}
	}
}

// extend adds n points with any content, and returns them. A track that has more than a handful gets room
// for fewPoints at once, which is all that most ever need.
func (t *track) extend(n int) []Point {
	at := len(t.points)
	if at+n > max(cap(t.points), fewPoints/8) {
		t.points = slices.Grow(t.points, max(n, fewPoints-at))
	}
	t.points = slices.Grow(t.points, n)[:at+n]
	return t.points[at:]
}

// thin keeps the first and the last sample, and both sides of each gap and of each reset. Two samples that it
// keeps are more than maxGap apart only if there was none between them.
func (t *track) thin() {
	SortPoints(t.points)
	kept, last := t.points[:1], len(t.points)-1
	for i := 1; i < last; i++ {
		before, p, after := kept[len(kept)-1], t.points[i], t.points[i+1]
		if apart(before.Time, after.Time) > uint64(t.maxGap) || t.kind == Counter && (p.Value < before.Value || after.Value < p.Value) {
			kept = append(kept, p)
		}
	}
	t.points = append(kept, t.points[last])
	t.limit = max(fewPoints, 2*len(t.points))
}

func (t *track) Merge(other Accumulator) { t.points = append(t.points, other.(*track).points...) }

func (t *track) Reset() { t.points, t.limit = t.points[:0], fewPoints }

// Room leaves out what any track may have, like Kept.
func (t *track) Room() int { return 2 * max(cap(t.points)-fewPoints, 0) }

func (t *track) Free() { t.points, t.limit = nil, fewPoints }

func (t *track) SetMaxGap(ns int64) { t.maxGap = ns }

func (t *track) Points() []Point { return t.points }

func (t *track) Kept() int64 {
	if len(t.points) <= fewPoints {
		return 0
	}
	return 2 * int64(len(t.points))
}

// SortPoints sorts by time. Points with equal times keep their order.
func SortPoints(points []Point) {
	for i := 1; i < len(points); i++ {
		if points[i].Time < points[i-1].Time {
			slices.SortStableFunc(points, func(a, b Point) int { return cmp.Compare(a.Time, b.Time) })
			return
		}
	}
}

// apart is the time from one moment to another that is not earlier. It cannot overflow.
func apart(from, to int64) uint64 { return uint64(to) - uint64(from) }
