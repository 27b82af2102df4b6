package functions

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// This file defines the samples of a series. Few series have marks, so marks are kept in a slice of their own, which is
// empty for all other series.

// Point is one sample of a time series.
type Point struct {
	// Time is the event time, in nanoseconds since the epoch.
	Time int64
	// Value is the reading of the counter or gauge.
	Value float64
}

// Mark is the additional information that a sample of a counter may have. Most samples have the zero Mark.
type Mark struct {
	// Start is the time at which the counter started from 0, in nanoseconds since the epoch, as OTLP reports it. A new
	// start time reveals a reset. Zero means that it is not known. Negative values stand for the other kinds of sums: see
	// DeltaPoint and NotMonotonic.
	Start float64
	// Off is set if the condition of increase_if is false at this sample.
	Off bool
}

// These values of Mark.Start describe sums that are not ordinary counters.
const (
	// DeltaPoint marks a sample whose value is the growth since the sample before. If such a sample has a start time,
	// Mark.Start is the negative of that time instead.
	DeltaPoint = -1
	// NotMonotonic marks a sample of a sum that may fall. Each of its steps counts the plain difference.
	NotMonotonic = -2
)

// IsDelta reports whether the value of the sample is the growth since the sample before.
func (m Mark) IsDelta() bool { return m.Start < 0 && m.Start != NotMonotonic }

// startTime returns the start time of any kind of sum, or 0 if it is not known.
func (m Mark) startTime() float64 {
	if m.Start == DeltaPoint || m.Start == NotMonotonic {
		return 0
	}
	return math.Abs(m.Start)
}

// Sequence is a list of the samples of one series. The zero value is an empty list.
type Sequence struct {
	// Points has the samples.
	Points []Point
	// Marks has the mark of each point. It may be empty if all marks are zero.
	Marks []Mark

	thinned []stretch // one for each appended track of a counter that has dropped samples
}

// stretch is a range of event time in which a track has dropped samples, with the duration of the longest step that it
// had there before, not counting gaps. All are in nanoseconds. longest is 0 if there is no such range.
type stretch struct{ from, to, longest int64 }

func (s stretch) covers(from, to int64) bool { return s.longest > 0 && s.from <= from && to <= s.to }

// longestStep returns how long a step between two neighbouring points can have been before samples were dropped.
func (s *Sequence) longestStep(from, to int64) int64 {
	longest := to - from
	for _, thinned := range s.thinned {
		if thinned.covers(from, to) {
			longest = min(longest, thinned.longest)
		}
	}
	return longest
}

func (s *Sequence) mark(i int) Mark {
	if len(s.Marks) == 0 {
		return Mark{}
	}
	return s.Marks[i]
}

// Append adds a sample with its mark at the end of s.
func (s *Sequence) Append(p Point, mark Mark) {
	if len(s.Marks) > 0 || mark != (Mark{}) {
		s.padMarks()
		s.Marks = append(s.Marks, mark)
	}
	s.Points = append(s.Points, p)
}

// padMarks appends zero marks until there are as many marks as points.
func (s *Sequence) padMarks() { s.Marks = padded(s.Marks, len(s.Points)) }

// padded appends zero values to a list until it has a length. It allocates only if the list has to grow, whereas
// appending the result of make always allocates under the race detector.
func padded[T any](list []T, length int) []T {
	oldLength := len(list)
	list = slices.Grow(list, length-oldLength)[:length]
	clear(list[oldLength:])
	return list
}

// AppendTrack adds the samples that a has kept, with their marks, at the end of s. a must be a [Track].
func (s *Sequence) AppendTrack(a Accumulator) {
	other := &a.(*track).kept
	s.thinned = append(s.thinned, other.thinned...)
	if thinned := a.(*track).thinned; thinned.longest > 0 {
		s.thinned = append(s.thinned, thinned)
	}
	if len(other.Marks) > 0 {
		s.padMarks()
		s.Marks = append(s.Marks, other.Marks...)
	}
	if s.Points = append(s.Points, other.Points...); len(s.Marks) > 0 {
		s.padMarks()
	}
}

// Reset removes all samples, and keeps the memory for reuse.
func (s *Sequence) Reset() {
	s.Points = s.Points[:0]
	s.Marks = s.Marks[:0]
	s.thinned = s.thinned[:0]
}

// Sort sorts the samples at index from and later by time, together with their marks. The sort is stable.
func (s *Sequence) Sort(from int) {
	if len(s.Marks) == 0 {
		SortPoints(s.Points[from:])
	} else if !slices.IsSortedFunc(s.Points[from:], comparePoints) {
		sort.Stable(byTime{Points: s.Points[from:], Marks: s.Marks[from:]})
	}
}

type byTime Sequence

func (s byTime) Len() int           { return len(s.Points) }
func (s byTime) Less(i, j int) bool { return s.Points[i].Time < s.Points[j].Time }
func (s byTime) Swap(i, j int) {
	s.Points[i], s.Points[j] = s.Points[j], s.Points[i]
	s.Marks[i], s.Marks[j] = s.Marks[j], s.Marks[i]
}

// SortPoints sorts points by time. The sort is stable.
func SortPoints(points []Point) {
	for i := 1; i < len(points); i++ {
		if points[i].Time < points[i-1].Time {
			slices.SortStableFunc(points, comparePoints)
			return
		}
	}
}

func comparePoints(a, b Point) int { return cmp.Compare(a.Time, b.Time) }

// apart returns to - from in nanoseconds, where to must not be earlier than from. The result is unsigned so that it
// cannot overflow.
func apart(from, to int64) uint64 { return uint64(to) - uint64(from) }
